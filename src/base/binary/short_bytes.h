// Copies and comparisons of byte strings that are usually short, such as keys and names. A call of memcpy() or memcmp()
// costs more than their work. Two overlapping words cover any size up to twice a word, without a loop.
#pragma once

#include <cstdint>
#include <cstring>
#include <string_view>

namespace millrace {

/// From any address, in the byte order of the machine.
template <class Word>
Word load_native(const void* from) {
  Word word;
  std::memcpy(&word, from, sizeof(word));
  return word;
}

/// Returns the end of the copy. The two ranges must not overlap.
inline uint8_t* copy_short(uint8_t* to, const void* source, size_t size) {
  const auto* from = static_cast<const uint8_t*>(source);
  const auto copy_ends = [&](size_t word) {
    std::memcpy(to, from, word);
    std::memcpy(to + size - word, from + size - word, word);
  };
  if (size > 16) {
    size > 64 ? void(std::memcpy(to, from, size)) : size > 32 ? copy_ends(32) : copy_ends(16);
  } else if (size >= 8) {
    copy_ends(8);
  } else if (size >= 4) {
    copy_ends(4);
  } else if (size > 0) {
    copy_ends(1);
    to[size / 2] = from[size / 2];
  }
  return to + size;
}

inline bool equal_short(const void* first, const void* second, size_t size) {
  const auto *a = static_cast<const uint8_t*>(first), *b = static_cast<const uint8_t*>(second);
  const auto equal_ends = [&]<class Word>(Word) {
    const size_t last = size - sizeof(Word);
    return ((load_native<Word>(a) ^ load_native<Word>(b)) |
            (load_native<Word>(a + last) ^ load_native<Word>(b + last))) == 0;
  };
  if (size > 16) {
    if (size > 64) return std::memcmp(a, b, size) == 0;
    for (size_t i = 8; i + 8 < size; i += 8) {
      if (load_native<uint64_t>(a + i) != load_native<uint64_t>(b + i)) return false;
    }
  }
  if (size >= 8) return equal_ends(uint64_t());
  if (size >= 4) return equal_ends(uint32_t());
  return size == 0 || (equal_ends(uint8_t()) && a[size / 2] == b[size / 2]);
}

inline bool is_ascii(std::string_view text) {
  uint64_t bits = 0;
  if (text.size() < 8) {
    for (const char c : text) bits |= static_cast<uint8_t>(c);
  } else {
    for (size_t i = 0; i + 8 < text.size(); i += 8) bits |= load_native<uint64_t>(text.data() + i);
    bits |= load_native<uint64_t>(text.data() + text.size() - 8);
  }
  return (bits & 0x8080808080808080) == 0;
}

}  // namespace millrace
