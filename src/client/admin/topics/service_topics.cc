#include "client/admin/topics/service_topics.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "client/admin/topics/configs.h"
#include "client/admin/topics/records.h"
#include "client/fetched_batch.h"
#include "record/batch_iterator.h"

namespace millrace::client {
namespace {

/// The formats are those of Confluent's registry and of Kafka Connect.
bool is_service_record(std::string_view key, std::string_view value) {
  constexpr auto kKeyStarts =
      std::to_array<std::string_view>({R"({"keytype":")", "status-connector-", "status-task-",
                                       "status-topic-", "target-state-", "tasks-fencing-"});
  const bool is_offset = key.starts_with("[\"") && key.contains("\",{") && key.ends_with("}]");
  const bool is_config =
      (key.starts_with("connector-") && (value.empty() || value.starts_with(R"({"properties")"))) ||
      (key.starts_with("commit-") && value.starts_with(R"({"tasks")")) ||
      (key == "session-key" && value.contains("algorithm"));
  return is_offset || is_config ||
         std::ranges::any_of(kKeyStarts, [key](std::string_view start) { return key.starts_with(start); });
}

/// Nothing if the partition has no record near its start.
Result<std::optional<bool>> starts_with_service_record(Session& session, const TopicPartition& where) {
  constexpr int32_t kReadBytes = 64 << 10;
  constexpr size_t kInflatedBytesMax = 16 << 20;
  TRY_ASSIGN(const int64_t start, log_offset(session, where, kEarliest));
  TRY_ASSIGN(const Bytes bytes, batch_at(session, where, start, kReadBytes));
  record::Codecs codecs;
  for (record::BatchIterator batches(bytes);;) {
    TRY_ASSIGN(const std::optional<record::BatchView> batch, batches.next());
    if (!batch) return std::optional<bool>();
    if (batch->is_control()) continue;
    TRY_ASSIGN(const FetchedBatch found,
               FetchedBatch::read(where, *batch, start, codecs, kInflatedBytesMax, 1));
    if (found.records.empty()) continue;
    const FetchedRecord& first = found.records.front();
    return std::optional(is_service_record(as_text(first.key.value_or(ByteView())),
                                           as_text(first.value.value_or(ByteView()))));
  }
}

/// For a service whose topic has another name. False if the topic cannot be read, so that it can still be deleted.
bool has_service_records(Session& session, const std::string& name) {
  Result<std::map<std::string, std::string>> policies = config_of_topics(session, {name}, "cleanup.policy");
  if (!policies.ok() || (*policies)[name] != "compact") return false;
  const Result<ClusterView> view = session.metadata(std::vector{name});
  const TopicInfo* topic = view.ok() ? view->topic(name) : nullptr;
  if (topic == nullptr) return false;
  for (const PartitionInfo& partition : topic->partitions) {
    if (partition.leader < 0) continue;
    const Result<std::optional<bool>> found = starts_with_service_record(session, {name, partition.id});
    if (!found.ok() || found->has_value()) return found.ok() && **found;
  }
  return false;
}

}  // namespace

bool is_service_topic(std::string_view name) {
  constexpr auto kConnectEnds =
      std::to_array<std::string_view>({"config", "configs", "offset", "offsets", "status", "statuses"});
  const bool is_of_connect =
      name.contains("connect") &&
      std::ranges::any_of(kConnectEnds, [name](std::string_view end) { return name.ends_with(end); });
  return is_of_connect || name.starts_with("_schemas") || name.ends_with("_schemas") ||
         name.starts_with("_confluent-") || name.starts_with("_connect");
}

Status check_not_service_topic(Session& session, const std::string& name) {
  if (!is_service_topic(name) && !has_service_records(session, name)) return {};
  return Error(
      ErrorCode::policy_violation,
      fmt::format(
          "{} holds the state of a service, such as all schemas, connectors or queries. To give that up, "
          "stop the service, and use the command line with --yes --destroy-service-state",
          name));
}

}  // namespace millrace::client
