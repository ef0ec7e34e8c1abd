// Reads and searches for requests that reach below a leader's local log start. Partition::fetch() answers those with
// offset_moved_to_tiered_storage. Every failure of the object store becomes kafka_storage_error, after which clients retry.
#pragma once

#include "broker/request/broker_config.h"
#include "broker/request/view.h"
#include "tier/block.h"
#include "tier/range_cache.h"

namespace millrace::broker {

struct ColdRead {
  PartitionRef partition;
  Offset from;
  size_t bytes_max = 0;
  bool at_least_one = true;
  partition::Isolation isolation{};
  partition::EpochCheck check{};

  /// Blocks.
  Result<partition::Fetched> from_disk(partition::Offsets& offsets) const {
    return partition->fetch_cold(from, bytes_max, at_least_one, isolation, check, offsets);
  }
};

/// Like ColdRead::from_disk(), from the cache of the object store. Never blocks. Errors also: tier::kPending.
Result<tier::Batches> read_remote(const BrokerEnvironment& env, const ColdRead& read,
                                  const tier::WaiterRef& waiter, partition::Offsets& offsets);

/// Reads from the disk or from the object store. Call it on `loop`, where `done` runs later. While the object store is
/// slow or fails, the error is request_timed_out.
void read_either_tier(const BrokerEnvironment& env, io::Loop& loop, const ColdRead& read,
                      std::function<void(Result<partition::Fetched>, const partition::Offsets&)> done);

/// A search by time in both tiers: first search_remote(), then finish().
struct TimeSearch {
  PartitionRef partition;
  std::optional<int64_t> timestamp{};  ///< nullopt: the record with the greatest timestamp
  partition::Isolation isolation{};
  partition::EpochCheck check{};

  /// Call it on `loop`. `done` must keep this object alive, and may run before this function returns.
  void search_remote(const BrokerEnvironment& env, io::Loop& loop, int64_t timeout_ms,
                     std::function<void()> done);
  /// Blocks. The result is as that of LogLookup::offset_for_timestamp().
  Result<partition::TimestampAnswer> finish() const;

  // The results of search_remote().
  Status status{};
  partition::Offsets searched{};
  int64_t remote_timestamp = -1;
  std::vector<Bytes> candidates{};
};

}  // namespace millrace::broker
