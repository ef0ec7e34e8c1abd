// The produce requests that wait until their records in one partition are committed, synced, or both.
// Guarded by the partition's lock. Completed waits are added to `notices`.
#pragma once

#include <memory>

#include "partition/notices.h"
#include "partition/waiters.h"

namespace millrace::partition {

/// What a produce response waits for. The producer's timeout limits the wait for other replicas, not the wait
/// for this broker's disk: see Partition::stop_waiting_for_replicas().
struct Awaited {
  bool committed = true;
  bool flushed = false;        // synced on this broker, whatever the topic's durability
  uint64_t leadership_id = 0;  // Appended::leadership_id; 0: not checked
};

class ProduceWaits {
 public:
  /// Adds a wait for the records below `end`. `missing`: the conditions to wait for; at least one.
  void add(Offset end, std::shared_ptr<CommitWaiter> waiter, uint64_t tag, Awaited missing);
  /// See Partition::stop_waiting_for_replicas(). `stored`: the records need no further sync on this broker.
  bool stop_waiting_for_replicas(Offset end, const CommitWaiter& waiter, uint64_t tag, bool stored);

  /// Handles the waits whose records are now synced. Call on_high_watermark() afterwards: the synced records
  /// may be committed already.
  void on_durable_end(Offset durable_end, Notices& notices);
  void on_high_watermark(Offset high_watermark, Notices& notices);
  /// Completes the waits whose timeout is over and whose records are synced: with request_timed_out if the
  /// records are not committed.
  void complete_late(Offset high_watermark, Offset durable_end, Notices& notices);
  /// Completes all waits with request_timed_out.
  void time_out_all(Notices& notices);

  /// Whether a request waits until its records are committed.
  bool need_commit() const { return !commit_waits_.empty() || !flush_commit_waits_.empty(); }
  /// Whether a request waits for a sync. With `fsync` (durability=fsync), a wait for a commit also needs a
  /// sync.
  bool need_sync(bool fsync) const;
  size_t size() const;
  bool empty() const { return size() == 0; }

 private:
  CommitWaits commit_waits_;        // until the records are committed
  CommitWaits flush_waits_;         // until the records are synced
  CommitWaits flush_commit_waits_;  // until the records are synced; then moved to commit_waits_
  CommitWaits late_waits_;          // timed-out waits; completed as soon as the records are synced
};

}  // namespace millrace::partition
