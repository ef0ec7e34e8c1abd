// The streams groups (KIP-1071) of one `__consumer_offsets` partition. Members send their topology when they join. The coordinator derives the tasks (streams_topology.h), assigns them (streams_assignor.h) and hands them over between the members (streams_group.h).
//
// All members must have the same topology. Unlike in Kafka, a group without members accepts a new topology, and keeps its offsets.
#pragma once

#include "group/heartbeat_protocol.h"
#include "group/streams/streams_group.h"

namespace millrace::wire {
struct StreamsGroupDescribeRequest;
struct StreamsGroupTopologyDescriptionUpdateRequest;
}  // namespace millrace::wire

namespace millrace::group {

/// The reply to a StreamsGroupHeartbeatRequest.
struct StreamsHeartbeatReply {
  wire::StreamsGroupHeartbeatResponse response;
  std::vector<Topology::TopicInfo> topics_to_create;  // by the caller; replication factor 0: the default
};

class StreamsProtocol final : public HeartbeatProtocol<StreamsGroup, GroupType::streams> {
 public:
  using HeartbeatProtocol::HeartbeatProtocol;

  /// Errors: invalid_request, streams_invalid_topology, group_id_not_found, unknown_member_id, fenced_member_epoch, fenced_instance_id, unreleased_instance_id, group_max_size_reached, policy_violation, coordinator_load_in_progress (the topology is new, and the sessions of the old members are running out).
  void handle(Token token, const wire::StreamsGroupHeartbeatRequest& request, const ClientContext& client,
              Now now, Output& out);
  /// Error for each group: group_id_not_found.
  void handle(Token token, const wire::StreamsGroupDescribeRequest& request, const ClientContext& client,
              Now now, Output& out);
  /// Errors: unknown_member_id, invalid_request (another topology epoch), streams_topology_description_update_failed (too large).
  void handle(Token token, const wire::StreamsGroupTopologyDescriptionUpdateRequest& request,
              const ClientContext& client, Now now, Output& out);

  Status apply(int16_t record_type, ByteView key, std::optional<ByteView> value, Now now) override;
  void remove(const std::string& group_id, Output& out) override;
  bool is_subscribed(const std::string& group_id, const std::string& topic) const override;
  ErrorCode check_commit(const Committer& committer, Now now) override;
  ErrorCode check_fetch(const std::string& group_id, const std::string& member_id,
                        int32_t epoch) const override;
  bool owned_since(const Committer& committer, const Uuid& topic_id, int32_t partition) const override;

 private:
  // streams_protocol.cc
  std::string_view state_of(const StreamsGroup& group) const override;
  std::optional<int32_t> rebalance_timeout_ms(const StreamsMember& member) const override;
  Status store_description(const wire::StreamsGroupTopologyDescriptionUpdateRequest& request, Output& out);
  StreamsPlan make_plan(const std::string& group_id, const Topology& topology) const;
  /// Brings the group's plan up to date.
  const StreamsPlan& plan_of(StreamsGroup& group) const;

  // streams_heartbeat.cc. After an error `out` has no records.
  Result<StreamsHeartbeatReply> join(const wire::StreamsGroupHeartbeatRequest& request,
                                     const ClientContext& client, Now now, Output& out);
  Result<StreamsHeartbeatReply> heartbeat(const wire::StreamsGroupHeartbeatRequest& request,
                                          const ClientContext& client, Now now, Output& out);

  // streams_records.cc
  void remove_members(const StreamsGroup& group, const std::vector<std::string>& member_ids, Now now,
                      Output& out) override;
};

/// Adds the record that increases the group epoch by one.
void write_next_epoch(Output& out, const StreamsGroup& group, const AssignmentInputs& inputs);
/// Adds the record of one member's target.
void write_target(Output& out, const wire::StreamsGroupTargetAssignmentMemberKey& key, const Tasks& target);
/// Adds the tombstones of a member.
void write_removal(Output& out, const std::string& group_id, const std::string& member_id);
/// Adds the records of a target assignment. `targets` is in the order of the group's members.
void write_targets(Output& out, const StreamsGroup& group, const std::vector<Tasks>& targets, int32_t epoch,
                   Now now);
/// Adds the record of a member's epoch and tasks. `before`: the member without this change.
void write_current(Output& out, const wire::StreamsGroupCurrentMemberAssignmentKey& key,
                   const StreamsMember& before, int32_t epoch, const CurrentTasks& current);

template <>
struct ServedBy<wire::StreamsGroupHeartbeatRequest> {
  using type = StreamsProtocol;
};
template <>
struct ServedBy<wire::StreamsGroupDescribeRequest> {
  using type = StreamsProtocol;
};
template <>
struct ServedBy<wire::StreamsGroupTopologyDescriptionUpdateRequest> {
  using type = StreamsProtocol;
};

}  // namespace millrace::group
