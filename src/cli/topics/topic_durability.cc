#include "cli/topics/topic_durability.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "client/admin/cluster/log_dirs.h"
#include "client/admin/topics/configs.h"
#include "meta/options.h"

namespace millrace::cli {
namespace {

constexpr char kDurabilityKey[] = "durability";
constexpr char kMinInsyncKey[] = "min.insync.replicas";

void read_configs(Session& session, const std::string& topic, TopicDurability& out) {
  const auto described = client::describe_configs(session, {.topic = topic}, {kDurabilityKey, kMinInsyncKey});
  if (!described.ok()) return;
  for (const auto& c : described->configs) {
    if (c.name == kDurabilityKey) out.mode = c.value;
    if (c.name != kMinInsyncKey) continue;
    if (const auto value = meta::parse_config_int(c.value.value_or("")); value.ok()) out.min_insync = *value;
  }
}

}  // namespace

std::string TopicDurability::refusal_of(const client::PartitionInfo& partition) const {
  if (partition.leader < 0) return {};
  if (without_room.contains(partition.id)) return "refuses writes: the leader's disk is nearly full";
  const auto in_sync = static_cast<int64_t>(partition.isr.size());
  const auto needed = std::min(min_insync.value_or(1), static_cast<int64_t>(partition.replicas.size()));
  if (in_sync >= needed) return {};
  return fmt::format("refuses acks=all: {} in sync, {} needed", in_sync, needed);
}

TopicDurability topic_durability(Session& session, const client::TopicInfo& topic) {
  TopicDurability out;
  read_configs(session, topic.name, out);
  if (!out.mode) return out;  // not a Millrace broker: it does not report the rest either
  std::map<int32_t, std::set<int32_t>> led;
  for (const auto& p : topic.partitions) {
    if (p.leader >= 0) led[p.leader].insert(p.id);
  }
  for (const auto& [leader, partitions] : led) {
    const auto response =
        client::describe_log_dirs(session, leader, client::PartitionsByTopic{{topic.name, partitions}});
    if (!response.ok()) continue;
    for (const auto& directory : *response) {
      if (directory.sync_micros < 0) continue;
      for (const auto& t : directory.topics) {
        if (t.name != topic.name) continue;
        for (const auto& p : t.partitions) {
          if (!partitions.contains(p.partition_index)) continue;
          out.sync_micros[p.partition_index] = directory.sync_micros;
          if (directory.refuses_writes) out.without_room.insert(p.partition_index);
        }
      }
    }
  }
  return out;
}

}  // namespace millrace::cli
