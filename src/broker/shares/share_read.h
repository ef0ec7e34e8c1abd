// One read of a partition's log for a ShareFetch. A share group acquires records by offset, so the broker
// needs the offsets of the batches. The records are sent from the page cache, or from
// the buffer of a cold read.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "partition/verified_reads.h"
#include "record/batch.h"
#include "share/share_partition.h"

namespace millrace::broker {

inline Offset readable_end(const partition::Offsets& offsets, partition::Isolation isolation) {
  return isolation == partition::Isolation::read_committed ? offsets.last_stable : offsets.high_watermark;
}

class ShareRead {
 public:
  /// From the result of Partition::fetch() at `from`; stops when it has found `records` offsets. nullopt if a
  /// header cannot be read from the page cache.
  static std::optional<ShareRead> of_cached(Offset from, const partition::Fetched& fetched, int64_t records);
  /// From the result of Partition::fetch_cold() at `from`, whose verified batches are `bytes`.
  static ShareRead of_cold(Offset from, const partition::Fetched& fetched, Slice bytes);

  /// The read covers the offsets from from() up to, but not including, to().
  Offset from() const { return from_; }
  Offset to() const { return to_; }
  /// Without markers, batches that compaction has emptied, and (read_committed) aborted batches.
  const std::vector<share::LogBatch>& batches() const { return batches_; }
  /// The log's bytes from the batch that holds `first` to the one that holds `last`. Both must be in
  /// batches().
  Payload records(Offset first, Offset last) const;
  /// Visits those of batches() that end at or after `first`. False if they are not in the page cache.
  bool for_each_batch(Offset first, const std::function<void(const record::BatchView&)>& visit) const;
  /// The average size of a record, rounded up; 0 if nothing was read.
  size_t record_bytes() const { return offsets_ == 0 ? 0 : bytes_ / offsets_ + 1; }

 private:
  explicit ShareRead(Offset first) : from_(first), to_(first) {}
  void add(const log::BatchHeader& header, const std::vector<log::AbortedTxn>& aborted);

  Offset from_;
  Offset to_;
  std::vector<share::LogBatch> batches_;
  std::vector<std::pair<size_t, size_t>> places_;  // begin and end of each of batches_, in bytes
  size_t bytes_ = 0;
  size_t offsets_ = 0;
  std::shared_ptr<const io::FileRegion> region_;  // null for a cold read
  Slice memory_;
};

}  // namespace millrace::broker
