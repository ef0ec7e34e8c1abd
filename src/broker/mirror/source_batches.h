// Checks the batches that a source has sent, and prepares them for the local log. Nothing is decompressed.
//
// A gap that compaction or retention has left becomes a batch without records, because a gap in a new log would count as damage.
// It gets the epoch of the batch after it: the source then agrees with a log that ends with such a batch.
#pragma once

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"

namespace millrace::broker {

struct CopyPosition {
  Offset next{0};
  LeaderEpoch last_epoch = kNoLeaderEpoch;
};

class SourceBatches {
 public:
  /// `records` must outlive this object. `local_epoch` is the leader epoch of the copy.
  SourceBatches(ByteView records, CopyPosition from, LeaderEpoch local_epoch)
      : rest_(records), end_(from), local_epoch_(local_epoch) {}

  /// The next consecutive batches that fit into one segment; empty at the end. They are valid until the next call. Errors:
  /// corrupt_message (a checksum), offset_out_of_range (they contradict the copy), unknown_leader_epoch (the local epoch must be
  /// raised first), unsupported_for_message_format.
  Result<ByteView> take();
  /// After the batches that take() has returned.
  const CopyPosition& end() const { return end_; }
  /// Whether the source has removed records from them or between them.
  bool was_compacted() const { return was_compacted_; }

 private:
  ByteView rest_;
  CopyPosition end_;
  const LeaderEpoch local_epoch_;
  Bytes changed_;
  bool was_compacted_ = false;
};

}  // namespace millrace::broker
