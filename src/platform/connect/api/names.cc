#include "platform/connect/api/names.h"

#include <fmt/format.h>

#include "base/strings/utf8.h"
#include "platform/http/syntax.h"

namespace millrace::connect {
namespace {

bool is_ascii_digit(char c) {
  return c >= '0' && c <= '9';
}

// Debezium replaces UTF-16 units, so one character can become two underscores.
void append_replacement(const std::u16string& units, bool escapes, std::string& out) {
  for (const char16_t unit : units)
    out += escapes ? fmt::format("_u{:04x}", static_cast<uint32_t>(unit)) : "_";
}

}  // namespace

std::string topic_name_of(std::string_view name, bool escapes) {
  std::string out;
  while (!name.empty()) {
    const char c = name[0];
    const std::u16string units = take_utf16(name);
    if (http::is_alphanumeric_or(c, ".-")) {
      out += c;
    } else {
      append_replacement(units, escapes, out);
    }
  }
  return out;
}

std::string adjusted_name(std::string_view name, std::string_view mode, bool has_parts) {
  if (mode == "none") return std::string(name);
  const bool escapes = mode == "avro_unicode";
  std::string out;
  while (!name.empty()) {
    const char c = name[0];
    const bool leads_with_digit = is_ascii_digit(c) && (out.empty() || out.back() == '.');
    const std::u16string units = take_utf16(name);
    if (leads_with_digit && !escapes) {
      out += {'_', c};
    } else if ((http::is_alphanumeric_or(c, "") && !leads_with_digit) || (c == '.' && has_parts)) {
      out += c;
    } else {
      append_replacement(units, escapes, out);
    }
  }
  return out;
}

}  // namespace millrace::connect
