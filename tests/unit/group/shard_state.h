// The state of a GroupShard as texts and numbers that tests compare.
#pragma once

#include <fmt/format.h>

#include <set>
#include <string>

#include "group/classic/classic_protocol.h"
#include "group/shard.h"

namespace millrace::group::testing {

inline std::string group_text(const ClassicGroup& group) {
  std::string text = fmt::format("{} generation {}", state_name(group.state), group.generation);
  if (group.protocol) text += fmt::format(" protocol {}", *group.protocol);
  if (!group.members().empty()) text += fmt::format(" leader {} members", group.leader.value_or("none"));
  for (const auto& [id, member] : group.members()) {
    text += fmt::format(" {}{}{}", id, member.join ? "(joining)" : "", member.sync ? "(syncing)" : "");
  }
  if (!group.pending().empty()) text += " pending";
  for (const auto& [id, deadline] : group.pending()) text += fmt::format(" {}", id);
  return text;
}

inline std::string group_text(const GroupShard& shard, const std::string& group_id) {
  if (const ClassicGroup* group = shard.classic().live(group_id)) return group_text(*group);
  if (!shard.store().contains(group_id)) return "Dead";
  const GroupMetadata* record = shard.store().record_of(group_id);
  return record == nullptr ? "Empty" : fmt::format("Empty generation {}", record->generation);
}

/// The replicated state, one line per item. Equal texts mean equal states.
inline std::string replicated_text(const GroupShard& shard) {
  const OffsetStore& offsets = shard.store().offsets();
  std::string text;
  for (const auto& [group_id, record] : shard.store().records()) {
    text += fmt::format("group {} type '{}' generation {} protocol {} leader {} since {}\n", group_id,
                        record.protocol_type, record.generation, record.protocol.value_or("none"),
                        record.leader.value_or("none"), record.current_state_timestamp_ms);
    for (const auto& [member_id, m] : record.members) {
      text += fmt::format(
          "  member {} instance {} client {} {} timeouts {} {} subscription {:02x} assignment {:02x}\n",
          member_id, m.group_instance_id.value_or("none"), m.client_id, m.client_host, m.session_timeout_ms,
          m.rebalance_timeout_ms, fmt::join(m.subscription, ""), fmt::join(m.assignment, ""));
    }
  }
  for (auto id = offsets.next_group(std::nullopt); id; id = offsets.next_group(id)) {
    for (const auto& [topic, partitions] : *offsets.topics_of(*id)) {
      for (const auto& [partition, o] : partitions) {
        text +=
            fmt::format("offset {} {}-{} = {} epoch {} '{}' at {} until {} id {}{}\n", *id, topic, partition,
                        o.offset, o.leader_epoch, o.metadata, o.commit_timestamp_ms, o.expire_timestamp_ms,
                        o.topic_id.to_string(), offsets.has_pending(*id, topic, partition) ? " pending" : "");
      }
    }
    if (offsets.has_pending(*id)) text += fmt::format("offset {} has pending ones\n", *id);
  }
  return text;
}

/// Groups with a record, offsets or members.
inline size_t group_count(const GroupShard& shard) {
  std::set<std::string> ids;
  for (auto id = shard.store().next_group(std::nullopt); id; id = shard.store().next_group(id))
    ids.insert(*id);
  for (auto* id = shard.classic().next_group(std::nullopt); id; id = shard.classic().next_group(*id))
    ids.insert(*id);
  return ids.size();
}

/// Requests that are not answered yet.
inline size_t parked_count(const GroupShard& shard) {
  size_t parked = 0;
  for (auto* id = shard.classic().next_group(std::nullopt); id; id = shard.classic().next_group(*id)) {
    for (const auto& [member_id, member] : shard.classic().live(*id)->members())
      parked += (member.join ? 1u : 0u) + (member.sync ? 1u : 0u);
  }
  return parked;
}

}  // namespace millrace::group::testing
