// Writes the commonest scalars of JSON through a pointer, with no branch that depends on a digit or a character.
// Each function returns the new end.
#pragma once

#include <bit>
#include <charconv>
#include <string_view>

#include "base/binary/short_bytes.h"

namespace millrace::serde {

inline constexpr size_t kJsonIntegerBytesMax = 20;

/// Needs room for kJsonIntegerBytesMax.
inline uint8_t* put_json_integer(uint8_t* at, int64_t number) {
  static_assert(std::endian::native == std::endian::little);
  if (number < 0 || number >= 100'000'000) {
    auto* text = reinterpret_cast<char*>(at);
    return at + (std::to_chars(text, text + kJsonIntegerBytesMax, number).ptr - text);
  }
  // The lanes of one word are divided at once, by multiplications: two of 4 digits, four of 2, eight of 1.
  const auto value = static_cast<uint64_t>(number);
  const uint64_t fours = value / 10'000 | value % 10'000 << 32;
  const uint64_t hundreds = fours * 10'486 >> 20 & 0x0000007f0000007f;
  const uint64_t twos = hundreds | (fours - 100 * hundreds) << 16;
  const uint64_t tens = twos * 103 >> 10 & 0x000f000f000f000f;
  const uint64_t digits = tens | (twos - 10 * tens) << 8;
  const int leading_zeros = std::countr_zero(digits | uint64_t{1} << 56) / 8;
  const uint64_t text = (digits | 0x3030303030303030) >> 8 * leading_zeros;
  std::memcpy(at, &text, sizeof(text));
  return at + 8 - leading_zeros;
}

/// Needs room for the text and two quotes. Returns nullptr unless the text is ASCII that needs no escape.
inline uint8_t* put_plain_json_string(uint8_t* at, std::string_view text) {
  constexpr uint64_t kOnes = 0x0101010101010101;
  uint64_t special = 0;
  // A subtraction that goes below 0 sets the highest bit of its byte.
  const auto test = [&](uint64_t word) {
    special |= word | (word - kOnes * ' ') | ((word ^ kOnes * '"') - kOnes) | ((word ^ kOnes * '\\') - kOnes);
  };
  if (text.size() >= 8) {
    for (size_t i = 0; i + 8 < text.size(); i += 8) test(load_native<uint64_t>(text.data() + i));
    test(load_native<uint64_t>(text.data() + text.size() - 8));
  } else {
    uint64_t word = kOnes * 'a';
    for (const char c : text) word = word << 8 | static_cast<uint8_t>(c);
    test(word);
  }
  if ((special & kOnes * 0x80) != 0) return nullptr;
  *at = '"';
  at = copy_short(at + 1, text.data(), text.size());
  *at = '"';
  return at + 1;
}

}  // namespace millrace::serde
