// Calculates what one request changes in a consumer group (KIP-848), and adds the records for it: the member's
// subscription, the group epoch, the target assignment and the member's current assignment. Each step builds on
// the results of those before it, which are not applied yet. Of the group itself only caches are changed.
#pragma once

#include "group/consumer/consumer_records.h"
#include "group/output.h"
#include "group/shard_context.h"

namespace millrace::group {

/// The assignors of group.consumer.assignors; at least one.
std::vector<std::string> enabled_assignors(const Cluster& cluster);
/// The enabled assignor that most members ask for. Without any such member: the first.
std::string chosen_assignor(const Cluster& cluster, const SubscriptionCounts& counts);

/// Use an object for one call of update_member(), remove_members() or follow_topics().
class ConsumerChange {
 public:
  ConsumerChange(ShardContext& shard, ConsumerGroup& group, Now now, Output& out)
      : shard_(shard),
        group_(group),
        now_(now),
        records_(group, out),
        epoch_(group.epoch),
        assignment_epoch_(group.assignment_epoch) {}

  /// For a join or a heartbeat. `member` is new or a copy of the member `old_id`, and has the request's
  /// metadata. It gets its next epoch and assignment. The two ids differ if a static member is replaced.
  /// `sent_epoch` and `owned` are what the member reports.
  void update_member(const std::string& member_id, const std::string& old_id, ConsumerMember& member,
                     int32_t sent_epoch, const std::optional<PartitionSet>& owned,
                     const TopicFilter& may_describe = {});
  /// The next heartbeat of another member calculates the new target.
  void remove_members(const std::vector<std::string>& member_ids);
  /// Increases the group epoch if the subscribed topics have changed.
  void follow_topics() { update_epoch(false); }

  /// The group epoch after the change.
  int32_t epoch() const { return epoch_; }

 private:
  const SubscriptionCounts& counts() const { return counts_ ? *counts_ : group_.counts(); }
  std::span<const std::string> topics_of(const std::string& pattern) const;
  /// Returns whether other topics match now.
  bool resolve(const std::string& pattern, const TopicFilter& may_describe);
  bool must_delay_revocation(const ConsumerMember& member) const;
  void update_epoch(bool subscriptions_changed);
  void update_target(const std::string& member_id, const std::string& old_id, ConsumerMember& member);

  ShardContext& shard_;
  ConsumerGroup& group_;
  const Now now_;
  ConsumerRecords records_;

  // The group after the records so far.
  int32_t epoch_;
  int32_t assignment_epoch_;
  std::optional<SubscriptionCounts> counts_;  // nullopt: unchanged
  std::string resolved_pattern_;
  std::vector<std::string> resolved_topics_;
};

}  // namespace millrace::group
