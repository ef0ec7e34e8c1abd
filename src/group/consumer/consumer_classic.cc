// Classic members of a consumer group (KIP-848). A JoinGroup is one step of the member's reconciliation, and its
// generation is the member epoch. No member is the leader. SyncGroup returns the current assignment. Heartbeat
// returns REBALANCE_IN_PROGRESS when the next step is possible, so that the member joins again.
#include "group/classic/classic_protocol.h"
#include "group/classic/subscription.h"
#include "group/consumer/classic_consumer.h"
#include "group/consumer/consumer_change.h"
#include "group/consumer/consumer_protocol.h"

namespace millrace::group {
namespace {

/// The sender of a SyncGroup or a Heartbeat.
template <class Request>
Result<ConsumerMember*> classic_sender(ConsumerGroup& group, const Request& request) {
  TRY_ASSIGN(ConsumerMember* const member, group.identify(request.member_id, request.group_instance_id));
  if (!member->is_classic()) return ErrorCode::unknown_member_id;
  if (request.generation_id != member->epoch) return ErrorCode::illegal_generation;
  return member;
}

const std::string& first_protocol(const ConsumerMember& member) {
  return member.metadata.classic_member_metadata->supported_protocols.front().name;
}

}  // namespace

void ConsumerProtocol::handle(Token token, const JoinGroupRequest& request, const ClientContext& client,
                              Now now, Output& out) {
  out.only_records = true;
  JoinGroupResponse response;
  response.member_id = request.member_id;
  response.error_code = wire_number(join_classic(request, client, now, response, out).code());
  out.reply(token, std::move(response));
}

Status ConsumerProtocol::join_classic(const JoinGroupRequest& request, const ClientContext& client, Now now,
                                      JoinGroupResponse& response, Output& out) {
  TRY(Status(shard_.protocol<ClassicProtocol>().check_join(request, client)));
  ConsumerGroup& group = *open(request.group_id);
  const Member joining = joining_member(request, client, shard_.limits);
  std::optional<ClassicSubscription> subscription = read_classic_subscription(joining, image());
  // The classic members need a common protocol for the time when the group is classic again.
  const bool has_common_protocol = std::ranges::any_of(joining.protocols, [&](const Protocol& each) {
    return group.counts().all_classic_members_support(each.name);
  });
  const bool may_mix =
      group.counts().classic_members > 0 || may_migrate("upgrade") || may_migrate("downgrade");
  if (request.protocol_type != kConsumerProtocolType || !subscription || !has_common_protocol || !may_mix)
    return ErrorCode::inconsistent_group_protocol;

  const bool has_id = !request.member_id.empty();
  if (has_id && request.group_instance_id) TRY(group.identify(request.member_id, request.group_instance_id));
  const std::string member_id = has_id ? request.member_id : client.fresh_uuid.to_string();
  TRY_ASSIGN(const std::string old_id, admit(group, member_id, request.group_instance_id));
  response.member_id = member_id;
  if (!has_id && !request.group_instance_id && client.api_version >= kMemberIdRequiredFrom)
    return ErrorCode::member_id_required;

  ConsumerMember member;
  if (const auto old = group.members.find(old_id); old != group.members.end()) {
    old->second.must_rejoin = false;
    touch(group, old->second, now);
    member = old->second;
  }
  member.metadata = std::move(subscription->metadata);
  if (old_id != member_id) subscription->owned.clear();
  ConsumerChange(shard_, group, now, out)
      .update_member(member_id, old_id, member, member.epoch, subscription->owned);
  response.generation_id = member.epoch;
  response.protocol_type = kConsumerProtocolType;
  response.protocol_name = first_protocol(member);
  return {};
}

void ConsumerProtocol::handle(Token token, const SyncGroupRequest& request, const ClientContext&, Now now,
                              Output& out) {
  ConsumerGroup& group = *open(request.group_id);
  const Result<ConsumerMember*> sender = classic_sender(group, request);
  SyncGroupResponse response;
  if (!sender.ok()) {
    response.error_code = wire_number(sender.code());
  } else if ((request.protocol_type && *request.protocol_type != kConsumerProtocolType) ||
             (request.protocol_name && !group.counts().classic_protocols.contains(*request.protocol_name))) {
    response.error_code = wire_number(ErrorCode::inconsistent_group_protocol);
  } else {
    touch(group, **sender, now);
    response.protocol_type = kConsumerProtocolType;
    // A JoinGroup from before the upgrade may have chosen another protocol than the first.
    response.protocol_name = request.protocol_name.value_or(first_protocol(**sender));
    response.assignment = write_classic_assignment((*sender)->current.assigned, image());
  }
  out.reply(token, std::move(response));
}

void ConsumerProtocol::handle(Token token, const HeartbeatRequest& request, const ClientContext&, Now now,
                              Output& out) {
  out.only_records = true;
  ConsumerGroup& group = *open(request.group_id);
  const Result<ConsumerMember*> sender = classic_sender(group, request);
  bool rejoin = sender.ok() && try_downgrade(group, {}, now, out);
  if (sender.ok() && !rejoin) {
    ConsumerMember& member = **sender;
    ConsumerChange change(shard_, group, now, out);
    change.follow_topics();
    const bool waits = member.epoch == change.epoch() && member.current.state == Reconciliation::unreleased &&
                       group.is_blocked(member);
    rejoin = member.must_rejoin = !member.has_reached(change.epoch()) && !waits;
  }
  if (sender.ok()) touch(group, **sender, now);
  HeartbeatResponse response;
  response.error_code = wire_number(rejoin ? ErrorCode::rebalance_in_progress : sender.code());
  out.reply(token, std::move(response));
}

// An admin may also remove members that use the consumer protocol.
void ConsumerProtocol::handle(Token token, const LeaveGroupRequest& request, const ClientContext& client,
                              Now now, Output& out) {
  out.only_records = true;
  ConsumerGroup& group = *open(request.group_id);
  std::vector<std::string> leaving;
  LeaveGroupResponse response =
      leave_each(request, client.api_version,
                 [&](const std::string& member_id, const std::optional<std::string>& instance_id) {
                   const std::string* holder = group.static_member(instance_id);
                   const std::string& id = member_id.empty() && holder != nullptr ? *holder : member_id;
                   const ErrorCode code = group.identify(id, instance_id).code();
                   if (code == ErrorCode::none) leaving.push_back(id);
                   return code;
                 });
  normalize(leaving);
  if (!leaving.empty()) remove_members(group, leaving, now, out);
  out.reply(token, std::move(response));
}

}  // namespace millrace::group
