// Members and assignments of share groups: ShareGroupHeartbeat (76), ShareGroupDescribe (77), records 10-14.
#include "group/share/share_protocol.h"

#include "group/share/share_assignor.h"
#include "wire/records/share_group.h"

namespace millrace::group {
namespace {

Status check_share_heartbeat(const wire::ShareGroupHeartbeatRequest& request, const GroupLimits& limits) {
  const auto invalid = [](const char* why) { return Error(ErrorCode::invalid_request, why); };
  const auto bad_id = [](const std::string& id) { return id.empty() || id.size() > kIdBytesMax; };
  if (bad_id(request.group_id)) return invalid("The group id is empty or too long.");
  if (bad_id(request.member_id)) return invalid("The member id is empty or too long.");
  if (request.rack_id && bad_id(*request.rack_id)) return invalid("The rack is empty or too long.");
  if (request.member_epoch < kLeaveEpoch) return invalid("The member epoch is less than -1.");
  size_t bytes = 0;
  if (request.subscribed_topic_names) {
    for (const std::string& name : *request.subscribed_topic_names) bytes += name.size() + 2;
  }
  if (request.member_epoch == kJoinEpoch && bytes == 0) return invalid("A joining member must name topics.");
  if (bytes > limits.group_record_bytes_max / 2) return invalid("The subscription is too large.");
  return {};
}

}  // namespace

void ShareProtocol::handle(Token token, const wire::ShareGroupHeartbeatRequest& request,
                           const ClientContext& client, Now now, Output& out) {
  ShareHeartbeatReply reply;
  if (const Status status = heartbeat(request, client, now, reply, out); !status) {
    set_error(reply.response, status.error());
  } else {
    reply.response.member_id = request.member_id;
  }
  out.only_records = reply.work.partitions.empty();
  out.reply(token, std::move(reply));
}

Status ShareProtocol::heartbeat(const wire::ShareGroupHeartbeatRequest& request, const ClientContext& client,
                                Now now, ShareHeartbeatReply& reply, Output& out) {
  TRY(check_share_heartbeat(request, shard_.limits));
  ShareGroup* group = open(request.group_id);
  if (group == nullptr) {
    if (request.member_epoch != kJoinEpoch) return shard_.not_found(request.group_id, kType);
    TRY(shard_.claim(request.group_id, kType, out));
    ShareGroup fresh = new_group(request.group_id);
    update_member(fresh, request, client, now, reply, out);
    return {};
  }
  if (const auto member = group->members.find(request.member_id); member != group->members.end()) {
    if (request.member_epoch == kLeaveEpoch) {
      remove_members(*group, {request.member_id}, now, out);
      reply.response.member_epoch = kLeaveEpoch;
      return {};
    }
    TRY(member->second.check_epoch(request.member_epoch, true));
    touch(*group, member->second, now);
  } else if (request.member_epoch != kJoinEpoch) {
    return Error(ErrorCode::unknown_member_id, "The group has no such member.");
  } else if (group->members.size() >= group->config.size_max) {
    ++shard_.counters.limit_refusals;
    return Error(ErrorCode::group_max_size_reached, "The group has group.share.max.size members.");
  }
  if (!group->states.removing.empty() ||
      (group->work_blocks_members && now.mono_ms < group->work_deadline_ms)) {
    reply.work = pursue(*group, live_states(*group), now, out);
    return Error(ErrorCode::coordinator_load_in_progress, "The group's offsets are being changed.");
  }
  update_member(*group, request, client, now, reply, out);
  return {};
}

void ShareProtocol::update_member(ShareGroup& group, const wire::ShareGroupHeartbeatRequest& request,
                                  const ClientContext& client, Now now, ShareHeartbeatReply& reply,
                                  Output& out) {
  const ShareMember newcomer{};
  const auto found = group.members.find(request.member_id);
  const ShareMember& member = found == group.members.end() ? newcomer : found->second;
  ShareMember::Metadata m{request.rack_id ? request.rack_id : member.metadata.rack, client.client_id,
                          client.client_host,
                          request.subscribed_topic_names.value_or(member.metadata.topics)};
  normalize(m.topics);
  if (m != member.metadata) {
    write_record(out, wire::ShareGroupMemberMetadataKey{group.id, request.member_id},
                 wire::ShareGroupMemberMetadataValue{m.rack, m.client_id, m.client_host, m.topics});
  }
  const Target target = update_target(group, request.member_id, m.topics, now, reply.work, out);
  const bool changed = target.epoch != member.epoch || target.partitions != member.assigned;
  if (changed) {
    wire::ShareGroupCurrentMemberAssignmentValue value;
    value.member_epoch = target.epoch;
    value.previous_member_epoch = request.member_epoch;
    list_partitions(target.partitions, value.assigned_partitions);
    write_record(out, wire::ShareGroupCurrentMemberAssignmentKey{group.id, request.member_id}, value);
  }
  reply.response.member_epoch = target.epoch;
  reply.response.heartbeat_interval_ms = group.heartbeat_interval_ms(group.members.size(), target.outdated);
  // A member that repeats its subscription, or has an old epoch, has missed a response.
  if (changed || request.member_epoch != member.epoch || request.subscribed_topic_names) {
    wire::ShareGroupHeartbeatResponse::Assignment assignment;
    list_partitions(target.partitions, assignment.topic_partitions);
    reply.response.assignment = std::move(assignment);
  }
}

// `topics`: the new subscription of the member, which may not be in the group yet.
ShareProtocol::Target ShareProtocol::update_target(ShareGroup& group, const std::string& member_id,
                                                   const std::vector<std::string>& topics, Now now,
                                                   ShareWork& work, Output& out) {
  const auto target_of = [&group](const std::string& id) {
    const auto it = group.targets.find(id);
    return it == group.targets.end() ? std::span<const TopicIdPartition>() : std::span(it->second);
  };
  const auto known = group.members.find(member_id);
  const bool joins = known == group.members.end();
  const bool resubscribes = !joins && known->second.metadata.topics != topics;
  const std::span<const TopicIdPartition> own = target_of(member_id);
  Target target{group.assignment_epoch, {own.begin(), own.end()}};
  if (!joins && !resubscribes && group.epoch == group.assignment_epoch && !group.initializing &&
      group.hash_version == shard_.cluster_version) {
    return target;
  }

  std::vector<const std::string*> ids{&member_id};
  std::vector<ShareSubscriber> subscribers{{topics, own}};
  for (const auto& [id, member] : group.members) {
    if (id == member_id) continue;
    ids.push_back(&id);
    subscribers.push_back({member.metadata.topics, target_of(id)});
  }
  std::set<std::string_view> names;
  for (const ShareSubscriber& s : subscribers) names.insert(s.topics.begin(), s.topics.end());
  int64_t hash = 0;
  PartitionSet subscribed;
  for (const std::string_view name : names) {
    hash ^= shard_.cached_topic_hash(name);
    if (const meta::Topic* topic = image().topic(name)) add_all_partitions(*topic, subscribed);
  }

  // Partitions are assigned while their state is still being initialized; their leaders wait for it. The
  // first member has all states checked again, which repairs any that were lost.
  ShareGroup::States states = live_states(group);
  for (const TopicIdPartition& partition : subscribed)
    states.enter(partition, image()) &= !group.members.empty();
  const size_t records_before = out.records.size();
  work = pursue(group, states, now, out);
  int32_t epoch = group.epoch;
  if (joins || resubscribes || hash != group.metadata_hash)
    write_record(out, wire::ShareGroupMetadataKey{group.id}, wire::ShareGroupMetadataValue{++epoch, hash});
  if (out.records.size() == records_before) group.hash_version = shard_.cluster_version;
  if (epoch == group.assignment_epoch) return target;
  target.outdated = !resubscribes && !group.members.empty() && !group.may_assign(now);
  if (target.outdated) return target;

  std::vector<PartitionSet> assigned = assign_shares(subscribers, image());
  for (size_t i = 0; i < ids.size(); ++i) {
    if (std::ranges::equal(assigned[i], subscribers[i].previous)) continue;
    wire::ShareGroupTargetAssignmentMemberValue value;
    list_partitions(assigned[i], value.topic_partitions);
    write_record(out, wire::ShareGroupTargetAssignmentMemberKey{group.id, *ids[i]}, value);
  }
  write_record(out, wire::ShareGroupTargetAssignmentMetadataKey{group.id},
               wire::ShareGroupTargetAssignmentMetadataValue{epoch, now.wall_ms});
  return {epoch, std::move(assigned.front())};
}

void ShareProtocol::remove_members(const ShareGroup& group, const std::vector<std::string>& member_ids, Now,
                                   Output& out) {
  // The epoch comes first, because the records may need several batches and the last one may be lost.
  write_record(out, wire::ShareGroupMetadataKey{group.id},
               wire::ShareGroupMetadataValue{group.epoch + 1, group.metadata_hash});
  for (const std::string& id : member_ids) {
    write_tombstone(out, wire::ShareGroupCurrentMemberAssignmentKey{group.id, id});
    write_tombstone(out, wire::ShareGroupTargetAssignmentMemberKey{group.id, id});
    write_tombstone(out, wire::ShareGroupMemberMetadataKey{group.id, id});
  }
}

void ShareProtocol::remove(const std::string& group_id, Output& out) {
  write_tombstone(out, wire::ShareGroupTargetAssignmentMetadataKey{group_id});
  write_tombstone(out, wire::ShareGroupStatePartitionMetadataKey{group_id});
  write_tombstone(out, wire::ShareGroupMetadataKey{group_id});
}

void ShareProtocol::handle(Token token, const wire::ShareGroupDescribeRequest& request, const ClientContext&,
                           Now, Output& out) {
  wire::ShareGroupDescribeResponse response;
  for (const std::string& group_id : request.group_ids) {
    auto& described = response.groups.emplace_back();
    described.group_id = group_id;
    const ShareGroup* group = find(group_id);
    if (group == nullptr) {
      set_error(described, shard_.not_found(group_id, kType));
      continue;
    }
    described.group_state = summary(group_id).state;
    described.group_epoch = group->epoch;
    described.assignment_epoch = group->assignment_epoch;
    described.assignor_name = "simple";
    for (const auto& [id, member] : group->members) {
      auto& m = described.members.emplace_back();
      m.member_id = id;
      m.rack_id = member.metadata.rack;
      m.member_epoch = member.epoch;
      m.client_id = member.metadata.client_id;
      m.client_host = member.metadata.client_host;
      m.subscribed_topic_names = member.metadata.topics;
      list_named_partitions(member.assigned, image(), m.assignment.topic_partitions);
    }
  }
  out.reply(token, std::move(response));
}

Status ShareProtocol::apply(int16_t record_type, ByteView key, std::optional<ByteView> value, Now now) {
  switch (record_type) {
    case wire::ShareGroupMemberMetadataKey::kRecordType:
      return apply_record<wire::ShareGroupMemberMetadataKey, wire::ShareGroupMemberMetadataValue>(
          key, value, now, [&](ShareGroup& group, const auto& k, auto* v) {
            if (v == nullptr) return void(group.members.erase(k.member_id));
            normalize(v->subscribed_topic_names);
            ShareMember& member = group.members[k.member_id];
            member.metadata = {v->rack_id, v->client_id, v->client_host, v->subscribed_topic_names};
            touch(group, member, now);
          });
    case wire::ShareGroupMetadataKey::kRecordType:
      return apply_record<wire::ShareGroupMetadataKey, wire::ShareGroupMetadataValue>(
          key, value, now, [&](ShareGroup& group, const auto&, auto* v) {
            if (v == nullptr) return erase(group);
            group.epoch = v->epoch;
            group.metadata_hash = v->metadata_hash;
          });
    case wire::ShareGroupTargetAssignmentMetadataKey::kRecordType:
      return apply_record<wire::ShareGroupTargetAssignmentMetadataKey,
                          wire::ShareGroupTargetAssignmentMetadataValue>(
          key, value, now, [](ShareGroup& group, const auto&, auto* v) {
            group.assignment_epoch = v == nullptr ? 1 : v->assignment_epoch;
            group.assignment_timestamp_ms = v == nullptr ? 0 : v->assignment_timestamp;
          });
    case wire::ShareGroupTargetAssignmentMemberKey::kRecordType:
      return apply_record<wire::ShareGroupTargetAssignmentMemberKey,
                          wire::ShareGroupTargetAssignmentMemberValue>(
          key, value, now, [](ShareGroup& group, const auto& k, auto* v) {
            if (v == nullptr) return void(group.targets.erase(k.member_id));
            group.targets[k.member_id] = partition_set(v->topic_partitions);
          });
    case wire::ShareGroupCurrentMemberAssignmentKey::kRecordType:
      return apply_record<wire::ShareGroupCurrentMemberAssignmentKey,
                          wire::ShareGroupCurrentMemberAssignmentValue>(
          key, value, now, [](ShareGroup& group, const auto& k, auto* v) {
            if (v == nullptr) return void(group.members.erase(k.member_id));
            ShareMember& member = group.members[k.member_id];
            member.epoch = v->member_epoch;
            member.previous_epoch = v->previous_member_epoch;
            member.assigned = partition_set(v->assigned_partitions);
          });
    default:
      return apply_states(key, value, now);
  }
}

}  // namespace millrace::group
