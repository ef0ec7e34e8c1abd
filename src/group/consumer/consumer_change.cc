#include "group/consumer/consumer_change.h"

#include "group/consumer/assignors.h"
#include "group/consumer/regex.h"

namespace millrace::group {
namespace {

bool same_for_assignors(const ConsumerMember& a, const ConsumerMember& b) {
  return a.metadata.subscribed_topic_names == b.metadata.subscribed_topic_names && a.regex() == b.regex() &&
         a.metadata.rack_id == b.metadata.rack_id && a.metadata.server_assignor == b.metadata.server_assignor;
}

}  // namespace

std::vector<std::string> enabled_assignors(const Cluster& cluster) {
  std::vector<std::string> names =
      meta::parse_config_list(cluster.config().broker_value("group.consumer.assignors").value_or(""));
  if (names.empty()) names.emplace_back(kUniformAssignor);
  return names;
}

std::string chosen_assignor(const Cluster& cluster, const SubscriptionCounts& counts) {
  const auto votes = [&](const std::string& name) {
    return counts.assignors.contains(name) ? counts.assignors.at(name) : 0;
  };
  const std::vector<std::string> names = enabled_assignors(cluster);
  return *std::max_element(names.begin(), names.end(),
                           [&](const auto& a, const auto& b) { return votes(a) < votes(b); });
}

void ConsumerChange::update_member(const std::string& member_id, const std::string& old_id,
                                   ConsumerMember& member, int32_t sent_epoch,
                                   const std::optional<PartitionSet>& owned,
                                   const TopicFilter& may_describe) {
  const auto found = group_.members.find(old_id);
  const ConsumerMember* old = found == group_.members.end() ? nullptr : &found->second;
  const bool replaces = member_id != old_id;
  const bool new_id = old == nullptr || replaces;
  if (replaces) records_.remove_member(old_id);
  if (new_id || member.metadata != old->metadata) {
    records_.metadata(member_id, member);
    counts_ = group_.counts();
    if (old != nullptr) counts_->add(*old, -1);
    counts_->add(member, 1);
  }
  if (replaces) records_.target(member_id, member.target);

  const bool other_matches = resolve(member.regex(), may_describe);
  update_epoch(other_matches || old == nullptr || !same_for_assignors(member, *old));
  // A classic member gets no assignment between two joins, so it cannot wait for the assignment interval.
  if (epoch_ > assignment_epoch_ &&
      (group_.may_assign(now_) || group_.members.empty() || member.is_classic()))
    update_target(member_id, old_id, member);

  if (sent_epoch == kJoinEpoch || !must_delay_revocation(member))
    group_.reconcile(member, assignment_epoch_, owned);
  if (!new_id && member.epoch == old->epoch && member.current == old->current) return;
  // If the response is lost, the member sends this epoch again.
  member.previous_epoch = sent_epoch;
  records_.current(member_id, member);
}

// A client that is still starting to read new partitions reports its previous assignment. That report would look
// like the confirmation of a revocation, so nothing is revoked until the new partitions are reported. The wait is
// limited, because a client never reports a topic for which it gets no metadata.
bool ConsumerChange::must_delay_revocation(const ConsumerMember& member) const {
  constexpr int64_t kDelayMsMax = 10'000;
  if (member.is_classic() || !member.current.revoking.empty() || !member.unreported_since_ms ||
      now_.mono_ms >= *member.unreported_since_ms + kDelayMsMax) {
    return false;
  }
  const PartitionSet& assigned = member.current.assigned;
  return std::ranges::any_of(assigned, [&](const TopicIdPartition& each) {
    return !has_partition(member.target, each) && shard_.cluster.image->topic(each.topic_id) != nullptr;
  });
}

void ConsumerChange::remove_members(const std::vector<std::string>& member_ids) {
  counts_ = group_.counts();
  for (const std::string& member_id : member_ids) counts_->add(group_.members.at(member_id), -1);
  // The epoch comes first. If the records need several batches and the last one is lost, the partitions of the
  // removed members are still assigned again.
  update_epoch(true);
  for (const std::string& member_id : member_ids) records_.remove_member(member_id);
}

std::span<const std::string> ConsumerChange::topics_of(const std::string& pattern) const {
  if (pattern == resolved_pattern_) return resolved_topics_;
  const auto it = group_.regexes.find(pattern);
  if (it == group_.regexes.end()) return {};
  return it->second.topics;
}

// A heartbeat resolves only its sender's expression, which limits the work of one request.
bool ConsumerChange::resolve(const std::string& pattern, const TopicFilter& may_describe) {
  const auto stored = group_.regexes.find(pattern);
  const bool known = stored != group_.regexes.end();
  if (pattern.empty() || (known && stored->second.checked_version == shard_.topic_names_version))
    return false;
  const meta::Image& image = *shard_.cluster.image;
  // Members with different permissions would otherwise replace each other's result with every heartbeat.
  if (may_describe && known && stored->second.image_index == image.applied_index()) {
    stored->second.checked_version = shard_.topic_names_version;
    return false;
  }
  resolved_pattern_ = pattern;
  if (const Result<Regex> regex = Regex::compile(pattern); regex.ok()) {
    image.topics().for_each([&](const std::string& name, const meta::TopicRef&) {
      if (regex->matches(name) && (!may_describe || may_describe(image, name)))
        resolved_topics_.push_back(name);
    });
  }
  std::sort(resolved_topics_.begin(), resolved_topics_.end());
  if (known && stored->second.topics == resolved_topics_) {
    stored->second.checked_version = shard_.topic_names_version;
    return false;
  }
  records_.regex(pattern, resolved_topics_, image.applied_index(), now_);
  return true;
}

void ConsumerChange::update_epoch(bool subscriptions_changed) {
  if (!subscriptions_changed && group_.hash_version == shard_.cluster_version) return;
  std::set<std::string_view> topics;
  for (const auto& [topic, count] : counts().topics) topics.insert(topic);
  for (const auto& [pattern, count] : counts().regexes) {
    for (const std::string& topic : topics_of(pattern)) topics.insert(topic);
  }
  int64_t hash = 0;
  for (const std::string_view topic : topics) hash ^= shard_.cached_topic_hash(topic);
  if (!subscriptions_changed && hash == group_.metadata_hash) {
    group_.hash_version = shard_.cluster_version;
    return;
  }
  for (const auto& [pattern, resolved] : group_.regexes) {
    if (!counts().regexes.contains(pattern)) records_.remove_regex(pattern);
  }
  records_.group_epoch(++epoch_, hash);
  ++shard_.counters.rebalances_started;
}

void ConsumerChange::update_target(const std::string& member_id, const std::string& old_id,
                                   ConsumerMember& member) {
  // Static members are ordered by instance id, so that they keep their ranges when their member ids change.
  std::multimap<std::string_view, std::pair<const std::string*, const ConsumerMember*>> ordered;
  const auto add = [&](const std::string& id, const ConsumerMember& each) {
    ordered.emplace(each.metadata.instance_id ? *each.metadata.instance_id : id, std::pair(&id, &each));
  };
  for (const auto& [id, each] : group_.members) {
    if (id != old_id) add(id, each);
  }
  add(member_id, member);

  std::vector<Subscriber> subscribers;
  for (const auto& [order, entry] : ordered) {
    const ConsumerMember& each = *entry.second;
    Subscriber& subscriber = subscribers.emplace_back();
    for (const std::string& topic : each.metadata.subscribed_topic_names) subscriber.topics.push_back(topic);
    for (const std::string& topic : topics_of(each.regex())) subscriber.topics.push_back(topic);
    if (each.metadata.rack_id) subscriber.rack = *each.metadata.rack_id;
    subscriber.previous = each.target;
  }
  const auto assign =
      chosen_assignor(shard_.cluster, counts()) == kRangeAssignor ? assign_range : assign_uniform;
  std::vector<PartitionSet> targets = assign(*shard_.cluster.image, subscribers);

  auto target = targets.begin();
  for (const auto& [order, entry] : ordered) {
    if (*target != entry.second->target) records_.target(*entry.first, *target);
    if (entry.second == &member) member.target = std::move(*target);
    ++target;
  }
  assignment_epoch_ = epoch_;
  records_.assignment_epoch(assignment_epoch_, now_.wall_ms);
  ++shard_.counters.rebalances_completed;
}

}  // namespace millrace::group
