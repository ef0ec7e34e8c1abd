// Reads the fields of a text one by one, without allocating.
#pragma once

#include <algorithm>
#include <string_view>

namespace millrace::security {

/// Returns the text before the first `separator` (all of it if there is none) and removes both from `text`.
inline std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view field = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), field.size() + 1));
  return field;
}

/// Removes `prefix` from `text`. False if the text does not start with it.
inline bool take_prefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

}  // namespace millrace::security
