// How a source creates the topics that it writes to (KIP-158).
#pragma once

#include "client/admin/topics/topics.h"
#include "platform/service/settings.h"

namespace re2 {
class RE2;
}

namespace millrace::connect {

class TopicRules {
 public:
  /// `keys` are those behind "topic.creation.". Error: wrong_setting(), with the whole key.
  static Result<TopicRules> read(const service::Settings::Values& keys);
  /// By the first rule that matches. What no rule sets is the broker's default.
  client::NewTopic topic(const std::string& name) const;

 private:
  using Patterns = std::vector<std::shared_ptr<const re2::RE2>>;
  struct Rule {
    Patterns include;
    Patterns exclude;
    client::NewTopic topic{};
  };

  static Status set(Rule& rule, std::string_view key, const std::string& value);

  std::vector<Rule> rules_;
  Rule default_;
};

}  // namespace millrace::connect
