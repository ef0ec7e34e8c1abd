#include "group/classic/classic_protocol.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/assert.h"

namespace millrace::group {

void ClassicProtocol::on_loaded(Now now) {
  ASSERT(groups_.empty());
  Output none;
  for (const auto& [group_id, record] : shard_.store.records()) reset(group_id, now, none);
}

void ClassicProtocol::reset(const std::string& group_id, Now now, Output& out) {
  deactivate(group_id, ErrorCode::not_coordinator, out);
  const GroupMetadata* record = shard_.store.record_of(group_id);
  if (record == nullptr || record->members.empty() || shard_.owner(group_id) != this) return;
  if (!record->protocol || !record->leader || !record->members.contains(*record->leader)) {
    // No coordinator writes such a record. Members that still exist will join again.
    ++shard_.counters.records_corrupt;
    shard_.trace.error("group {} was stored without a leader or protocol; its members are ignored", group_id);
    return;
  }
  activate(group_id, *record, now);
}

void ClassicProtocol::activate(const std::string& group_id, const GroupMetadata& record, Now now) {
  ASSERT(!groups_.contains(group_id) && record.protocol && record.leader);
  ClassicGroup& group = groups_.emplace(group_id, ClassicGroup(group_id)).first->second;
  group.generation = record.generation;
  for (const auto& [member_id, stored] : record.members) {
    Member member;
    member.member_id = member_id;
    member.group_instance_id = stored.group_instance_id;
    if (member.group_instance_id && group.static_member(*member.group_instance_id) != nullptr) {
      member.group_instance_id.reset();
    }
    member.client_id = stored.client_id;
    member.client_host = stored.client_host;
    member.rebalance_timeout_ms =
        std::clamp(stored.rebalance_timeout_ms, 1, shard_.limits.rebalance_timeout_ms_max);
    member.session_timeout_ms =
        std::clamp(stored.session_timeout_ms, 1, shard_.limits.session_timeout_ms_max);
    member.protocols.push_back({*record.protocol, stored.subscription});
    member.touch(now);
    group.add(std::move(member), record.protocol_type);
  }
  group.protocol = record.protocol;
  group.leader = record.leader;
  group.state = GroupState::stable;
  group.refresh_subscribed_topics();
  set_timer(group, group.next_deadline_ms());
  // If group.max.size was reduced, the next generation keeps the members that join first. A record without a
  // timestamp was converted from a consumer group, and some partitions may have no owner.
  if (group.size() <= static_cast<size_t>(shard_.limits.group_size_max) &&
      record.current_state_timestamp_ms >= 0)
    return;
  Output none;
  prepare_rebalance(group, now, none);
  ASSERT(none.replies.empty() && none.records.empty());
}

void ClassicProtocol::remove(const std::string& group_id, Output& out) {
  if (shard_.store.record_of(group_id) != nullptr)
    out.records.push_back({encode_key(GroupKey{group_id}), std::nullopt});
  deactivate(group_id, ErrorCode::rebalance_in_progress, out);
}

void ClassicProtocol::deactivate(const std::string& group_id, ErrorCode code, Output& out) {
  const auto it = groups_.find(group_id);
  if (it == groups_.end()) return;
  if (!it->second.members().empty()) out.only_records = false;
  for (const auto& [member_id, member] : it->second.members())
    answer(member.join, member.sync, code, member_id, out);
  // Clients with unused member ids will get UNKNOWN_MEMBER_ID (25) and join again.
  set_timer(it->second, kNoDeadline);
  groups_.erase(it);
}

ErrorCode ClassicProtocol::check_commit(const Committer& committer, Now now) {
  const auto& [group_id, member_id, group_instance_id, generation, transactional, api_version] = committer;
  const auto it = groups_.find(group_id);
  if (generation < 0 && (it == groups_.end() || it->second.state == GroupState::empty))
    return ErrorCode::none;
  if (generation < 0 && member_id.empty() && !group_instance_id) {
    return transactional ? ErrorCode::none : ErrorCode::unknown_member_id;
  }
  if (it == groups_.end()) return ErrorCode::unknown_member_id;
  ClassicGroup& group = it->second;
  if (const ErrorCode code = check_member(group, member_id, group_instance_id); code != ErrorCode::none)
    return code;
  // In a transaction -1 means that the producer does not send the generation (below v3).
  if ((!transactional || generation >= 0) && generation != group.generation)
    return ErrorCode::illegal_generation;
  if (!transactional && group.state == GroupState::completing_rebalance)
    return ErrorCode::rebalance_in_progress;
  if (group.state == GroupState::stable || group.state == GroupState::preparing_rebalance) {
    group.find(member_id)->touch(now);
  }
  return ErrorCode::none;
}

// ---- lookup

const ClassicGroup* ClassicProtocol::live(const std::string& group_id) const {
  const auto it = groups_.find(group_id);
  return it == groups_.end() ? nullptr : &it->second;
}

bool ClassicProtocol::contains(const std::string& group_id) const {
  return groups_.contains(group_id) || shard_.store.contains(group_id);
}

const std::string* ClassicProtocol::next_group(const std::optional<std::string>& group_id) const {
  const auto it = group_id ? groups_.upper_bound(*group_id) : groups_.begin();
  return it == groups_.end() ? nullptr : &it->first;
}

GroupSummary ClassicProtocol::summary(const std::string& group_id) const {
  const ClassicGroup* group = live(group_id);
  const GroupMetadata* record = shard_.store.record_of(group_id);
  const GroupState state = group == nullptr ? GroupState::empty : group->state;
  GroupSummary result;
  result.state = state_name(state);
  if (record != nullptr) result.protocol_type = record->protocol_type;
  if (group != nullptr && group->protocol_type) result.protocol_type = *group->protocol_type;
  result.empty = state == GroupState::empty;
  if (result.empty && record != nullptr && !result.protocol_type.empty())
    result.empty_since_ms = record->current_state_timestamp_ms;
  result.topics_known = result.empty || group->is_consumer_group();
  result.offsets_expire = result.empty || (state == GroupState::stable && result.topics_known);
  result.expires = group == nullptr && record != nullptr;
  return result;
}

bool ClassicProtocol::is_subscribed(const std::string& group_id, const std::string& topic) const {
  const ClassicGroup* group = live(group_id);
  return group != nullptr && group->is_subscribed(topic);
}

void ClassicProtocol::describe(const std::string& group_id, DescribedGroup& described) const {
  const ClassicGroup* group = live(group_id);
  const GroupMetadata* record = shard_.store.record_of(group_id);
  const GroupSummary about = summary(group_id);
  described.group_state = std::string(about.state);
  described.protocol_type = about.protocol_type;
  if (group == nullptr) return;
  const bool stable = group->state == GroupState::stable;
  if (stable) described.protocol_data = *group->protocol;
  for (const auto& [member_id, member] : group->members()) {
    auto& m = described.members.emplace_back();
    m.member_id = member_id;
    m.group_instance_id = member.group_instance_id;
    m.client_id = member.client_id;
    m.client_host = member.client_host;
    if (!stable) continue;
    const auto stored = record->members.find(member_id);
    ASSERT(stored != record->members.end());
    m.member_metadata = stored->second.subscription;
    m.member_assignment = stored->second.assignment;
  }
}

ClassicGroup* ClassicProtocol::find_group(const std::string& group_id) {
  const auto it = groups_.find(group_id);
  if (it != groups_.end()) return &it->second;
  return shard_.store.contains(group_id) ? &make_group(group_id) : nullptr;
}

ClassicGroup& ClassicProtocol::make_group(const std::string& group_id) {
  const auto [it, added] = groups_.emplace(group_id, ClassicGroup(group_id));
  ASSERT(added);
  ClassicGroup& group = it->second;
  if (const GroupMetadata* record = shard_.store.record_of(group_id)) {
    group.generation = record->generation;
    if (!record->protocol_type.empty()) group.protocol_type = record->protocol_type;
  }
  return group;
}

void ClassicProtocol::settle(const std::string& group_id) {
  const auto it = groups_.find(group_id);
  if (it == groups_.end() || !it->second.idle()) return;
  set_timer(it->second, kNoDeadline);
  groups_.erase(it);
}

ErrorCode ClassicProtocol::check_member(const ClassicGroup& group, const std::string& member_id,
                                        const std::optional<std::string>& group_instance_id) const {
  if (group_instance_id) {
    const std::string* holder = group.static_member(*group_instance_id);
    if (holder == nullptr) return ErrorCode::unknown_member_id;
    if (*holder != member_id) return ErrorCode::fenced_instance_id;
  }
  return group.find(member_id) == nullptr ? ErrorCode::unknown_member_id : ErrorCode::none;
}

GroupMetadata ClassicProtocol::metadata_of(const ClassicGroup& group, Now now) const {
  GroupMetadata metadata;
  metadata.protocol_type = group.protocol_type.value_or("");
  metadata.generation = group.generation;
  metadata.current_state_timestamp_ms = now.wall_ms;
  if (group.members().empty()) return metadata;
  ASSERT(group.protocol && group.leader);
  metadata.protocol = group.protocol;
  metadata.leader = group.leader;
  for (const auto& [member_id, member] : group.members()) {
    GroupMetadata::Member& m = metadata.members[member_id];
    m.group_instance_id = member.group_instance_id;
    m.client_id = member.client_id;
    m.client_host = member.client_host;
    m.rebalance_timeout_ms = member.rebalance_timeout_ms;
    m.session_timeout_ms = member.session_timeout_ms;
    if (const Bytes* subscription = member.metadata_for(*group.protocol)) m.subscription = *subscription;
  }
  return metadata;
}

// ---- parked requests

void ClassicProtocol::answer_join(ClassicGroup& group, Member& member, JoinGroupResponse response,
                                  Output& out) {
  const std::optional<Parked> parked = group.take_join(member);
  if (!parked) return;
  out.reply(parked->token, std::move(response));
}

void ClassicProtocol::answer_sync(Member& member, SyncGroupResponse response, Output& out) {
  if (!member.sync) return;
  out.reply(member.sync->token, std::move(response));
  member.sync.reset();
}

void ClassicProtocol::answer(const std::optional<Parked>& join, const std::optional<Parked>& sync,
                             ErrorCode code, const std::string& member_id, Output& out) {
  if (join) {
    JoinGroupResponse response;
    response.error_code = wire_number(code);
    response.member_id = member_id;
    out.reply(join->token, std::move(response));
  }
  if (sync) {
    SyncGroupResponse response;
    response.error_code = wire_number(code);
    out.reply(sync->token, std::move(response));
  }
}

// ---- timers

void ClassicProtocol::arm(ClassicGroup& group, int64_t mono_ms) {
  if (mono_ms < group.timer_ms) set_timer(group, mono_ms);
}

void ClassicProtocol::set_timer(ClassicGroup& group, int64_t mono_ms) {
  shard_.timers.move(kType, group.group_id(), group.timer_ms, mono_ms);
  group.timer_ms = mono_ms;
}

void ClassicProtocol::on_deadline(const std::string& group_id, Now now, Output& out) {
  const auto it = groups_.find(group_id);
  ASSERT(it != groups_.end());
  out.only_records = false;
  expire_group(it->second, now, out);
  set_timer(it->second, it->second.next_deadline_ms());
  settle(group_id);
}

void ClassicProtocol::expire_group(ClassicGroup& group, Now now, Output& out) {
  bool changed = false;
  for (auto it = group.pending().begin(); it != group.pending().end();) {
    if (it->second.deadline_ms > now.mono_ms) {
      ++it;
      continue;
    }
    it = group.pending().erase(it);
    changed = group.state == GroupState::preparing_rebalance || changed;
  }
  std::vector<std::string> silent;
  for (const auto& [id, member] : group.members()) {
    if (member.deadline_ms() <= now.mono_ms) silent.push_back(id);
  }
  for (const std::string& id : silent) {
    ++shard_.counters.members_expired;
    shard_.trace.info("group {}: member {} was removed after its session timeout", group.group_id(), id);
    expel(group, id, ErrorCode::unknown_member_id, out);
    changed = true;
  }
  if (changed) after_removal(group, now, out);
  if (group.state == GroupState::preparing_rebalance && group.join_phase_deadline_ms <= now.mono_ms) {
    on_join_phase_deadline(group, now, out);
  }
  if (group.sync_phase_deadline_ms <= now.mono_ms) on_sync_phase_deadline(group, now, out);
}

// ---- invariants

void ClassicProtocol::check() const {
  size_t timers = 0;
  for (const auto& [group_id, group] : groups_) {
    ASSERT(!group.idle());
    group.check();
    if (group.timer_ms != kNoDeadline) {
      ++timers;
      ASSERT(shard_.timers.all().contains({group.timer_ms, group_id, kType}));
    }
    if (group.state != GroupState::stable) continue;
    // A stable group matches its record.
    const GroupMetadata* record = shard_.store.record_of(group_id);
    ASSERT(record != nullptr && record->generation == group.generation && record->protocol == group.protocol);
    ASSERT(record->members.size() == group.size());
    for (const auto& [member_id, member] : group.members()) ASSERT(record->members.contains(member_id));
  }
  for (const GroupTimers::Timer& timer : shard_.timers.all()) timers -= timer.type == kType ? 1u : 0u;
  ASSERT(timers == 0);
}

}  // namespace millrace::group
