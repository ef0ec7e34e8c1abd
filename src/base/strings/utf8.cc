#include "base/strings/utf8.h"

#include <algorithm>
#include <cstring>

#include "base/binary/short_bytes.h"
#include "base/strings/text.h"

namespace millrace {

namespace {

/// The length of the character that starts with `lead`; 0 if it is ASCII, or if no character starts with it.
size_t character_size(uint8_t lead) {
  if (lead < 0xc2) return 0;  // a continuation, or an overlong form of ASCII
  if (lead < 0xe0) return 2;
  if (lead < 0xf0) return 3;
  return lead < 0xf5 ? 4 : 0;
}

/// Whether `second` may follow `lead`. Some first bytes allow only part of the range 80..bf.
bool second_fits(uint8_t lead, uint8_t second) {
  if (lead == 0xe0) return second >= 0xa0;  // overlong otherwise
  if (lead == 0xed) return second < 0xa0;   // surrogates
  if (lead == 0xf0) return second >= 0x90;  // overlong
  if (lead == 0xf4) return second < 0x90;   // beyond U+10FFFF
  return true;
}

}  // namespace

bool is_utf8(ByteView bytes) {
  if (is_ascii(as_text(bytes))) return true;
  for (size_t i = 0; i < bytes.size();) {
    if (bytes[i] < 0x80) {
      // Most text has long runs of ASCII between its other characters.
      uint64_t word = UINT64_MAX;
      if (bytes.size() - i >= sizeof(word)) std::memcpy(&word, &bytes[i], sizeof(word));
      i += (word & 0x8080'8080'8080'8080) == 0 ? sizeof(word) : 1;
      continue;
    }
    const size_t size = character_size(bytes[i]);
    if (size == 0 || size > bytes.size() - i || !second_fits(bytes[i], bytes[i + 1])) return false;
    for (size_t k = 1; k < size; ++k) {
      if ((bytes[i + k] & 0xc0) != 0x80) return false;
    }
    i += size;
  }
  return true;
}

bool is_readable(std::string_view text) {
  return is_utf8(as_bytes(text)) && std::ranges::all_of(text, [](unsigned char c) {
           return (c >= ' ' && c != 0x7f) || c == '\t' || c == '\n' || c == '\r';
         });
}

void append_code_point(char32_t code, std::string& out) {
  char bytes[4];
  out.append(bytes, put_code_point(code, bytes));
}

char32_t take_code_point(std::string_view& text) {
  const auto lead = static_cast<uint8_t>(text[0]);
  const size_t size = character_size(lead);
  text.remove_prefix(1);
  if (size == 0) return lead < 0x80 ? lead : U'\ufffd';
  char32_t code = lead & (0x7fu >> size);
  for (size_t i = 1; i < size; ++i, text.remove_prefix(1)) {
    const auto byte = static_cast<uint8_t>(text.empty() ? 0 : text[0]);
    if ((byte & 0xc0) != 0x80 || (i == 1 && !second_fits(lead, byte))) return U'\ufffd';
    code = code << 6 | (byte & 0x3fu);
  }
  return code;
}

std::u16string take_utf16(std::string_view& text) {
  const char32_t code = take_code_point(text);
  if (code < 0x10000) return {static_cast<char16_t>(code)};
  return {static_cast<char16_t>(0xd7c0 + (code >> 10)), static_cast<char16_t>(0xdc00 + (code & 0x3ff))};
}

int32_t java_string_hash(std::string_view utf8) {
  uint32_t hash = 0;
  while (!utf8.empty()) {
    for (const char16_t unit : take_utf16(utf8)) hash = 31 * hash + unit;
  }
  return static_cast<int32_t>(hash);
}

std::optional<char32_t> take_unicode_escape(std::string_view& text) {
  const auto take_unit = [&](uint32_t least, uint32_t most) -> std::optional<char32_t> {
    constexpr size_t kEscapeBytes = 6;
    if (!text.starts_with("\\u") || text.size() < kEscapeBytes) return std::nullopt;
    const std::optional<uint32_t> unit = parse_integer<uint32_t>(text.substr(2, 4), least, most, 16);
    if (unit) text.remove_prefix(kEscapeBytes);
    return unit;
  };
  const std::optional<char32_t> high = take_unit(0xd800, 0xdbff);
  if (!high) return take_unit(0, 0xffff);
  const std::optional<char32_t> low = take_unit(0xdc00, 0xdfff);
  if (!low) return high;
  return 0x10000 + ((*high - 0xd800) << 10) + (*low - 0xdc00);
}

}  // namespace millrace
