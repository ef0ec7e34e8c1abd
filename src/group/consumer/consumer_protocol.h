// The consumer group protocol (KIP-848) for the groups of one `__consumer_offsets` partition. While an
// application changes its protocol, a consumer group also has members that send the classic requests.
#pragma once

#include "group/consumer/consumer_group.h"
#include "group/heartbeat_protocol.h"
#include "wire/messages/consumer_group_describe.h"
#include "wire/messages/consumer_group_heartbeat.h"

namespace millrace::group {

class ConsumerProtocol final : public HeartbeatProtocol<ConsumerGroup, GroupType::consumer> {
 public:
  using HeartbeatProtocol::HeartbeatProtocol;

  void handle(Token token, const wire::ConsumerGroupHeartbeatRequest& request, const ClientContext& client,
              Now now, Output& out);
  void handle(Token token, const wire::ConsumerGroupDescribeRequest& request, const ClientContext& client,
              Now now, Output& out);
  // The classic requests. Their group must be a consumer group. They are answered at once.
  void handle(Token token, const JoinGroupRequest& request, const ClientContext& client, Now now,
              Output& out);
  void handle(Token token, const SyncGroupRequest& request, const ClientContext& client, Now now,
              Output& out);
  void handle(Token token, const HeartbeatRequest& request, const ClientContext& client, Now now,
              Output& out);
  void handle(Token token, const LeaveGroupRequest& request, const ClientContext& client, Now now,
              Output& out);

  Status apply(int16_t record_type, ByteView key, std::optional<ByteView> value, Now now) override;
  bool is_subscribed(const std::string& group_id, const std::string& topic) const override;
  void remove(const std::string& group_id, Output& out) override;
  ErrorCode check_commit(const Committer& committer, Now now) override;
  bool owned_since(const Committer& committer, const Uuid& topic_id, int32_t partition) const override;

 private:
  using Request = wire::ConsumerGroupHeartbeatRequest;
  using Answer = Result<wire::ConsumerGroupHeartbeatResponse>;

  // consumer_protocol.cc
  std::string_view state_of(const ConsumerGroup& group) const override;
  void remove_members(const ConsumerGroup& group, const std::vector<std::string>& member_ids, Now now,
                      Output& out) override;
  std::optional<int32_t> rebalance_timeout_ms(const ConsumerMember& member) const override;
  int32_t session_timeout_ms(const ConsumerGroup& group, const ConsumerMember& member) const override;
  /// Whether a member may join. Returns the id under which the group has it so far: the id of the static member
  /// that it replaces, otherwise `member_id`. Errors: fenced_instance_id, group_max_size_reached.
  Result<std::string> admit(const ConsumerGroup& group, const std::string& member_id,
                            const std::optional<std::string>& instance_id);

  // consumer_heartbeat.cc. Nothing is added to `out` if an error is returned.
  Answer heartbeat(const Request& request, const ClientContext& client, Now now, Output& out);
  Answer join(const Request& request, const ClientContext& client, Now now, Output& out);
  Answer leave(ConsumerGroup& group, const Request& request, Now now, Output& out);

  // consumer_classic.cc
  Status join_classic(const JoinGroupRequest& request, const ClientContext& client, Now now,
                      JoinGroupResponse& response, Output& out);

  // consumer_migration.cc
  /// Whether group.consumer.migration.policy permits the "upgrade" or the "downgrade".
  bool may_migrate(std::string_view direction) const;
  /// Fills a new group with the members of the classic group that has its id. Error: group_id_not_found.
  Status copy_classic_members(ConsumerGroup& group) const;
  /// Replaces the classic group by the result of copy_classic_members().
  void upgrade(const ConsumerGroup& group, Output& out);
  /// Replaces the group by a classic one if all members except `leaving` (sorted) are classic and have reached
  /// the group epoch. Returns whether it did.
  bool try_downgrade(const ConsumerGroup& group, const std::vector<std::string>& leaving, Now now,
                     Output& out);
};

template <>
struct ServedBy<wire::ConsumerGroupHeartbeatRequest> {
  using type = ConsumerProtocol;
};
template <>
struct ServedBy<wire::ConsumerGroupDescribeRequest> {
  using type = ConsumerProtocol;
};

}  // namespace millrace::group
