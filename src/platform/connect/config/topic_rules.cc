#include "platform/connect/config/topic_rules.h"

#include <re2/re2.h>

#include "base/strings/text.h"
#include "platform/connect/api/plugin.h"

namespace millrace::connect {

Status TopicRules::set(Rule& rule, std::string_view key, const std::string& value) {
  constexpr size_t kPatternsMax = 100;
  if (key == "include" || key == "exclude") {
    Patterns& patterns = key == "include" ? rule.include : rule.exclude;
    patterns.clear();
    for (const std::string_view text : split_list(value)) {
      patterns.push_back(std::make_shared<RE2>(std::string(text), RE2::Quiet));
      if (!patterns.back()->ok()) return Error(ErrorCode::invalid_config, patterns.back()->error());
      if (patterns.size() > kPatternsMax) return Error(ErrorCode::invalid_config, "too many expressions");
    }
  } else if (key == "partitions" || key == "replication.factor") {
    const std::optional<int16_t> count = parse_integer<int16_t>(value, -1);
    if (count.value_or(0) == 0)
      return Error(ErrorCode::invalid_config, "use a positive number, or -1 for the broker's default");
    if (key == "partitions") rule.topic.partitions = *count;
    if (key == "replication.factor") rule.topic.replication_factor = *count;
  } else {
    rule.topic.configs[std::string(key)] = value;
  }
  return {};
}

Result<TopicRules> TopicRules::read(const service::Settings::Values& keys) {
  const service::Settings settings(keys);
  const auto read_rule = [&](std::string_view name, Rule& rule) -> Status {
    for (const auto& [key, value] : settings.with_prefix(fmt::format("{}.", name))) {
      if (const Status taken = set(rule, key, value); !taken.ok())
        return wrong_setting(fmt::format("topic.creation.{}.{}", name, key), taken.error().message);
    }
    return {};
  };
  constexpr size_t kRulesMax = 100;
  TopicRules out;
  TRY(read_rule("default", out.default_));
  const std::string groups = settings.text("groups");
  for (const std::string_view name : split_list(groups)) {
    if (out.rules_.size() == kRulesMax) return wrong_setting("topic.creation.groups", "too many rules");
    if (name != "default") TRY(read_rule(name, out.rules_.emplace_back(Rule{{}, {}, out.default_.topic})));
  }
  (void)settings.find("enable");  // a key of the worker that many connector files repeat
  if (const std::vector<std::string> unread = settings.unread(); !unread.empty())
    return wrong_setting("topic.creation." + unread.front(), "its rule is not in topic.creation.groups");
  return out;
}

client::NewTopic TopicRules::topic(const std::string& name) const {
  const auto matches = [&](const auto& pattern) { return RE2::FullMatch(name, *pattern); };
  const auto rule = std::ranges::find_if(rules_, [&](const Rule& r) {
    return std::ranges::any_of(r.include, matches) && std::ranges::none_of(r.exclude, matches);
  });
  client::NewTopic out = rule == rules_.end() ? default_.topic : rule->topic;
  out.name = name;
  return out;
}

}  // namespace millrace::connect
