#include "platform/connect/api/names.h"

#include <bit>

#include <fmt/format.h>

namespace millrace::connect {
namespace {

bool is_ascii_digit(char c) {
  return c >= '0' && c <= '9';
}
bool is_alphanumeric(char c) {
  return is_ascii_digit(c) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

/// Removes one character from `text`, and returns it in UTF-16, because Debezium replaces each of these units.
std::u16string take_character(std::string_view& text) {
  const auto first = static_cast<uint8_t>(text[0]);
  const size_t size = std::min(static_cast<size_t>(std::clamp(std::countl_one(first), 1, 4)), text.size());
  uint32_t point = size == 1 ? first : first & (0x7FU >> size);
  for (const char c : text.substr(1, size - 1)) point = point << 6 | (static_cast<uint8_t>(c) & 63U);
  text.remove_prefix(size);
  if (point < 0x10000) return {static_cast<char16_t>(point)};
  return {static_cast<char16_t>(0xD7C0 + (point >> 10)), static_cast<char16_t>(0xDC00 + (point & 1023))};
}

}  // namespace

std::string topic_name_of(std::string_view name) {
  std::string out;
  while (!name.empty()) {
    const char c = name[0];
    out.append(take_character(name).size(), is_alphanumeric(c) || c == '.' || c == '-' ? c : '_');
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
    const std::u16string units = take_character(name);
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
