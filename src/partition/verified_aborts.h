// The aborted transactions among the records whose transaction index comes from a file. That file has no
// checksum, so the first read_committed fetch of such records finds their transactions in the batches
// (log/producers/txn_scan.h). This class keeps the results for later fetches. Guarded by the partition's lock.
#pragma once

#include <map>
#include <vector>

#include "log/producers/txn_scan.h"
#include "partition/offset_ranges.h"

namespace millrace::partition {

class VerifiedAborts {
 public:
  /// The index entries of markers from this offset on were made in memory, and need no check.
  Offset indexed_from() const { return indexed_from_; }
  /// Forgets all scans.
  void reset(Offset indexed_from);
  /// Keeps the results of a scan, possibly in place of all earlier ones.
  void add(const log::TxnScan& scan);
  bool covers(Offset from, Offset to) const { return scanned_.covers(from, to); }
  /// The aborted transactions that overlap [from, to), which must be covered.
  std::vector<log::AbortedTxn> between(Offset from, Offset to) const;

 private:
  Offset indexed_from_{0};
  OffsetRanges scanned_;
  std::map<Offset, log::AbortedTxn> by_marker_;
  int64_t longest_ = 0;  // the most offsets between the first record of a transaction and its marker
};

}  // namespace millrace::partition
