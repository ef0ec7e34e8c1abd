// UTF-8 text, whose lengths and indexes count code points. Any bytes are safe: one that is not
// part of a valid sequence counts as U+FFFD.
#pragma once

#include <string>

#include "base/strings/utf8.h"
#include "platform/serde/arena.h"

namespace millrace::sql {

/// Like take_code_point(), but returns the bytes.
std::string_view take_character(std::string_view& text);

size_t character_count(std::string_view text);
/// Removes as many of `count` characters as the text has, and returns them.
std::string_view take_characters(std::string_view& text, size_t count);

/// Without spaces and control characters at the ends, like String.trim().
std::string_view trim_controls(std::string_view text);

enum class CharacterClass : uint8_t { upper, lower, digit, other };
CharacterClass class_of(char32_t code);
void append_upper_case(std::string_view text, std::string& out);
void append_lower_case(std::string_view text, std::string& out);

}  // namespace millrace::sql
