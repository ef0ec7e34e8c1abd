// Writes and applies the records of streams groups (proto/kafka/records/streams_group.schema).
#include <charconv>

#include "group/streams/streams_protocol.h"

namespace millrace::group {
namespace {

using StreamsEpochKey = wire::StreamsGroupMetadataKey;
using StreamsEpochValue = wire::StreamsGroupMetadataValue;
using StreamsMemberKey = wire::StreamsGroupMemberMetadataKey;
using StreamsMemberValue = wire::StreamsGroupMemberMetadataValue;
using TaskTargetEpochKey = wire::StreamsGroupTargetAssignmentMetadataKey;
using TaskTargetEpochValue = wire::StreamsGroupTargetAssignmentMetadataValue;
using TaskTargetKey = wire::StreamsGroupTargetAssignmentMemberKey;
using TaskTargetValue = wire::StreamsGroupTargetAssignmentMemberValue;
using CurrentTasksKey = wire::StreamsGroupCurrentMemberAssignmentKey;
using CurrentTasksValue = wire::StreamsGroupCurrentMemberAssignmentValue;
using TopologyKey = wire::StreamsGroupTopologyKey;

constexpr const char* kStandbyReplicasKey = "num.standby.replicas";
constexpr const char* kRackTagsKey = "rack.aware.assignment.tags";

AssignmentInputs read_inputs(const StreamsEpochValue& value) {
  AssignmentInputs inputs{value.metadata_hash, value.validated_topology_epoch, 0};
  if (!value.last_assignment_configs) return inputs;
  for (const auto& [key, text] : *value.last_assignment_configs) {
    if (key == kStandbyReplicasKey)
      std::from_chars(text.data(), text.data() + text.size(), inputs.standby_replicas);
    if (key == kRackTagsKey) inputs.rack_tags = text;
  }
  return inputs;
}

CurrentTasks read_current_tasks(const CurrentTasksValue& value) {
  CurrentTasks current;
  current.state = static_cast<CurrentTasks::State>(value.state);
  current.assigned = {task_set(value.active_tasks), task_set(value.standby_tasks)};
  current.revoking = {task_set(value.active_tasks_pending_revocation),
                      task_set(value.standby_tasks_pending_revocation)};
  for (const auto* list : {&value.active_tasks, &value.active_tasks_pending_revocation}) {
    for (const auto& ids : *list) {
      const bool has_epochs = ids.assignment_epochs && ids.assignment_epochs->size() == ids.partitions.size();
      for (size_t i = 0; i < ids.partitions.size(); ++i)
        current.active_since[{ids.subtopology_id, ids.partitions[i]}] =
            has_epochs ? (*ids.assignment_epochs)[i] : value.member_epoch;
    }
  }
  return current;
}

// Any of a member's three tombstones removes it: they are written together.
void erase_streams_member(StreamsGroup& group, const std::string& member_id) {
  if (!group.members.contains(member_id)) return;
  group.set_current(member_id, {});
  group.members.erase(member_id);
  if (group.shutdown_by && !group.has_running_members()) group.shutdown_by.reset();
}

}  // namespace

void write_next_epoch(Output& out, const StreamsGroup& group, const AssignmentInputs& inputs) {
  StreamsEpochValue value;
  value.epoch = group.epoch + 1;
  value.metadata_hash = inputs.metadata_hash;
  value.validated_topology_epoch = inputs.validated_topology_epoch;
  value.last_assignment_configs.emplace().push_back(
      {kStandbyReplicasKey, std::to_string(inputs.standby_replicas)});
  if (!inputs.rack_tags.empty()) value.last_assignment_configs->push_back({kRackTagsKey, inputs.rack_tags});
  write_record(out, StreamsEpochKey{group.id}, value);
}

void write_target(Output& out, const TaskTargetKey& key, const Tasks& target) {
  TaskTargetValue value;
  list_tasks(target.active, value.active_tasks);
  list_tasks(target.standby, value.standby_tasks);
  write_record(out, key, value);
}

void write_removal(Output& out, const std::string& group_id, const std::string& member_id) {
  write_tombstone(out, CurrentTasksKey{group_id, member_id});
  write_tombstone(out, TaskTargetKey{group_id, member_id});
  write_tombstone(out, StreamsMemberKey{group_id, member_id});
}

void write_targets(Output& out, const StreamsGroup& group, const std::vector<Tasks>& targets, int32_t epoch,
                   Now now) {
  ASSERT(targets.size() == group.members.size());
  auto next = targets.begin();
  for (const auto& [member_id, member] : group.members) {
    const Tasks& target = *next++;
    if (target != member.target) write_target(out, {group.id, member_id}, target);
  }
  write_record(out, TaskTargetEpochKey{group.id}, TaskTargetEpochValue{epoch, now.wall_ms});
}

void write_current(Output& out, const CurrentTasksKey& key, const StreamsMember& before, int32_t epoch,
                   const CurrentTasks& current) {
  CurrentTasksValue value;
  value.member_epoch = epoch;
  value.previous_member_epoch = epoch == before.epoch ? before.previous_epoch : before.epoch;
  value.state = static_cast<int8_t>(current.state);
  list_tasks(current.assigned.active, value.active_tasks);
  list_tasks(current.assigned.standby, value.standby_tasks);
  list_tasks(current.revoking.active, value.active_tasks_pending_revocation);
  list_tasks(current.revoking.standby, value.standby_tasks_pending_revocation);
  for (auto* list : {&value.active_tasks, &value.active_tasks_pending_revocation}) {
    for (auto& ids : *list) {
      ids.assignment_epochs.emplace();
      for (const int32_t p : ids.partitions)
        ids.assignment_epochs->push_back(current.active_since.at({ids.subtopology_id, p}));
    }
  }
  write_record(out, key, value);
}

void StreamsProtocol::remove_members(const StreamsGroup& group, const std::vector<std::string>& member_ids,
                                     Now, Output& out) {
  // The epoch comes first, because the records may need several batches and the last one may be lost.
  write_next_epoch(out, group, group.inputs);
  for (const std::string& member_id : member_ids) write_removal(out, group.id, member_id);
}

void StreamsProtocol::remove(const std::string& group_id, Output& out) {
  write_tombstone(out, TaskTargetEpochKey{group_id});
  write_tombstone(out, TopologyKey{group_id});
  write_tombstone(out, StreamsEpochKey{group_id});
}

Status StreamsProtocol::apply(int16_t record_type, ByteView key, std::optional<ByteView> value, Now now) {
  switch (record_type) {
    case StreamsEpochKey::kRecordType:
      return apply_record<StreamsEpochKey, StreamsEpochValue>(key, value, now,
                                                              [&](StreamsGroup& group, auto&, auto* v) {
                                                                if (v == nullptr) return erase(group);
                                                                group.epoch = v->epoch;
                                                                group.inputs = read_inputs(*v);
                                                              });
    case TopologyKey::kRecordType:
      return apply_record<TopologyKey, Topology>(key, value, now, [](StreamsGroup& group, auto&, auto* v) {
        group.set_topology(v != nullptr && check_topology(*v).ok() ? std::move(*v) : Topology{});
      });
    case TaskTargetEpochKey::kRecordType:
      return apply_record<TaskTargetEpochKey, TaskTargetEpochValue>(
          key, value, now, [](StreamsGroup& group, auto&, auto* v) {
            group.assignment_epoch = v == nullptr ? 1 : v->assignment_epoch;
            group.assignment_timestamp_ms = v == nullptr ? 0 : v->assignment_timestamp;
          });
    case StreamsMemberKey::kRecordType:
      return apply_record<StreamsMemberKey, StreamsMemberValue>(
          key, value, now, [&](StreamsGroup& group, auto& k, auto* v) {
            if (v == nullptr) return erase_streams_member(group, k.member_id);
            if (group.members.empty()) group.first_join_ms = now.wall_ms;
            group.members[k.member_id].metadata = std::move(*v);
          });
    case TaskTargetKey::kRecordType:
      return apply_record<TaskTargetKey, TaskTargetValue>(
          key, value, now, [](StreamsGroup& group, auto& k, auto* v) {
            if (v == nullptr) return erase_streams_member(group, k.member_id);
            group.members[k.member_id].target = {task_set(v->active_tasks), task_set(v->standby_tasks)};
          });
    case CurrentTasksKey::kRecordType:
      return apply_record<CurrentTasksKey, CurrentTasksValue>(
          key, value, now, [&](StreamsGroup& group, auto& k, auto* v) {
            if (v == nullptr) return erase_streams_member(group, k.member_id);
            StreamsMember& member = group.members[k.member_id];
            member.epoch = v->member_epoch;
            member.previous_epoch = v->previous_member_epoch;
            member.rebalance_deadline_ms = kNoDeadline;  // each revocation gets the full timeout
            CurrentTasks current = read_current_tasks(*v);
            if (current.assigned != member.current.assigned) member.unreported_since_ms = now.mono_ms;
            group.set_current(k.member_id, std::move(current));
            touch(group, member, now);
            if (group.shutdown_by && !group.has_running_members()) group.shutdown_by.reset();
          });
    default:
      return {};  // type 18 was written only before the protocol was released
  }
}

}  // namespace millrace::group
