// The state that consumer, share and streams groups have in common. In these protocols the coordinator
// calculates the assignment, and members send only heartbeats. There are three kinds of epochs:
//
//   group epoch        increases when members, subscriptions or the subscribed topics change
//   assignment epoch   the group epoch for which the target assignment was calculated
//   member epoch       the assignment epoch that a member has reached
#pragma once

#include <algorithm>
#include <string>

#include "base/result.h"
#include "base/time.h"
#include "meta/group_config.h"
#include "meta/image.h"

namespace millrace::group {

// Special member epochs in a heartbeat.
inline constexpr int32_t kJoinEpoch = 0;
inline constexpr int32_t kLeaveEpoch = -1;
inline constexpr int32_t kStaticLeaveEpoch = -2;  // a static member stops, and keeps its assignment

struct HeartbeatMember {
  int32_t epoch = 0;
  int32_t previous_epoch = -1;

  // In memory only. The member is removed at the earlier of these monotonic times.
  int64_t session_deadline_ms = kNoDeadline;
  int64_t rebalance_deadline_ms = kNoDeadline;  // set while the group waits for an action of the member

  int64_t deadline_ms() const { return std::min(session_deadline_ms, rebalance_deadline_ms); }
  /// Checks the epoch of a heartbeat. The previous epoch is accepted, because a response may be lost, but only
  /// if the member reports nothing beyond its assignment. Error: fenced_member_epoch.
  Status check_epoch(int32_t sent_epoch, bool within_assignment) const;
};

struct HeartbeatGroup {
  std::string id;
  int32_t epoch = 1;
  int64_t metadata_hash = 0;  // of the subscribed topics in this epoch: see topic_hash()
  int64_t changed_ms = -1;    // wall clock; timestamp of the group's last record
  int32_t assignment_epoch = 1;
  int64_t assignment_timestamp_ms = 0;  // wall clock; 0: no assignment was calculated yet

  // In memory only.
  meta::MembershipConfig config;
  uint64_t config_version = 0;  // the ShardContext::cluster_version from which `config` was read
  uint64_t hash_version = 0;    // the last cluster_version that was found to match `metadata_hash`
  int64_t timer_ms = kNoDeadline;

  /// Whether the assignment interval permits a new target assignment.
  bool may_assign(Now now) const;
  /// When a member must send its next heartbeat: after 1 s in groups of up to 100 members. Larger groups get
  /// 10 ms for each member, up to the configured interval. A member that is `waiting` for its assignment gets a
  /// quarter of that time. An interval that is set for this group is used unchanged.
  int32_t heartbeat_interval_ms(size_t member_count, bool waiting) const;
};

/// A hash of what assignments depend on: the topic's id, its number of partitions and the racks of their
/// replicas. 0 if the topic does not exist. The hash of a set of topics is the XOR of their hashes.
int64_t topic_hash(const meta::Image& image, std::string_view topic_name);

}  // namespace millrace::group
