// Validating and decoding UTF-8.
#pragma once

#include <optional>
#include <string>

#include "base/bytes.h"

namespace millrace {

/// Whether `bytes` are valid UTF-8 (RFC 3629): no overlong forms, no surrogates, nothing beyond U+10FFFF.
bool is_utf8(ByteView bytes);
/// Whether `text` is UTF-8 without control characters other than tabs and line ends.
bool is_readable(std::string_view text);

/// Writes the 1 to 4 bytes of `code`, which is at most U+10FFFF, and returns their end.
inline char* put_code_point(char32_t code, char* out) {
  const int following = int{code >= 0x80} + int{code >= 0x800} + int{code >= 0x10000};
  *out++ = static_cast<char>(following == 0 ? code : 0xf80u >> following | code >> 6 * following);
  for (int i = following; i-- > 0;) *out++ = static_cast<char>(0x80 | (code >> 6 * i & 0x3f));
  return out;
}
void append_code_point(char32_t code, std::string& out);

/// Removes the first code point from `text`, which is not empty. An invalid byte, or the start of a sequence
/// that breaks off, counts as one U+FFFD (the Unicode Standard, section 3.9).
char32_t take_code_point(std::string_view& text);
/// Likewise, but returns the one or two UTF-16 units that Java has for it.
std::u16string take_utf16(std::string_view& text);
/// Java's String.hashCode(). It decides where groups and transactions are stored, so it must never change.
int32_t java_string_hash(std::string_view utf8);

/// Whether `code` is half of a UTF-16 surrogate pair, and so no character.
constexpr bool is_surrogate(char32_t code) {
  return code >= 0xd800 && code < 0xe000;
}
/// Removes "\uXXXX" from the front of `text`, or both escapes of a surrogate pair (RFC 8259, section 7). Returns the
/// code point, which can be a lone surrogate. If `text` starts otherwise, it is unchanged and there is no value.
std::optional<char32_t> take_unicode_escape(std::string_view& text);

}  // namespace millrace
