// The state of a consumer group (KIP-848), and the reconciliation, which moves a member from its current
// assignment to its target. A member first gives up the partitions that are not in its target. Then it gets the
// assignment epoch, and each new partition as soon as no other member holds it. So a partition never has two
// owners.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "group/heartbeat_group.h"
#include "group/topic_partitions.h"
#include "wire/records/consumer_group.h"

namespace millrace::group {

/// A member's client and subscription.
using ConsumerMetadata = wire::ConsumerGroupMemberMetadataValue;

/// The numbers are stored.
enum class Reconciliation : int8_t {
  stable = 0,
  unrevoked = 1,   // the member must confirm that it has given up partitions
  unreleased = 2,  // other members still hold partitions of its target
};

struct CurrentAssignment {
  Reconciliation state = Reconciliation::stable;
  PartitionSet assigned;
  PartitionSet revoking;
  /// The partitions of both sets, sorted, each with the member epoch in which it was assigned.
  std::vector<std::pair<TopicIdPartition, int32_t>> held;

  /// nullopt if the partition is not held.
  std::optional<int32_t> held_since(const TopicIdPartition& partition) const;
  /// Makes `held` match the two sets. New partitions get `epoch`.
  void update_held(int32_t epoch);
  bool operator==(const CurrentAssignment&) const = default;
};

struct ConsumerMember : HeartbeatMember {
  ConsumerMember();

  ConsumerMetadata metadata;
  PartitionSet target;
  CurrentAssignment current;

  // In memory only.
  std::optional<int64_t> unreported_since_ms;  // monotonic; set until a heartbeat lists `current.assigned`
  bool must_rejoin = false;                    // a classic member got REBALANCE_IN_PROGRESS

  /// Whether the member speaks the classic protocol.
  bool is_classic() const { return metadata.classic_member_metadata.has_value(); }
  /// Empty: none.
  std::string regex() const { return metadata.subscribed_topic_regex.value_or(""); }
  bool has_reached(int32_t target_epoch) const {
    return epoch == target_epoch && current.state == Reconciliation::stable;
  }
};

/// For each name, how many members use it. No count is 0.
struct SubscriptionCounts {
  using Counts = std::map<std::string, int32_t>;
  Counts topics;
  Counts regexes;
  Counts assignors;
  Counts classic_protocols;
  int32_t classic_members = 0;

  /// `delta`: 1 or -1.
  void add(const ConsumerMember& member, int32_t delta);
  bool all_classic_members_support(const std::string& protocol) const;
};

struct ResolvedRegex {
  std::vector<std::string> topics;  // sorted
  LogIndex image_index{-1};         // of the metadata in which the topics were found
  uint64_t checked_version = 0;     // in memory only: the last ShardContext::topic_names_version that matched
};

class ConsumerGroup : public HeartbeatGroup {
 public:
  /// A member's `metadata` and `current` change only through put() and take().
  std::map<std::string, ConsumerMember> members;
  std::map<std::string, ResolvedRegex> regexes;

  /// The id must be unused.
  ConsumerMember& put(const std::string& member_id, ConsumerMember member);
  /// Removes the member and returns it. Returns a new member if the id is unknown.
  ConsumerMember take(const std::string& member_id);

  const SubscriptionCounts& counts() const { return counts_; }
  /// The id of the member with this instance id; nullptr if there is none.
  const std::string* static_member(const std::optional<std::string>& instance_id) const;
  /// Errors: unknown_member_id, fenced_instance_id.
  Result<ConsumerMember*> identify(const std::string& member_id,
                                   const std::optional<std::string>& instance_id);

  /// Takes the next step towards `member.target`, which belongs to `target_epoch`. `member` is new, or a copy of
  /// a member. `owned`: the partitions that it reports; nullopt: as in its last report.
  void reconcile(ConsumerMember& member, int32_t target_epoch,
                 const std::optional<PartitionSet>& owned) const;
  /// Whether other members hold partitions of this member's target.
  bool is_blocked(const ConsumerMember& member) const;

 private:
  bool is_held_by_others(const ConsumerMember& member, const TopicIdPartition& partition) const;

  // These indexes permit duplicates, which occur while a compacted log is loaded.
  SubscriptionCounts counts_;
  std::set<std::pair<std::string, std::string>> instances_;  // instance id, member id
  std::map<TopicIdPartition, int32_t> holders_;              // how many members hold the partition
};

}  // namespace millrace::group
