#include "client/admin/retention.h"

#include <algorithm>

#include "base/strings/text.h"
#include "client/admin/group_description.h"
#include "client/admin/records.h"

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

}  // namespace

Result<int64_t> offsets_deleted_by(Session& session, const std::string& topic, const ConfigChanges& changes,
                                   const PartitionBytes& sizes) {
  const std::vector<std::string> keys = {"cleanup.policy",      "retention.ms",
                                         "retention.bytes",     "min.compaction.lag.ms",
                                         "delete.retention.ms", "remote.storage.enable"};
  if (std::ranges::none_of(changes,
                           [&](const auto& change) { return std::ranges::contains(keys, change.first); }))
    return 0;
  TRY_ASSIGN(const auto described, describe_configs(session, {.topic = topic}, keys));
  RetentionValues now, then;
  for (const auto& key : described.configs) {
    then[key.name] = now[key.name] = key.value.value_or("");
    for (const auto& [name, value] : changes) {
      if (name == key.name) then[name] = value ? *value : inherited_value(key);
    }
  }
  const Retention before(now), after(then);

  TRY_ASSIGN(const TopicInfo info, session.topic(topic));
  Partitions partitions;
  std::map<TopicPartition, int64_t> oldest_kept_ms;
  for (const PartitionInfo& p : info.partitions) {
    partitions.push_back({topic, p.id});
    if (after.ms < before.ms)
      oldest_kept_ms[{topic, p.id}] = std::max<int64_t>(session.wall_ms() - after.ms, 0);
  }
  TRY_ASSIGN(const auto starts, log_offsets(session, partitions, kEarliest));
  TRY_ASSIGN(const auto ends, log_offsets(session, partitions, kLatest));
  TRY_ASSIGN(const PartitionOffsets first_kept,
             oldest_kept_ms.empty() ? PartitionOffsets() : offsets_at(session, oldest_kept_ms));
  TRY_ASSIGN(const auto new_starts, before.is_tiered && !after.is_tiered
                                        ? log_offsets(session, partitions, kEarliestLocal)
                                        : starts);
  // The sizes are those on the brokers' disks, and so too small for a tiered topic.
  const std::map<int32_t, int64_t> bytes =
      after.bytes < before.bytes && !before.is_tiered ? sizes() : std::map<int32_t, int64_t>();

  // The records of a compacted topic are meant to stay, even if all of them are still young.
  const bool affects_all =
      after.compacts_more_than(before) || (before.compacts && !before.expires() && after.expires());
  int64_t total = 0;
  for (const auto& [where, start] : starts) {
    const int64_t all = std::max<int64_t>(ends.at(where) - start, 0);
    int64_t deleted = affects_all ? all : new_starts.at(where) - start;
    if (const auto kept = first_kept.find(where); kept != first_kept.end())
      deleted = std::max(deleted, kept->second.error == ErrorCode::none && kept->second.offset >= 0
                                      ? kept->second.offset - start
                                      : all);
    const int64_t size = bytes.contains(where.partition) ? bytes.at(where.partition) : INT64_MAX;
    if (after.bytes < std::min(before.bytes, size)) {
      const double kept_share = static_cast<double>(after.bytes) / static_cast<double>(size);
      deleted = std::max(deleted, all - static_cast<int64_t>(kept_share * static_cast<double>(all)));
    }
    total += deleted;
  }
  return total;
}

}  // namespace millrace::client
