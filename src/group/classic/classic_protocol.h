// The classic group protocol (JoinGroup, SyncGroup, Heartbeat, LeaveGroup) for the groups of one shard (one
// `__consumer_offsets` partition). It owns the in-memory state of the active groups. It reads the replicated
// state, and changes it only by adding records to the Output. Owned by the GroupShard; shard.h has the rules
// for tokens, replies and records.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "group/classic/classic_group.h"
#include "group/output.h"
#include "group/shard_context.h"

namespace millrace::group {

/// From this version of JoinGroup on, a new dynamic member first gets its id and then joins again.
inline constexpr int16_t kMemberIdRequiredFrom = 4;

/// The member that a JoinGroup describes, without its id.
Member joining_member(const JoinGroupRequest& request, const ClientContext& client,
                      const GroupLimits& limits);

/// Calls `leave` for each member of a LeaveGroup of any version. The response has the results.
LeaveGroupResponse leave_each(
    const LeaveGroupRequest& request, int16_t api_version,
    const std::function<ErrorCode(const std::string& member_id,
                                  const std::optional<std::string>& instance_id)>& leave);

class ClassicProtocol final : public GroupProtocol {
 public:
  static constexpr GroupType kType = GroupType::classic;
  using DescribedGroup = decltype(DescribeGroupsResponse::groups)::value_type;

  explicit ClassicProtocol(ShardContext& shard) : shard_(shard) {}

  void handle(Token token, const JoinGroupRequest& request, const ClientContext& client, Now now,
              Output& out);
  void handle(Token token, const SyncGroupRequest& request, const ClientContext& client, Now now,
              Output& out);
  void handle(Token token, const HeartbeatRequest& request, const ClientContext& client, Now now,
              Output& out);
  void handle(Token token, const LeaveGroupRequest& request, const ClientContext& client, Now now,
              Output& out);

  GroupType type() const override { return kType; }
  /// Activates the stored groups that have members.
  void on_loaded(Now now) override;
  /// Removes expired members and member ids, and ends overdue rebalance phases.
  void on_deadline(const std::string& group_id, Now now, Output& out) override;
  /// Also true for a group of another type that has offsets.
  bool contains(const std::string& group_id) const override;
  size_t size() const override { return groups_.size(); }
  const std::string* next_group(const std::optional<std::string>& group_id) const override;
  GroupSummary summary(const std::string& group_id) const override;
  bool is_subscribed(const std::string& group_id, const std::string& topic) const override;
  /// The group may have members if it becomes a consumer group. Their parked requests get
  /// REBALANCE_IN_PROGRESS.
  void remove(const std::string& group_id, Output& out) override;
  /// A member's commit renews its session. Errors: unknown_member_id, fenced_instance_id, illegal_generation,
  /// rebalance_in_progress.
  ErrorCode check_commit(const Committer& committer, Now now) override;

  /// Creates the in-memory state for a record with members, a leader and a protocol. Each member gets a full
  /// session timeout from now.
  void activate(const std::string& group_id, const GroupMetadata& record, Now now);
  /// Replaces the group's in-memory state by what its record says. Parked requests get NOT_COORDINATOR.
  void reset(const std::string& group_id, Now now, Output& out);
  /// Checks the request against the limits. Errors: invalid_group_id, invalid_session_timeout, invalid_request.
  ErrorCode check_join(const JoinGroupRequest& request, const ClientContext& client) const;
  /// The group's in-memory state; nullptr if the group has neither members nor pending member ids (assigned
  /// to clients that have not joined yet).
  const ClassicGroup* live(const std::string& group_id) const;
  /// Fills in the state, the protocol and the members of an existing group.
  void describe(const std::string& group_id, DescribedGroup& described) const;
  /// Asserts that groups, timers and replicated state agree. Call it when all records are applied.
  void check() const;

 private:
  // classic_protocol.cc
  /// The group's in-memory state, created from its record if necessary; nullptr if the group does not exist.
  ClassicGroup* find_group(const std::string& group_id);
  ClassicGroup& make_group(const std::string& group_id);
  /// Call after each change to a group. Drops the group's in-memory state if ClassicGroup::idle() is true.
  void settle(const std::string& group_id);
  /// Drops the group's in-memory state, and answers its parked requests with `code`.
  void deactivate(const std::string& group_id, ErrorCode code, Output& out);
  /// Makes on_deadline() process the group at `mono_ms` at the latest.
  void arm(ClassicGroup& group, int64_t mono_ms);
  void set_timer(ClassicGroup& group, int64_t mono_ms);
  void answer_join(ClassicGroup& group, Member& member, JoinGroupResponse response, Output& out);
  void answer_sync(Member& member, SyncGroupResponse response, Output& out);
  void answer(const std::optional<Parked>& join, const std::optional<Parked>& sync, ErrorCode code,
              const std::string& member_id, Output& out);
  ErrorCode check_member(const ClassicGroup& group, const std::string& member_id,
                         const std::optional<std::string>& group_instance_id) const;
  GroupMetadata metadata_of(const ClassicGroup& group, Now now) const;
  void expire_group(ClassicGroup& group, Now now, Output& out);

  // join.cc
  bool has_room_for(const JoinGroupRequest& request, const ClientContext& client) const;
  UserBudget::Charge charge_for(const JoinGroupRequest& request, const ClientContext& client);
  ErrorCode admit(const ClassicGroup* group, const JoinGroupRequest& request) const;
  void join_unknown(Token token, const JoinGroupRequest& request, const ClientContext& client,
                    ClassicGroup& group, Now now, Output& out);
  void join_known(Token token, const JoinGroupRequest& request, const ClientContext& client,
                  ClassicGroup& group, Now now, Output& out);
  void add_and_rebalance(Token token, const JoinGroupRequest& request, const ClientContext& client,
                         ClassicGroup& group, const std::string& member_id, Now now, Output& out);
  void update_and_rebalance(Token token, const JoinGroupRequest& request, const ClientContext& client,
                            ClassicGroup& group, Member& member, Now now, Output& out);
  void replace_static_member(Token token, const JoinGroupRequest& request, const ClientContext& client,
                             ClassicGroup& group, const std::string& old_member_id,
                             const std::string& member_id, Now now, Output& out);
  JoinGroupResponse joined(const ClassicGroup& group, const Member& member) const;

  // rebalance.cc
  void prepare_rebalance(ClassicGroup& group, Now now, Output& out);
  void rebalance_if_idle_else_complete(ClassicGroup& group, Now now, Output& out);
  void complete_join_if_all_joined(ClassicGroup& group, Now now, Output& out);
  void complete_join(ClassicGroup& group, Now now, Output& out);
  void on_join_phase_deadline(ClassicGroup& group, Now now, Output& out);
  void on_sync_phase_deadline(ClassicGroup& group, Now now, Output& out);
  /// Removes the member and answers its parked requests; the caller decides how the group continues.
  void expel(ClassicGroup& group, const std::string& member_id, ErrorCode code, Output& out);
  void after_removal(ClassicGroup& group, Now now, Output& out);

  ShardContext& shard_;
  std::map<std::string, ClassicGroup> groups_;
  TraceLimit complaints_{1, 60'000};
};

}  // namespace millrace::group
