#include "cli/output/line_diff.h"

#include <fmt/core.h>

#include <algorithm>
#include <span>
#include <vector>

#include "base/strings/text.h"
#include "cli/output/terminal.h"

namespace millrace::cli {
namespace {

constexpr size_t kDiffContext = 2;
constexpr size_t kDiffReach = 200;  // longest change that is searched for, in lines

using DiffLines = std::span<const std::string_view>;

std::vector<std::string_view> diff_lines_of(std::string_view text) {
  std::vector<std::string_view> lines;
  while (!text.empty()) lines.push_back(take_until(text, '\n'));
  return lines;
}

/// The fewest lines to drop from each side so that both continue with the same two lines, or end.
std::pair<size_t, size_t> next_match(DiffLines a, DiffLines b) {
  const auto two = [](DiffLines lines, size_t at) {
    return lines.subspan(at, std::min<size_t>(2, lines.size() - at));
  };
  for (size_t dropped = 1; dropped <= kDiffReach; ++dropped) {
    for (size_t i = 0; i <= std::min(dropped, a.size()); ++i) {
      if (dropped - i <= b.size() && std::ranges::equal(two(a, i), two(b, dropped - i)))
        return {i, dropped - i};
    }
  }
  return {a.size(), b.size()};
}

}  // namespace

std::string line_diff(std::string_view before, std::string_view after) {
  const std::vector<std::string_view> old_lines = diff_lines_of(before), new_lines = diff_lines_of(after);
  DiffLines a = old_lines, b = new_lines;
  std::string out;
  const auto show = [&out](char mark, DiffLines lines) {
    for (const std::string_view line : lines) out += fmt::format("{} {}\n", mark, printable(line));
  };
  while (true) {
    const DiffLines equal(a.begin(), std::ranges::mismatch(a, b).in1);
    a = a.subspan(equal.size());
    b = b.subspan(equal.size());
    const size_t trailing = out.empty() ? 0 : std::min(kDiffContext, equal.size());
    show(' ', equal.first(trailing));
    if (a.empty() && b.empty()) return out;
    if (trailing > 0 && equal.size() > 2 * kDiffContext) out += "...\n";
    show(' ', equal.last(std::min(kDiffContext, equal.size() - trailing)));
    const auto [removed, added] = next_match(a, b);
    show('-', a.first(removed));
    show('+', b.first(added));
    a = a.subspan(removed);
    b = b.subspan(added);
  }
}

}  // namespace millrace::cli
