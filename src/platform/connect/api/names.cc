#include "platform/connect/api/names.h"

#include <fmt/format.h>

#include "base/strings/utf8.h"

namespace millrace::connect {
namespace {

bool is_ascii_digit(char c) {
  return c >= '0' && c <= '9';
}
bool is_alphanumeric(char c) {
  return is_ascii_digit(c) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

}  // namespace

// Debezium replaces UTF-16 units, so one character can become two underscores.
std::string topic_name_of(std::string_view name) {
  std::string out;
  while (!name.empty()) {
    const char c = name[0];
    out.append(take_utf16(name).size(), is_alphanumeric(c) || c == '.' || c == '-' ? c : '_');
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
    } else if ((is_alphanumeric(c) && !leads_with_digit) || (c == '.' && has_parts)) {
      out += c;
    } else {
      for (const char16_t unit : units)
        out += escapes ? fmt::format("_u{:04x}", static_cast<uint32_t>(unit)) : "_";
    }
  }
  return out;
}

}  // namespace millrace::connect
