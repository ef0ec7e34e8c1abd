// Lists of names in messages.
#pragma once

#include <fmt/ranges.h>

#include <ranges>
#include <string>

namespace millrace {

/// "a, b and 3 more", with at most `count` names.
template <std::ranges::sized_range Names>
std::string first_names(const Names& names, size_t count = 20) {
  std::string text =
      fmt::to_string(fmt::join(names | std::views::take(static_cast<std::ptrdiff_t>(count)), ", "));
  if (names.size() > count) text += fmt::format(" and {} more", names.size() - count);
  return text;
}

}  // namespace millrace
