// Validating and decoding UTF-8.
#pragma once

#include <string>

#include "base/bytes.h"

namespace millrace {

/// Whether `bytes` are valid UTF-8 (RFC 3629): no overlong forms, no surrogates, nothing beyond U+10FFFF.
bool is_utf8(ByteView bytes);

/// Removes the first code point from `text`, which is not empty. A byte outside a valid sequence counts as U+FFFD.
char32_t take_code_point(std::string_view& text);
/// Likewise, but returns the one or two UTF-16 units that Java has for it.
std::u16string take_utf16(std::string_view& text);

}  // namespace millrace
