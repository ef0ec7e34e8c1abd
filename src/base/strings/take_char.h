// take_prefix() for one character, for parsers that run for each record. The call would cost more than the comparison.
#pragma once

#include <string_view>

namespace millrace {

inline bool take_char(std::string_view& text, char c) {
  if (!text.starts_with(c)) return false;
  text.remove_prefix(1);
  return true;
}

}  // namespace millrace
