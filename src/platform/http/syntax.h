// The small grammars of RFC 9110, section 5.
#pragma once

#include <algorithm>
#include <charconv>
#include <compare>
#include <cstdint>
#include <optional>
#include <string_view>

namespace millrace::http {

inline bool is_alphanumeric_or(char c, std::string_view others) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || others.contains(c);
}

/// A method, or the name of a header.
inline bool is_token(std::string_view text) {
  return !text.empty() &&
         std::ranges::all_of(text, [](char c) { return is_alphanumeric_or(c, "-!#$%&'*+.^_`|~"); });
}

/// Whether `text` has no control character other than a tab.
inline bool is_field_value(std::string_view text) {
  return std::ranges::all_of(text, [](unsigned char c) { return (c >= ' ' && c != 0x7f) || c == '\t'; });
}

struct Preference {
  double weight = 0;  // 0: not acceptable
  int exactness = 0;  // higher for a name than for a wildcard
  auto operator<=>(const Preference&) const = default;
};

/// `accepted` is the value of Accept or Accept-Encoding.
Preference preference_for(std::string_view accepted, std::string_view offered);

}  // namespace millrace::http
