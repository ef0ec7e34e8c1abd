#include "cli/topics/topic_names.h"

#include <fmt/format.h>

#include "base/strings/similar_names.h"
#include "platform/serde/arena.h"
#include "platform/sql/functions/regex.h"

namespace millrace::cli {

std::string similar_topics(Session& session, const std::string& name) {
  const auto view = session.metadata(std::nullopt);
  if (!view.ok()) return "";
  std::vector<std::string> names;
  for (const auto& [other, topic] : view->topics()) {
    if (other != name && is_internal(topic) == name.starts_with('_')) names.push_back(other);
  }
  return did_you_mean(similar_names(name, names));
}

Result<client::TopicInfo> topic_named(Session& session, const std::string& name) {
  Result<client::TopicInfo> topic = session.topic(name);
  if (topic.code() != ErrorCode::unknown_topic_or_partition) return topic;
  return Error(topic.code(), topic.error().message + similar_topics(session, name));
}

Result<std::vector<client::TopicInfo>> topics_matching(Session& session, const std::string& pattern) {
  TRY_ASSIGN(const client::ClusterView view, session.metadata(std::nullopt));
  const auto wrong = [&pattern](const Error& why) {
    return Error(ErrorCode::invalid_argument, fmt::format("pattern {}: {}", pattern, why.message));
  };
  serde::Arena arena;
  sql::Regex regex;
  sql::RowContext compiling({}, arena);
  for (const std::string& text : {pattern, "^(?:" + pattern + ")$"}) {  // the first gives the better message
    if (const Status compiled = regex.compile(text, compiling); !compiled.ok())
      return wrong(compiled.error());
  }
  std::vector<client::TopicInfo> topics;
  for (const auto& [name, topic] : view.topics()) {
    if (is_internal(topic) && !pattern.starts_with('_') && !pattern.starts_with("^_")) continue;
    sql::RowContext matching({}, arena);
    regex.start(name, matching);
    if (regex.find()) topics.push_back(topic);
    if (matching.failed()) return wrong(matching.finish({}).error());
  }
  if (topics.empty())
    return Error(ErrorCode::unknown_topic_or_partition, "no complete topic name matches " + pattern);
  return topics;
}

}  // namespace millrace::cli
