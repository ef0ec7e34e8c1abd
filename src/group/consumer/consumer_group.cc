#include "group/consumer/consumer_group.h"

#include <algorithm>

namespace millrace::group {
namespace {

template <class Key>
void add_count(std::map<Key, int32_t>& counts, const Key& key, int32_t delta) {
  const auto it = counts.try_emplace(key, 0).first;
  it->second += delta;
  ASSERT(it->second >= 0);
  if (it->second == 0) counts.erase(it);
}

bool may_own_any(const std::optional<PartitionSet>& owned, const PartitionSet& partitions) {
  return std::ranges::any_of(
      partitions, [&](const TopicIdPartition& each) { return !owned || has_partition(*owned, each); });
}

}  // namespace

std::optional<int32_t> CurrentAssignment::held_since(const TopicIdPartition& partition) const {
  const auto it = std::lower_bound(held.begin(), held.end(), std::pair(partition, INT32_MIN));
  if (it == held.end() || it->first != partition) return std::nullopt;
  return it->second;
}

void CurrentAssignment::update_held(int32_t epoch) {
  decltype(held) next;
  for (const PartitionSet* set : {&assigned, &revoking}) {
    for (const TopicIdPartition& partition : *set)
      next.emplace_back(partition, held_since(partition).value_or(epoch));
  }
  std::sort(next.begin(), next.end());
  held = std::move(next);
}

ConsumerMember::ConsumerMember() {
  // In the schema these fields are not null by default.
  metadata.instance_id.reset();
  metadata.rack_id.reset();
  metadata.server_assignor.reset();
  metadata.classic_member_metadata.reset();
}

void SubscriptionCounts::add(const ConsumerMember& member, int32_t delta) {
  const ConsumerMetadata& metadata = member.metadata;
  for (const std::string& topic : metadata.subscribed_topic_names) add_count(topics, topic, delta);
  if (!member.regex().empty()) add_count(regexes, member.regex(), delta);
  if (metadata.server_assignor) add_count(assignors, *metadata.server_assignor, delta);
  if (!member.is_classic()) return;
  classic_members += delta;
  for (const auto& protocol : metadata.classic_member_metadata->supported_protocols)
    add_count(classic_protocols, protocol.name, delta);
}

bool SubscriptionCounts::all_classic_members_support(const std::string& protocol) const {
  const auto it = classic_protocols.find(protocol);
  return (it == classic_protocols.end() ? 0 : it->second) == classic_members;
}

ConsumerMember& ConsumerGroup::put(const std::string& member_id, ConsumerMember member) {
  counts_.add(member, 1);
  if (member.metadata.instance_id) instances_.emplace(*member.metadata.instance_id, member_id);
  for (const auto& [partition, since] : member.current.held) add_count(holders_, partition, 1);
  const auto [it, added] = members.emplace(member_id, std::move(member));
  ASSERT(added);
  return it->second;
}

ConsumerMember ConsumerGroup::take(const std::string& member_id) {
  auto node = members.extract(member_id);
  if (node.empty()) return {};
  ConsumerMember& member = node.mapped();
  counts_.add(member, -1);
  if (member.metadata.instance_id) instances_.erase({*member.metadata.instance_id, member_id});
  for (const auto& [partition, since] : member.current.held) add_count(holders_, partition, -1);
  return std::move(member);
}

const std::string* ConsumerGroup::static_member(const std::optional<std::string>& instance_id) const {
  if (!instance_id) return nullptr;
  const auto it = instances_.lower_bound({*instance_id, ""});
  return it == instances_.end() || it->first != *instance_id ? nullptr : &it->second;
}

Result<ConsumerMember*> ConsumerGroup::identify(const std::string& member_id,
                                                const std::optional<std::string>& instance_id) {
  const std::string* holder = static_member(instance_id);
  if (holder != nullptr && *holder != member_id)
    return Error(ErrorCode::fenced_instance_id, "Another member has taken over this instance id.");
  const auto it = members.find(member_id);
  if (it == members.end() || (instance_id && holder == nullptr))
    return Error(ErrorCode::unknown_member_id, "The group has no such member.");
  return &it->second;
}

void ConsumerGroup::reconcile(ConsumerMember& member, int32_t target_epoch,
                              const std::optional<PartitionSet>& owned) const {
  CurrentAssignment& current = member.current;
  if (member.has_reached(target_epoch) || may_own_any(owned, current.revoking)) return;
  PartitionSet kept;
  current.revoking.clear();
  for (const TopicIdPartition& partition : current.assigned)
    (has_partition(member.target, partition) ? kept : current.revoking).push_back(partition);
  if (may_own_any(owned, current.revoking)) {
    current.assigned = std::move(kept);
    current.state = Reconciliation::unrevoked;
  } else {
    current.revoking.clear();
    current.assigned = member.target;
    const size_t missing = std::erase_if(current.assigned, [&](const TopicIdPartition& partition) {
      return !has_partition(kept, partition) && is_held_by_others(member, partition);
    });
    current.state = missing == 0 ? Reconciliation::stable : Reconciliation::unreleased;
    member.epoch = target_epoch;
  }
  current.update_held(member.epoch);
}

bool ConsumerGroup::is_blocked(const ConsumerMember& member) const {
  return std::ranges::any_of(
      member.target, [&](const TopicIdPartition& partition) { return is_held_by_others(member, partition); });
}

bool ConsumerGroup::is_held_by_others(const ConsumerMember& member, const TopicIdPartition& partition) const {
  const auto it = holders_.find(partition);
  return it != holders_.end() && it->second > (member.current.held_since(partition) ? 1 : 0);
}

}  // namespace millrace::group
