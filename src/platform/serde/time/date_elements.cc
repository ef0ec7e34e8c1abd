#include "platform/serde/time/date_elements.h"

#include <fmt/core.h>

#include "base/strings/take_char.h"

namespace millrace::serde {

bool DateElement::is_number() const {
  if (letter == 'M' || letter == 'L') return count < 3;
  return letter != 0 && !std::string_view("GEazZX").contains(letter);
}

Result<std::vector<DateElement>> parse_date_pattern(std::string_view pattern, std::string_view letters,
                                                    std::string_view quote) {
  std::vector<DateElement> elements;
  bool is_quoted = false;
  while (!pattern.empty()) {
    const char c = pattern[0];
    if (!is_quoted && (c | 0x20) >= 'a' && (c | 0x20) <= 'z') {
      const size_t count = std::min(pattern.find_first_not_of(c), pattern.size());
      if (!letters.contains(c) || (c == 'X' && count > 3))
        return Error(ErrorCode::invalid_argument,
                     fmt::format("the time pattern has no field {0}. For literal text, write {1}{0}{1}",
                                 pattern.substr(0, count), quote));
      elements.push_back({c, count});
      pattern.remove_prefix(count);
      continue;
    }
    pattern.remove_prefix(1);
    if (c == '\'' && !take_char(pattern, '\'')) {
      is_quoted = !is_quoted;
      continue;
    }
    if (elements.empty() || elements.back().letter != 0) elements.emplace_back();
    elements.back().text += c;
  }
  if (is_quoted) return Error(ErrorCode::invalid_argument, "the time pattern has a quote that is not closed");
  return elements;
}

}  // namespace millrace::serde
