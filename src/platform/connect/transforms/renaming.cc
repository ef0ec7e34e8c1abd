#include "platform/connect/transforms/renaming.h"

#include "base/strings/text.h"

namespace millrace::connect::transforms {

Result<bool> route(Record& record, std::string_view topic, serde::Arena& arena) {
  if (topic.size() > kRoutedBytesMax) return converters::bad_record("the new name of the topic is too long");
  record.topic = arena.string(topic).as_string();
  return true;
}

Result<std::unique_ptr<RE2>> regex_of(const service::Options& options, std::string_view key) {
  std::string pattern(trim(options.text(key)));
  RE2::GlobalReplace(&pattern, R"(\(\?<([A-Za-z]))", R"((?P<\1)");  // Java's named groups
  auto regex = std::make_unique<RE2>(pattern, RE2::Quiet);
  if (regex->ok()) return regex;
  return wrong_setting(key, regex->error() + " (lookaround and backreferences are not supported)");
}

Status Renaming::configure(const service::Options& options, std::string_view regex_key,
                           std::string_view replacement_key) {
  TRY_ASSIGN(regex_, regex_of(options, regex_key));
  const std::string replacement(trim(options.text(replacement_key)));
  pieces_.emplace_back();
  for (std::string_view rest = replacement; !rest.empty();) {
    if (take_prefix(rest, "$")) {
      pieces_.back().group = take_group(rest);
      if (pieces_.back().group < 0)
        return wrong_setting(replacement_key,
                             fmt::format("a $ does not refer to a group of `{}`", regex_key));
      pieces_.emplace_back();
      continue;
    }
    if (take_prefix(rest, "\\") && rest.empty())
      return wrong_setting(replacement_key, "ends with a backslash");
    pieces_.back().text += rest[0];
    rest.remove_prefix(1);
  }
  return {};
}

/// As in Java, a further digit belongs to the number only if there is such a group. -1 for none.
int Renaming::take_group(std::string_view& text) const {
  if (text.contains('}') && take_prefix(text, "{")) {
    const auto named = regex_->NamedCapturingGroups().find(std::string(take_until(text, '}')));
    return named == regex_->NamedCapturingGroups().end() ? -1 : named->second;
  }
  int group = -1;
  for (; !text.empty() && text[0] >= '0' && text[0] <= '9'; text.remove_prefix(1)) {
    const int longer = std::max(group, 0) * 10 + (text[0] - '0');
    if (longer > regex_->NumberOfCapturingGroups()) break;
    group = longer;
  }
  return group;
}

/// Java tests the whole name and then replaces the first match, which is shorter for a pattern such as `a|ab`.
std::optional<std::string> Renaming::renamed(re2::StringPiece topic) const {
  const int count = regex_->NumberOfCapturingGroups() + 1;
  std::vector<re2::StringPiece> groups(static_cast<size_t>(count));
  if (!RE2::FullMatch(topic, *regex_) ||
      !regex_->Match(topic, 0, topic.size(), RE2::ANCHOR_START, groups.data(), count))
    return std::nullopt;
  std::string out;
  for (const Piece& piece : pieces_) {
    if (out.size() > kRoutedBytesMax) break;
    out += piece.text + (piece.group < 0 ? "" : std::string(groups[static_cast<size_t>(piece.group)]));
  }
  return out.append(topic.begin() + groups[0].size(), topic.end());  // substr() can need Abseil's library
}

}  // namespace millrace::connect::transforms
