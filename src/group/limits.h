// All limits of the group coordinator, with their defaults. `server` sets them from the configuration; keys
// are named as in Kafka if Kafka has them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "base/time.h"

namespace millrace::group {

struct GroupLimits {
  /// group.min.session.timeout.ms, group.max.session.timeout.ms: a join with a session timeout outside this
  /// range gets INVALID_SESSION_TIMEOUT (26).
  int32_t session_timeout_ms_min = 6'000;
  int32_t session_timeout_ms_max = 1'800'000;
  /// A longer rebalance timeout is reduced to this value, so that no request waits for ever.
  int32_t rebalance_timeout_ms_max = 86'400'000;
  /// group.initial.rebalance.delay.ms: how long the first rebalance of an empty group waits for more members.
  int32_t initial_rebalance_delay_ms = 3'000;
  /// A first join waits at most this long for its rebalance. In Kafka this is fixed at five minutes.
  int32_t new_member_join_timeout_ms = 300'000;
  /// group.max.size: the maximum members of one group. Further joins get GROUP_MAX_SIZE_REACHED (81).
  int32_t group_size_max = 10'000;
  /// Limits the pending member ids of a group: ids given to clients that have not joined yet. A request for a
  /// further id gets GROUP_MAX_SIZE_REACHED (81).
  int32_t pending_members_max = 10'000;
  /// group.coordinator.max.bytes: the runner limits the records of one `__consumer_offsets` partition to this
  /// size. The shard limits the members of classic groups, which are not stored while they join, to the same size.
  /// A join beyond the user's share (base/user_budget.h) gets POLICY_VIOLATION (44).
  size_t bytes_max = 64u << 20;
  /// A JoinGroup with more protocols than this gets INVALID_REQUEST (42).
  size_t protocols_per_member_max = 64;
  /// A JoinGroup with more metadata bytes than this, over all its protocols, gets INVALID_REQUEST (42).
  size_t member_metadata_bytes_max = 1u << 20;
  /// The maximum size of a GroupMetadata record (all subscriptions and assignments). If the record is larger,
  /// SyncGroup fails with UNKNOWN_SERVER_ERROR (-1).
  size_t group_record_bytes_max = 1'000'000;
  /// If the records of one commit total more bytes than this, all its partitions get
  /// INVALID_COMMIT_OFFSET_SIZE (28).
  size_t commit_bytes_max = 10'000'000;
  /// offset.metadata.max.bytes: a partition with longer metadata gets OFFSET_METADATA_TOO_LARGE (12).
  size_t offset_metadata_bytes_max = 4'096;
  /// If a commit has more partitions than this, all of them get INVALID_COMMIT_OFFSET_SIZE (28).
  size_t offsets_per_commit_max = 50'000;
  /// The maximum partitions with committed offsets in one group. A commit for a further partition gets
  /// INVALID_COMMIT_OFFSET_SIZE (28).
  size_t offsets_per_group_max = 500'000;
  /// offsets.retention.minutes: the age at which unused offsets are deleted.
  int64_t offsets_retention_ms = 7LL * 24 * 3600 * 1000;
  /// offsets.retention.check.interval.ms.
  int64_t offsets_retention_check_interval_ms = 600'000;
  /// Whether offsets and groups may expire at this time. Null: always.
  std::function<bool(Now)> may_expire{};
  /// The maximum tombstones that one GroupShard::tick() writes for old offsets. Later calls write the rest.
  size_t records_per_tick_max = 2'000;
};

/// The longest id or name that fits the int16 lengths of Kafka's records, with room for "-<uuid>".
inline constexpr size_t kIdBytesMax = 32'767 - 64;

}  // namespace millrace::group
