#include "platform/sql/service/topics.h"

#include "base/strings/text.h"
#include "client/admin/topics/configs.h"

#include <fmt/core.h>

#include "client/admin/groups/group_description.h"

namespace millrace::sql {

Result<std::optional<TopicShape>> topic_shape(client::Session& session, const std::string& name) {
  session.on_loop([&] { session.client().forget_topic(name); });
  const Result<client::TopicInfo> topic = session.topic(name);
  if (topic.code() == ErrorCode::unknown_topic_or_partition) return std::optional<TopicShape>();
  if (!topic.ok())
    return Error(topic.code(),
                 fmt::format("Cannot describe the topic '{}': {}", name, error_name(topic.code())));
  TopicShape shape{static_cast<int32_t>(topic->partitions.size())};
  if (shape.partitions > 0) shape.replicas = static_cast<int32_t>(topic->partitions[0].replicas.size());
  // Without the right to read its settings, the topic may keep its records for ever.
  const auto described =
      client::describe_configs(session, {.topic = name}, {"cleanup.policy", "retention.ms"});
  shape.retention_ms = -1;
  if (!described.ok()) return std::optional(shape);
  bool deletes = true;
  for (const auto& config : described->configs) {
    const std::string value = config.value.value_or("");
    if (config.name == "cleanup.policy") deletes = value.contains("delete");
    if (config.name == "retention.ms") shape.retention_ms = parse_integer(value).value_or(-1);
  }
  if (!deletes) shape.retention_ms = -1;
  return std::optional(shape);
}

Status ensure_topic(client::Session& session, const client::NewTopic& topic) {
  TRY_ASSIGN(const auto existing, topic_shape(session, topic.name));
  if (existing) return {};
  const Status created = client::create_topic(session, topic);
  if (!created.ok() && created.code() != ErrorCode::topic_already_exists)
    return Error(created.code(), fmt::format("Cannot create the topic '{}': {} ({})", topic.name,
                                             created.error().message, error_name(created.code())));

  return client::await_topic(session, topic.name);  // the next statement may ask any broker
}

Result<std::vector<int64_t>> stable_end_offsets(client::Session& session, const std::string& name) {
  TRY_ASSIGN(const client::TopicInfo topic, session.topic(name));
  std::map<client::TopicPartition, int64_t> asked;
  for (const client::PartitionInfo& partition : topic.partitions)
    asked[{name, partition.id}] = client::kLatest;
  TRY_ASSIGN(const auto found, client::offsets_at(session, asked, true));
  std::vector<int64_t> ends;
  for (const auto& [where, at] : found) {
    if (at.error != ErrorCode::none)
      return Error(at.error,
                   fmt::format("Cannot find the end of {}: {}", to_string(where), error_name(at.error)));
    ends.push_back(at.offset);
  }
  return ends;
}

bool is_reserved_topic(std::string_view name) {
  return name.starts_with("_confluent") || name.starts_with("__") || name == "_schemas";
}

}  // namespace millrace::sql
