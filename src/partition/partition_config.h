// A topic's configuration in the form that its partitions use. It is computed once per configuration change,
// and the topic's partitions share it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "log/log_config.h"
#include "meta/mirror_state.h"
#include "meta/tier_state.h"
#include "record/validate.h"

namespace millrace::partition {

/// The partitions of a topic whose replicas on this broker are throttled (KIP-73).
struct ThrottledPartitions {
  bool all = false;
  std::vector<int32_t> numbers;  // ascending

  bool contains(int32_t partition) const {
    return all || std::binary_search(numbers.begin(), numbers.end(), partition);
  }
};

/// The settings of a topic with remote.storage.enable. Its log::LogConfig has the local retention.
struct TieringConfig {
  bool uploads = true;
  int64_t retention_ms = -1;  // of both tiers together, like the next
  int64_t retention_bytes = -1;
};

struct PartitionConfig {
  log::LogConfig log;
  record::ValidationRules validation;
  /// durability=fsync: acks=all and consumers wait for fdatasync. False: durability=replicated, as in Kafka,
  /// where they wait for the replicas only.
  bool fsync = true;
  /// flush.messages: if this many records are unsynced after an append, its response waits until they are
  /// synced.
  int64_t flush_messages = INT64_MAX;
  /// flush.ms: records are synced within this time. INT64_MAX: no limit; the periodic checkpoint syncs the
  /// records.
  int64_t flush_ms = INT64_MAX;
  size_t min_insync_replicas = 1;
  ThrottledPartitions throttled_as_leader;    // leader.replication.throttled.replicas
  ThrottledPartitions throttled_as_follower;  // follower.replication.throttled.replicas
  std::optional<TieringConfig> tiering;
  meta::TierRef tier;  // of one partition with `tiering`; null until its leader has reached the object store
  std::optional<meta::MirrorPhase> mirror;  // if set, only MirrorAppender writes to the log
  bool ends_own_transactions = false;  // except for the markers of transactions from before `mirror reverse`

  /// The local log must keep the records from this offset on, because they are not uploaded yet.
  Offset deletable_end() const {
    if (!tiering || (!tiering->uploads && (!tier || tier->empty()))) return Offset(INT64_MAX);
    return tier ? tier->covered_end() : Offset(0);
  }
  /// The log start offset that clients see.
  Offset log_start(Offset local_start) const {
    if (!tier) return local_start;
    return tier->empty() ? std::max(tier->start, local_start) : tier->start;
  }
};

}  // namespace millrace::partition
