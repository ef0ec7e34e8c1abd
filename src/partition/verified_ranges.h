// Which records of a log may be sent from the page cache without verifying their checksums: those that this
// process wrote, and those that it has read from their segment (not from the tail buffer's copy) and verified.
// A read from the disk may also load the data that follows (read-ahead), which must then be verified again.
// Guarded by the partition's lock.
#pragma once

#include "log/log.h"
#include "partition/offset_ranges.h"

namespace millrace::partition {

class VerifiedRanges {
 public:
  /// Nothing below `log_end` is verified.
  explicit VerifiedRanges(Offset log_end) : own_from_(log_end) {}

  /// Whether all data of `read`, which is not empty, is in the page cache. If not, a read from the disk will
  /// follow, so all records that such a read may reload are marked as unverified. Never blocks.
  bool check_cached(const log::Log& log, const log::ReadResult& read);
  bool covers(const log::ReadResult& read) const {
    return read.base_offset >= own_from_ || verified_.covers(read.base_offset, read.next_offset);
  }
  /// Reports that the checksums of the records in [from, to) were verified.
  void add(Offset from, Offset to) {
    if (unverified_reads_ == 0) verified_.add(from, to);
  }

  /// Marks all records below `log_end` as unverified, including those that this process wrote.
  void forget(Offset log_end);
  /// Reports that the records from `end` on were removed.
  void truncate(Offset end);
  /// Call it when the log's files were replaced. The new log ends at `log_end`.
  void reset(Offset log_end);
  /// Call these two before and after a read from the disk that verifies nothing. add() has no effect
  /// meanwhile.
  void begin_unverified_read() { ++unverified_reads_; }
  void end_unverified_read() { --unverified_reads_; }

 private:
  bool cached(const log::Log& log, const log::ReadResult& read) const;
  void forget_neighbours(const log::Log& log, const log::ReadResult& read);

  Offset own_from_;  // this process wrote the records from here on
  OffsetRanges verified_;
  size_t unverified_reads_ = 0;  // in progress
};

}  // namespace millrace::partition
