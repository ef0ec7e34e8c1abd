#include "platform/connect/config/catalog.h"

#include "base/strings/edit_distance.h"
#include "base/strings/text.h"

namespace millrace::connect {

bool is_named(const PluginInfo& info, std::string_view name) {
  const auto fits = [name](std::string_view known) {
    return name == known || name == simple_name(known) || name == without_suffix(simple_name(known));
  };
  return !name.empty() && (fits(info.class_name) || std::ranges::any_of(info.other_names, fits));
}

std::string nearest_hint(std::string_view name, std::span<const std::string_view> candidates) {
  constexpr size_t kNameBytesMax = 200;  // the distance takes quadratic time
  if (name.size() > kNameBytesMax) return "";
  std::string_view best;
  size_t least = name.size() / 2 + 1;
  for (const std::string_view candidate : candidates) {
    const size_t distance = edit_distance(name, candidate);
    if (distance >= least) continue;
    least = distance;
    best = candidate;
  }
  return best.empty() ? "" : fmt::format("; did you mean '{}'?", best);
}

bool key_matches(std::string_view pattern, std::string_view key) {
  return pattern.ends_with('*') ? key.starts_with(pattern.substr(0, pattern.size() - 1)) : key == pattern;
}

bool key_in_list(std::string_view patterns, std::string_view key) {
  return std::ranges::any_of(split_list(patterns), [key](std::string_view p) { return key_matches(p, key); });
}

const service::Option* row_of(service::OptionTable table, std::string_view key) {
  for (const service::Option& option : table) {
    if (key_matches(option.name, key) || (!key.empty() && key == option.older_name)) return &option;
  }
  return nullptr;
}

}  // namespace millrace::connect
