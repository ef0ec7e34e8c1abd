// ConsumerGroupHeartbeat (68): a member joins, stays or leaves. A field that is null has not changed since the
// member's last heartbeat. v1: regular expressions; the client chooses its member id.
#include <fmt/format.h>

#include <algorithm>

#include "group/consumer/consumer_change.h"
#include "group/consumer/consumer_protocol.h"
#include "group/consumer/regex.h"

namespace millrace::group {
namespace {

using ConsumerRequest = wire::ConsumerGroupHeartbeatRequest;

/// Whether the request has all fields, as in a join and after an error.
bool is_full_request(const ConsumerRequest& request) {
  return request.rebalance_timeout_ms != -1 && request.topic_partitions &&
         (request.subscribed_topic_names || request.subscribed_topic_regex);
}

/// Why the request is invalid; nullptr if it is valid.
const char* consumer_request_flaw(const ConsumerRequest& request, const ClientContext& client,
                                  const GroupLimits& limits) {
  const bool joins = request.member_epoch == kJoinEpoch;
  if (request.group_id.empty()) return "The group id is empty.";
  if (request.member_id.empty() && (!joins || client.api_version > 0)) return "The member id is empty.";
  if (request.instance_id == "") return "The instance id is empty.";
  if (request.rack_id == "") return "The rack id is empty.";
  if (request.member_epoch < kStaticLeaveEpoch) return "The member epoch is invalid.";
  if (request.member_epoch == kStaticLeaveEpoch && !request.instance_id)
    return "Member epoch -2 needs an instance id.";
  if (joins && (!is_full_request(request) || !request.topic_partitions->empty()))
    return "A join needs a rebalance timeout, a subscription and an empty list of partitions.";
  size_t longest = std::max({request.group_id.size(), request.member_id.size(), client.client_id.size(),
                             request.instance_id.value_or("").size(), request.rack_id.value_or("").size()});
  size_t bytes = 0;
  if (request.subscribed_topic_names) {
    for (const std::string& topic : *request.subscribed_topic_names) {
      longest = std::max(longest, topic.size());
      bytes += topic.size() + 1;
    }
  }
  if (longest > kIdBytesMax) return "An id or a name is too long.";
  return bytes > limits.group_record_bytes_max ? "The subscription is too large." : nullptr;
}

Status check_consumer_request(const ConsumerRequest& request, const ClientContext& client,
                              const ShardContext& shard) {
  if (const char* flaw = consumer_request_flaw(request, client, shard.limits))
    return Error(ErrorCode::invalid_request, flaw);
  if (request.member_epoch < 0) return {};
  if (request.server_assignor) {
    const std::vector<std::string> names = enabled_assignors(shard.cluster);
    if (!std::ranges::contains(names, *request.server_assignor))
      return Error(ErrorCode::unsupported_assignor,
                   fmt::format("The supported assignors are: {}.", fmt::join(names, ", ")));
  }
  if (request.subscribed_topic_regex && !request.subscribed_topic_regex->empty())
    TRY(Regex::compile(*request.subscribed_topic_regex));
  return {};
}

void update_consumer_metadata(ConsumerMetadata& metadata, const ConsumerRequest& request,
                              const ClientContext& client) {
  if (request.member_epoch == kJoinEpoch) metadata = ConsumerMember().metadata;
  metadata.client_id = client.client_id;
  metadata.client_host = client.client_host;
  metadata.classic_member_metadata.reset();
  if (request.instance_id) metadata.instance_id = request.instance_id;
  if (request.rack_id) metadata.rack_id = request.rack_id;
  if (request.rebalance_timeout_ms != -1) metadata.rebalance_timeout_ms = request.rebalance_timeout_ms;
  if (request.server_assignor) metadata.server_assignor = request.server_assignor;
  if (request.subscribed_topic_regex) metadata.subscribed_topic_regex = request.subscribed_topic_regex;
  if (request.subscribed_topic_names) {
    metadata.subscribed_topic_names = *request.subscribed_topic_names;
    normalize(metadata.subscribed_topic_names);
  }
}

/// Processes a join or a heartbeat that has passed all checks. See ConsumerChange::update_member().
wire::ConsumerGroupHeartbeatResponse advance_consumer(ConsumerChange change, const ConsumerGroup& group,
                                                      const std::string& member_id, const std::string& old_id,
                                                      const ConsumerRequest& request,
                                                      const ClientContext& client,
                                                      const std::optional<PartitionSet>& owned) {
  const auto old = group.members.find(old_id);
  ConsumerMember member = old == group.members.end() ? ConsumerMember() : old->second;
  update_consumer_metadata(member.metadata, request, client);
  change.update_member(member_id, old_id, member, request.member_epoch, owned, client.may_describe);

  wire::ConsumerGroupHeartbeatResponse response;
  response.member_id = member_id;
  response.member_epoch = member.epoch;
  response.heartbeat_interval_ms =
      group.heartbeat_interval_ms(group.members.size(), !member.has_reached(change.epoch()));
  // A response may be lost, so the assignment is repeated until the member reports it.
  const PartitionSet& assigned = member.current.assigned;
  if (is_full_request(request) || assigned != old->second.current.assigned || member.unreported_since_ms) {
    response.assignment = wire::ConsumerGroupHeartbeatResponse::Assignment();
    list_partitions(assigned, response.assignment->topic_partitions);
  }
  return response;
}

}  // namespace

void ConsumerProtocol::handle(Token token, const Request& request, const ClientContext& client, Now now,
                              Output& out) {
  out.only_records = true;
  Answer answer = heartbeat(request, client, now, out);
  if (answer.ok()) return out.reply(token, std::move(*answer));
  wire::ConsumerGroupHeartbeatResponse response;
  set_error(response, answer.error());
  out.reply(token, std::move(response));
}

ConsumerProtocol::Answer ConsumerProtocol::heartbeat(const Request& request, const ClientContext& client,
                                                     Now now, Output& out) {
  TRY(check_consumer_request(request, client, shard_));
  if (request.member_epoch == kJoinEpoch) return join(request, client, now, out);
  ConsumerGroup* group = open(request.group_id);
  if (group == nullptr) {
    // The group may have become classic because this member's session expired. Clients join again after
    // UNKNOWN_MEMBER_ID, but stop after GROUP_ID_NOT_FOUND.
    const GroupProtocol* owner = shard_.owner(request.group_id);
    if (owner != nullptr && owner->type() == GroupType::classic) return ErrorCode::unknown_member_id;
    return shard_.not_found(request.group_id, kType);
  }
  TRY_ASSIGN(ConsumerMember* const member, group->identify(request.member_id, request.instance_id));
  if (request.member_epoch < 0) return leave(*group, request, now, out);

  std::optional<PartitionSet> owned;
  if (request.topic_partitions) owned = partition_set(*request.topic_partitions);
  const auto is_held = [&](const TopicIdPartition& each) {
    return member->current.held_since(each).has_value();
  };
  const Status epoch =
      member->check_epoch(request.member_epoch, !owned || std::ranges::all_of(*owned, is_held));
  if (!epoch.ok()) {
    shard_.trace.info("group {}: member {} is fenced. {}", group->id, request.member_id,
                      epoch.error().message);
    return epoch.error();
  }
  if (owned == member->current.assigned) member->unreported_since_ms.reset();
  touch(*group, *member, now);
  return advance_consumer({shard_, *group, now, out}, *group, request.member_id, request.member_id, request,
                          client, owned);
}

ConsumerProtocol::Answer ConsumerProtocol::join(const Request& request, const ClientContext& client, Now now,
                                                Output& out) {
  ConsumerGroup* stored = open(request.group_id);
  ConsumerGroup created;
  if (stored == nullptr) {
    created = new_group(request.group_id);
    TRY(copy_classic_members(created));
  }
  ConsumerGroup& group = stored == nullptr ? created : *stored;
  const std::string member_id = request.member_id.empty() ? client.fresh_uuid.to_string() : request.member_id;
  TRY_ASSIGN(const std::string old_id, admit(group, member_id, request.instance_id));
  const auto old = group.members.find(old_id);
  // A classic static member stops without a request, so it can always be replaced.
  if (old_id != member_id && old->second.epoch != kStaticLeaveEpoch && !old->second.is_classic())
    return Error(ErrorCode::unreleased_instance_id,
                 "The member with this instance id has not left the group.");

  if (stored != nullptr) {
    if (old != group.members.end()) {
      if (!old->second.current.assigned.empty()) old->second.unreported_since_ms = now.mono_ms;
      touch(group, old->second, now);
    }
  } else if (created.members.empty()) {
    TRY(shard_.claim(request.group_id, kType, out));
  } else {
    upgrade(created, out);
  }
  return advance_consumer({shard_, group, now, out}, group, member_id, old_id, request, client,
                          PartitionSet());
}

ConsumerProtocol::Answer ConsumerProtocol::leave(ConsumerGroup& group, const Request& request, Now now,
                                                 Output& out) {
  if (request.member_epoch == kLeaveEpoch) {
    remove_members(group, {request.member_id}, now, out);
  } else {
    ConsumerMember member = group.members.at(request.member_id);
    member.epoch = kStaticLeaveEpoch;
    member.current.state = Reconciliation::stable;
    member.current.revoking.clear();
    ConsumerRecords(group, out).current(request.member_id, member);
  }
  wire::ConsumerGroupHeartbeatResponse response;
  response.member_id = request.member_id;
  response.member_epoch = request.member_epoch;
  return response;
}

}  // namespace millrace::group
