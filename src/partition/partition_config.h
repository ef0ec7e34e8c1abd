// A topic's configuration in the form that its partitions use. It is computed once per configuration change,
// and the topic's partitions share it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "log/log_config.h"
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
};

}  // namespace millrace::partition
