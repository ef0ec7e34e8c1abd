// Looks up timestamps, leader epochs and producers in the log of one partition, for ListOffsets,
// OffsetForLeaderEpoch and DescribeProducers. Thread-safe. It has no state; Partition::lookup() creates it.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "log/log.h"
#include "partition/offsets.h"

namespace millrace::partition {

class LocalReplica;
class LogRest;
class PartitionLog;

struct TimestampAnswer {
  Offset offset{-1};
  int64_t timestamp_ms = -1;
  LeaderEpoch epoch = kNoLeaderEpoch;
};

struct ActiveProducer {
  ProducerId id;
  ProducerEpoch epoch;
  int32_t last_sequence = -1;
  int64_t last_timestamp_ms = -1;
  int32_t coordinator_epoch = -1;
  Offset txn_first_offset = kNoOffset;  // of the open transaction
  Offset last_offset = kNoOffset;
};

/// The records of a partition that are not in the object store yet.
struct Backlog {
  Offset from{0};
  uint64_t estimated_bytes = 0;
  uint64_t committed_bytes_min = 0;  ///< counts only whole segments below the high watermark
  bool has_closed_segment = false;
  uint64_t local_bytes = 0;          ///< of the whole local log
  log::CompactionHorizon horizon{};  ///< of an open log
  uint64_t removals = 0;             ///< see PartitionLog::cuts()
};

class LogLookup {
 public:
  LogLookup(LocalReplica& local, PartitionLog& log, LogRest& rest) : local_(local), log_(log), rest_(rest) {}

  /// The first record with a timestamp of at least `timestamp_ms`, among the records visible with
  /// `isolation`. Blocks, but does not hold the partition's lock meanwhile.
  Result<TimestampAnswer> offset_for_timestamp(int64_t timestamp_ms, Isolation isolation, EpochCheck check);
  /// The first committed record with the greatest timestamp; offset -1 if that record is not visible with
  /// `isolation`. Blocks.
  Result<TimestampAnswer> offset_of_max_timestamp(Isolation isolation, EpochCheck check);
  /// The leader epoch that `offset` belongs to, for ListOffsets v4+ responses.
  LeaderEpoch epoch_of(Offset offset) const;
  /// The answer to OffsetForLeaderEpoch. Returns nullopt if the log is not open and its files are needed:
  /// call Partition::open() and try again.
  Result<std::optional<log::EpochEnd>> end_offset_for_epoch(LeaderEpoch epoch, EpochCheck check) const;
  /// The idempotent and transactional producers in the leader's producer state, ordered by id. May open the
  /// log.
  Result<std::vector<ActiveProducer>> producers();
  /// A snapshot of the producers whose batches are only in the object store, for a replica that begins at the local start.
  /// Empty if there are none.
  Bytes tiered_producers() const;
  Backlog upload_backlog(Offset uploaded_end) const;

 private:
  using Search =
      std::function<Result<std::optional<log::TimestampOffset>>(log::Log& copy, const Offsets& offsets)>;
  Result<TimestampAnswer> search(EpochCheck check, const Search& find);

  LocalReplica& local_;
  PartitionLog& log_;
  LogRest& rest_;
};

}  // namespace millrace::partition
