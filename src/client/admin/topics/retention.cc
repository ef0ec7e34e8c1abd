#include "client/admin/topics/retention.h"

#include <algorithm>
#include <ranges>

#include "base/strings/text.h"
#include "client/admin/cluster/log_dirs.h"
#include "client/admin/groups/group_description.h"
#include "client/admin/topics/records.h"

namespace millrace::client {
namespace {

using RetentionValues = std::map<std::string, std::string>;

/// Brokers accept a plus sign, as Java does.
int64_t limit_of(std::string_view text) {
  text = trim(text);
  take_prefix(text, "+");
  return parse_integer<int64_t>(text, 0).value_or(INT64_MAX);
}

/// The effect of a topic's settings. A limit that does not apply is INT64_MAX.
struct Retention {
  explicit Retention(RetentionValues values) {
    const std::vector<std::string_view> policy = split_list(values["cleanup.policy"]);
    compacts = std::ranges::contains(policy, "compact");
    is_tiered = lower_case(trim(values["remote.storage.enable"])) == "true";
    compaction_lag_ms = limit_of(values["min.compaction.lag.ms"]);
    tombstone_ms = limit_of(values["delete.retention.ms"]);
    if (!std::ranges::contains(policy, "delete")) return;
    ms = limit_of(values["retention.ms"]);
    bytes = limit_of(values["retention.bytes"]);
  }

  bool compacts_more_than(const Retention& other) const {
    return compacts && (!other.compacts || compaction_lag_ms < other.compaction_lag_ms ||
                        tombstone_ms < other.tombstone_ms);
  }

  bool expires() const { return ms != INT64_MAX || bytes != INT64_MAX; }

  bool compacts = false;
  bool is_tiered = false;
  int64_t compaction_lag_ms = 0;
  int64_t tombstone_ms = 0;
  int64_t ms = INT64_MAX;
  int64_t bytes = INT64_MAX;
};

/// The value that a key has without the topic's own setting. A broker may give its default in a larger unit.
std::string inherited_value(const wire::DescribeConfigsResponse::DescribeConfigsResourceResult& key) {
  for (const auto& synonym : key.synonyms) {
    if (synonym.source == kSetOnTopic || !synonym.value) continue;
    const int64_t unit_ms = synonym.name.ends_with(".hours")     ? 3'600'000
                            : synonym.name.ends_with(".minutes") ? 60'000
                                                                 : 1;
    const std::optional<int64_t> number = parse_integer<int64_t>(*synonym.value, 0, INT64_MAX / unit_ms);
    return number ? std::to_string(*number * unit_ms) : *synonym.value;
  }
  if (key.name == "remote.storage.enable") return "false";
  // Brokers do not list the default of log.retention.hours, seven days, among the synonyms.
  return key.name == "retention.ms" ? "604800000" : key.value.value_or("");
}

struct RetentionChange {
  Retention before;
  Retention after;

  /// The records of a compacted topic are meant to stay, even if all of them are still young.
  bool affects_all() const {
    return after.compacts_more_than(before) || (before.compacts && !before.expires() && after.expires());
  }
};

Result<std::map<std::string, RetentionChange>> retention_changes(Session& session,
                                                                 const ChangesByTopic& changes) {
  const std::vector<std::string> keys = {"cleanup.policy",      "retention.ms",
                                         "retention.bytes",     "min.compaction.lag.ms",
                                         "delete.retention.ms", "remote.storage.enable"};
  std::vector<std::string> topics;
  for (const auto& [topic, of_topic] : changes) {
    if (std::ranges::any_of(of_topic,
                            [&](const auto& change) { return std::ranges::contains(keys, change.first); }))
      topics.push_back(topic);
  }
  std::map<std::string, RetentionChange> out;
  const auto take = [&](const ConfigDescription& described) -> Status {
    TRY(status_of_result(described));
    const auto of_topic = changes.find(described.resource_name);
    if (of_topic == changes.end()) return Error(ErrorCode::corrupt, "the broker has described another topic");
    RetentionValues now, then;
    for (const auto& key : described.configs) {
      then[key.name] = now[key.name] = key.value.value_or("");
      for (const auto& [name, value] : of_topic->second) {
        if (name == key.name) then[name] = value ? *value : inherited_value(key);
      }
    }
    out.emplace(described.resource_name, RetentionChange{Retention(now), Retention(then)});
    return {};
  };
  TRY(describe_topic_configs(session, topics, keys, Synonyms::with, take));
  return out;
}

}  // namespace

Result<std::map<std::string, int64_t>> offsets_deleted_by(Session& session, const ChangesByTopic& changes) {
  TRY_ASSIGN(const auto topics, retention_changes(session, changes));
  std::map<std::string, int64_t> totals;
  if (topics.empty()) return totals;
  TRY_ASSIGN(const ClusterView view,
             session.metadata(topics | std::views::keys | std::ranges::to<std::vector>()));
  Partitions partitions;
  Partitions untiered;
  PartitionsByTopic to_weigh;
  std::map<TopicPartition, int64_t> oldest_kept_ms;
  for (const auto& [topic, change] : topics) {
    const auto& [before, after] = change;
    const TopicInfo* info = view.topic(topic);
    if (info == nullptr) return Error(ErrorCode::unknown_topic_or_partition, topic);
    for (const PartitionInfo& p : info->partitions) {
      partitions.push_back({topic, p.id});
      if (after.ms < before.ms)
        oldest_kept_ms[{topic, p.id}] = std::max<int64_t>(session.wall_ms() - after.ms, 0);
      if (before.is_tiered && !after.is_tiered) untiered.push_back({topic, p.id});
      // The sizes are those on the brokers' disks, and so too small for a tiered topic.
      if (after.bytes < before.bytes && !before.is_tiered) to_weigh[topic].insert(p.id);
    }
  }
  TRY_ASSIGN(const auto starts, log_offsets(session, partitions, kEarliest));
  TRY_ASSIGN(const auto ends, log_offsets(session, partitions, kLatest));
  TRY_ASSIGN(const PartitionOffsets first_kept,
             oldest_kept_ms.empty() ? PartitionOffsets() : offsets_at(session, oldest_kept_ms));
  TRY_ASSIGN(const auto local_starts,
             untiered.empty() ? decltype(starts)() : log_offsets(session, untiered, kEarliestLocal));
  TRY_ASSIGN(const ReplicaSizes sizes,
             to_weigh.empty() ? ReplicaSizes() : replica_sizes(session, view, to_weigh));

  for (const auto& [where, start] : starts) {
    const RetentionChange& change = topics.at(where.topic);
    const int64_t all = std::max<int64_t>(ends.at(where) - start, 0);
    int64_t deleted = change.affects_all()           ? all
                      : local_starts.contains(where) ? local_starts.at(where) - start
                                                     : 0;
    if (const auto kept = first_kept.find(where); kept != first_kept.end())
      deleted = std::max(deleted, kept->second.error == ErrorCode::none && kept->second.offset >= 0
                                      ? kept->second.offset - start
                                      : all);
    const int64_t size = partition_size(sizes, where).value_or(INT64_MAX);
    if (change.after.bytes < std::min(change.before.bytes, size)) {
      const double kept_share = static_cast<double>(change.after.bytes) / static_cast<double>(size);
      deleted = std::max(deleted, all - static_cast<int64_t>(kept_share * static_cast<double>(all)));
    }
    if (deleted > 0) totals[where.topic] += deleted;
  }
  return totals;
}

}  // namespace millrace::client
