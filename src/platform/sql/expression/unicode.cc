#include "platform/sql/expression/unicode.h"

#include <algorithm>
#include <clocale>
#include <cwctype>

namespace millrace::sql {
namespace {

/// The C library's Unicode tables. Without them only ASCII letters have a case.
locale_t unicode_locale() {
  static const locale_t kLocale = [] {
    const locale_t unicode = ::newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
    return unicode != nullptr ? unicode : ::newlocale(LC_CTYPE_MASK, "C", nullptr);
  }();
  return kLocale;
}

/// Unicode's class Nd below U+10000.
bool is_decimal_digit(char32_t code) {
  static constexpr char16_t kZeros[] = {
      0x30,   0x660,  0x6f0,  0x7c0,  0x966,  0x9e6,  0xa66,  0xae6,  0xb66,  0xbe6,  0xc66,  0xce6,  0xd66,
      0xde6,  0xe50,  0xed0,  0xf20,  0x1040, 0x1090, 0x17e0, 0x1810, 0x1946, 0x19d0, 0x1a80, 0x1a90, 0x1b50,
      0x1bb0, 0x1c40, 0x1c50, 0xa620, 0xa8d0, 0xa900, 0xa9d0, 0xa9f0, 0xaa50, 0xabf0, 0xff10};
  for (const char32_t zero : kZeros) {
    if (code < zero + 10) return code >= zero;
  }
  return false;
}

bool has_case(char32_t code) {
  return class_of(code) <= CharacterClass::lower;
}

}  // namespace

std::string_view take_character(std::string_view& text) {
  const char* start = text.data();
  take_code_point(text);
  return {start, text.data()};
}

size_t character_count(std::string_view text) {
  size_t count = 0;
  for (; !text.empty(); ++count) take_code_point(text);
  return count;
}

std::string_view take_characters(std::string_view& text, size_t count) {
  const char* start = text.data();
  for (; count > 0 && !text.empty(); --count) take_code_point(text);
  return {start, text.data()};
}

std::string_view trim_controls(std::string_view text) {
  while (!text.empty() && static_cast<uint8_t>(text.front()) <= ' ') text.remove_prefix(1);
  while (!text.empty() && static_cast<uint8_t>(text.back()) <= ' ') text.remove_suffix(1);
  return text;
}

CharacterClass class_of(char32_t code) {
  if (is_decimal_digit(code)) return CharacterClass::digit;
  if (::iswupper_l(code, unicode_locale())) return CharacterClass::upper;
  return ::iswlower_l(code, unicode_locale()) ? CharacterClass::lower : CharacterClass::other;
}

void append_upper_case(std::string_view text, std::string& out) {
  while (!text.empty()) {
    const char32_t code = take_code_point(text);
    if (code == U'ß') {
      out += "SS";
    } else {
      append_code_point(::towupper_l(code, unicode_locale()), out);
    }
  }
}

void append_lower_case(std::string_view text, std::string& out) {
  for (char32_t previous = 0; !text.empty();) {
    const char32_t code = take_code_point(text);
    std::string_view ahead = text;
    if (code == U'Σ' && has_case(previous) && (ahead.empty() || !has_case(take_code_point(ahead)))) {
      out += "ς";  // at the end of a word
    } else if (code == U'İ') {
      out += "i\u0307";
    } else {
      append_code_point(::towlower_l(code, unicode_locale()), out);
    }
    previous = code;
  }
}

}  // namespace millrace::sql
