// Reads from one log: finds the bytes and the aborted transactions for a fetch, and the record for a
// timestamp. A part of Log: the rules for locks in log.h apply.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "io/disk.h"
#include "log/log_config.h"
#include "log/segment/segment.h"

namespace millrace::log {

class LogCompactor;
class LogDamage;
class LogDirectory;
class ProducerHistory;
class SegmentList;

struct ReadResult {
  std::vector<io::FileRegion> regions;  // whole batches, ascending
  Offset base_offset = kNoOffset;       // of the first batch (may be less than the requested offset)
  Offset next_offset = kNoOffset;       // offset after the last batch, or after a gap that follows it
  size_t bytes = 0;
  bool would_block = false;  // too little is cached for ReadMode::cached_only: read again with may_block

  bool empty() const { return bytes == 0; }
};

/// Reads the bytes of a result (tests, tools, state machines; `net` sends regions instead). No lock needed.
Result<Bytes> read_bytes(const ReadResult& result);

struct TimestampOffset {
  Offset offset = kNoOffset;
  int64_t timestamp = -1;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
};

/// The first record of a verified batch at or after `from` whose timestamp is at least, or `exactly`, `timestamp`. The batch's
/// greatest timestamp must be at least that. Decompresses the batch.
Result<std::optional<TimestampOffset>> find_in_batch(ByteView batch, int64_t timestamp, bool exactly,
                                                     Offset from);

class LogReader {
 public:
  LogReader(const LogDirectory& files, const LogConfig& config, SegmentList& segments,
            ProducerHistory& producers, const LogCompactor& compactor, LogDamage& damage)
      : files_(files),
        config_(config),
        segments_(segments),
        producers_(producers),
        compactor_(compactor),
        damage_(damage) {}

  /// Returns whole batches of one segment, beginning with the batch that holds `from`. The result ends before
  /// the batch that holds `upper_bound`. `at_least_one`: returns the first batch even if it is larger than
  /// `max_bytes`. Errors: offset_out_of_range, corrupt, io_error.
  Result<ReadResult> read(Offset from, size_t max_bytes, Offset upper_bound, bool at_least_one,
                          ReadMode mode = ReadMode::may_block);
  /// read() for a consumer: skips leading batches that compaction has left without records, if a batch with
  /// records follows below the bound. Some clients wrongly report "record too large" if a response has only
  /// empty batches.
  Result<ReadResult> read_records(Offset from, size_t max_bytes, Offset upper_bound, bool at_least_one,
                                  ReadMode mode = ReadMode::may_block);
  /// Aborted transactions that overlap [from, upper_bound), in the order of their markers (FetchResponse).
  Result<std::vector<AbortedTxn>> aborted_transactions(Offset from, Offset upper_bound);
  /// True if aborted_transactions(from, upper_bound) needs no file read.
  bool knows_aborted_transactions(Offset from, Offset upper_bound) const;

  /// The first record at or after the log start with a timestamp >= `timestamp`, below `upper_bound`; nullopt
  /// if there is none.
  Result<std::optional<TimestampOffset>> offset_for_timestamp(int64_t timestamp, Offset upper_bound);
  /// The first record with the greatest timestamp below `upper_bound`; nullopt if there is no record, or none
  /// with a timestamp. Transaction markers do not count. If markers hide the records' timestamps in the time
  /// index, only about the last 100,000 batches are compared.
  Result<std::optional<TimestampOffset>> offset_of_max_timestamp(Offset upper_bound = Offset(INT64_MAX));

 private:
  Result<Place> end_of_read(size_t segment, const Place& start, size_t max_bytes, Offset bound,
                            bool at_least_one, ReadMode mode, bool& would_block);
  Result<std::optional<TimestampOffset>> find_record(Segment& segment, int64_t timestamp, bool exactly,
                                                     Offset from);
  Result<std::optional<TimestampOffset>> scan_for_max_timestamp(Offset upper_bound);

  const LogDirectory& files_;
  const LogConfig& config_;
  SegmentList& segments_;
  ProducerHistory& producers_;
  const LogCompactor& compactor_;
  LogDamage& damage_;
};

}  // namespace millrace::log
