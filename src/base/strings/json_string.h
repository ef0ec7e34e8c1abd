// The string literals of JSON (RFC 8259, section 7).
#pragma once

#include <string>
#include <string_view>

namespace millrace {

/// Appends `text` with quotes and escapes. If it is not UTF-8, each byte above 127 becomes U+FFFD.
void append_json_string(std::string_view text, std::string& out);
/// As append_json_string(), into a new string.
inline std::string json_quoted(std::string_view text) {
  std::string out;
  append_json_string(text, out);
  return out;
}

}  // namespace millrace
