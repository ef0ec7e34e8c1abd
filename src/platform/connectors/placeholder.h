// What a change event has in place of a large value that has not changed: Debezium's unavailable.value.placeholder.
#pragma once

#include <fmt/format.h>

#include <algorithm>

#include "base/strings/hex.h"
#include "base/strings/json_string.h"
#include "platform/serde/value.h"
#include "security/crypto.h"

namespace millrace::connectors {

inline constexpr std::string_view kDefaultPlaceholder = "__debezium_unavailable_value";

/// `text`, and the texts that a source makes of it. None if it is empty.
inline std::vector<std::string> placeholder_forms(const std::string& text) {
  if (text.empty()) return {};
  const std::string url = security::to_base64(as_bytes(text), security::Base64::url);
  return {text, security::to_base64(as_bytes(text)), url + std::string((4 - url.size() % 4) % 4, '='),
          hex_of(as_bytes(text)), fmt::format("{{{0}:{0}}}", json_quoted(text))};
}

/// Debezium's placeholder is a string or bytes; in an array the only item, or a number for each byte; in a map the only entry.
inline bool is_placeholder(serde::Value value, std::span<const std::string> forms) {
  using enum serde::Kind;
  const auto is_text = [&](serde::Value text) {
    return (text.kind() == string || text.kind() == bytes) && std::ranges::contains(forms, text.as_string());
  };
  if (value.kind() != array && value.kind() != map) return is_text(value);
  const auto is_letter = [](serde::Value item, char c) {
    return item.kind() == integer && item.as_integer() == static_cast<int8_t>(c);
  };
  return (value.items().size() == (value.kind() == map ? 2 : 1) && is_text(value[0])) ||
         (!forms.empty() && std::ranges::equal(value.items(), forms[0], is_letter));
}

}  // namespace millrace::connectors
