#include "platform/connectors/cdc/name_filter.h"

#include <re2/re2.h>

#include "base/strings/text.h"

namespace millrace::connectors::cdc {

Result<NamePatterns> NamePatterns::parse(std::string_view key, std::string_view list) {
  std::vector<std::string> items(1);
  int depth = 0;
  for (size_t at = 0; at < list.size(); ++at) {
    const char c = list[at];
    if (c == '\\' && at + 1 < list.size()) {
      items.back() += list.substr(at++, 2);
    } else if (c == ',' && depth <= 0) {
      items.emplace_back();
    } else {
      if (c == '(' || c == '[' || c == '{') ++depth;
      if (c == ')' || c == ']' || c == '}') --depth;
      items.back() += c;
    }
  }
  RE2::Options how(RE2::Quiet);
  how.set_case_sensitive(false);
  NamePatterns out;
  for (const std::string& item : items) {
    if (trim(item).empty()) continue;
    out.patterns_.push_back(std::make_shared<RE2>(std::string(trim(item)), how));
    if (!out.patterns_.back()->ok())
      return connect::wrong_setting(
          key, fmt::format("'{}' is not a valid regular expression for RE2, which has no lookaround: {}",
                           bounded_text(item), out.patterns_.back()->error()));
  }
  return out;
}

std::optional<size_t> NamePatterns::find(std::string_view name) const {
  for (size_t i = 0; i < patterns_.size(); ++i) {
    if (RE2::FullMatch(re2::StringPiece(name.data(), name.size()), *patterns_[i])) return i;
  }
  return std::nullopt;
}

bool NamePatterns::names_plainly(std::string_view name) const {
  return std::ranges::any_of(patterns_, [&](const auto& pattern) {
    std::string plain = lower_case(pattern->pattern());
    std::erase(plain, '\\');
    return plain == lower_case(name);
  });
}

std::vector<NamePatterns> NamePatterns::entries() const {
  std::vector<NamePatterns> each(patterns_.size());
  for (size_t i = 0; i < each.size(); ++i) each[i].patterns_ = {patterns_[i]};
  return each;
}

std::string NamePatterns::text() const {
  std::string list;
  for (const auto& pattern : patterns_) list += (list.empty() ? "" : ",") + pattern->pattern();
  return list;
}

Result<NameFilter> NameFilter::read(const service::Options& options, std::string_view noun) {
  const std::string include = fmt::format("{}.include.list", noun),
                    exclude = fmt::format("{}.exclude.list", noun);
  NameFilter filter;
  TRY_ASSIGN(filter.included, NamePatterns::parse(include, options.text(include)));
  TRY_ASSIGN(filter.excluded, NamePatterns::parse(exclude, options.text(exclude)));
  if (!filter.included.empty() && !filter.excluded.empty())
    return connect::wrong_setting(exclude, fmt::format("cannot be set together with {}", include));
  return filter;
}

}  // namespace millrace::connectors::cdc
