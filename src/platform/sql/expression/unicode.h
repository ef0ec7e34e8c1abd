// UTF-8 text with the lengths, indexes and order of Java's UTF-16 strings. Any bytes are safe: one that is not
// part of a valid sequence counts as U+FFFD.
#pragma once

#include <string>

#include "base/strings/utf8.h"
#include "platform/serde/arena.h"

namespace millrace::sql {

/// Like take_code_point(), but returns the bytes.
std::string_view take_character(std::string_view& text);

size_t utf16_length(std::string_view text);
/// The units from `begin` to before `end`, as far as they exist. Half of a surrogate pair becomes '?', which
/// is how Java encodes it.
std::string_view utf16_slice(std::string_view text, size_t begin, size_t end, serde::Arena& arena);
/// -1, 0 or 1.
int compare_utf16(std::string_view a, std::string_view b);

/// Without spaces and control characters at the ends, like String.trim().
std::string_view trim_controls(std::string_view text);

enum class CharacterClass : uint8_t { upper, lower, digit, other };
CharacterClass class_of(char32_t code);
void append_upper_case(std::string_view text, std::string& out);
void append_lower_case(std::string_view text, std::string& out);

}  // namespace millrace::sql
