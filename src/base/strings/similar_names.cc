#include "base/strings/similar_names.h"

#include <fmt/format.h>

#include "base/strings/edit_distance.h"
#include "base/strings/text.h"

namespace millrace {

std::vector<std::string> similar_names(std::string_view word, const std::vector<std::string>& names) {
  constexpr size_t kSuggestionsMax = 3;
  constexpr size_t kPartBytesMin = 3;
  const auto bare = [](std::string_view name) {
    return lower_case(name.substr(std::min(name.find_first_not_of('-'), name.size())));
  };
  const std::string typed = bare(word);
  size_t least = std::min<size_t>(3, (typed.size() + 1) / 4);
  std::vector<std::string> closest, overlapping;
  for (const std::string& name : names) {
    const std::string known = bare(name);
    const size_t distance = edit_distance(typed, known);
    if (distance < least) closest.clear();
    least = std::min(least, distance);
    if (distance == least) closest.push_back(name);
    if (std::min(typed.size(), known.size()) >= kPartBytesMin &&
        (known.contains(typed) || typed.ends_with(known)))
      overlapping.push_back(name);
  }
  if (closest.empty()) {
    closest = std::move(overlapping);
    std::ranges::stable_sort(closest, {},
                             [&](const std::string& name) { return edit_distance(typed, name); });
  }
  closest.resize(std::min(closest.size(), kSuggestionsMax));
  return closest;
}

std::string did_you_mean(const std::vector<std::string>& names) {
  return names.empty() ? "" : fmt::format("; did you mean {}?", fmt::join(names, " or "));
}

}  // namespace millrace
