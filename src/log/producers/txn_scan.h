// Finds out from the batches alone which transactions were aborted. It can begin at any batch and needs no
// producer state, because the next marker of a producer decides about all of its records before that marker.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "log/segment/txn_index.h"
#include "record/batch.h"

namespace millrace::log {

class Log;

class TxnScan {
 public:
  explicit TxnScan(Offset begin) : begin_(begin), end_(begin) {}

  /// Takes the next batch of the log. The caller has verified its checksum.
  void add(const record::BatchView& batch);
  /// Reads on until all transactions that are open now have ended, or to the log end. Blocks; can run on a
  /// Log::copy(). Errors: corrupt, io_error, offset_out_of_range (the records were deleted).
  Status read_to_markers(Log& log);

  Offset begin() const { return begin_; }
  Offset end() const { return end_; }
  bool has_markers() const { return !last_commits_.empty(); }
  /// The outcome of all records in [begin(), decided_end()) is known.
  Offset decided_end() const;
  /// In the order of their markers, without a last stable offset. None begins before begin().
  const std::vector<AbortedTxn>& aborted() const { return aborted_; }
  /// Compares the scan with the entries that the transaction indexes list for [begin(), decided_end()). Returns the
  /// marker offset of an entry that is missing or wrong.
  std::optional<Offset> contradiction(const std::vector<AbortedTxn>& listed) const;

 private:
  Offset begin_;
  Offset end_;
  std::map<ProducerId, Offset> open_;          // the first record of each open transaction
  std::map<ProducerId, Offset> last_commits_;  // the last marker of each producer that committed records
  std::map<Offset, Offset> commits_before_;    // for each abort marker, the last such marker before it
  std::vector<AbortedTxn> aborted_;
};

}  // namespace millrace::log
