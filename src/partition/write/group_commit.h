// Syncs the log of one partition. fdatasync runs on the disk's thread pool, outside the partition's lock: one
// call covers everything appended before it began, and later appends wait for the next one. If there are only
// new records, and not too many, one write to the data directory's journal (a shared write-ahead file) serves
// all partitions instead (shared_sync.h).
//
// Invariant: while records wait to be synced, a sync is scheduled, or one is running (followed by another, if
// requested), or a timer is set. A checkpoint may run at the same time and advance the durable end (the end
// of the synced records), but it cancels neither a sync nor the timer. Thread-safe; local_replica.h describes
// the locks.
#pragma once

#include <memory>

#include "io/loop.h"
#include "log/log.h"

namespace millrace::partition {

class LocalReplica;
class PartitionLog;
struct Notices;

class GroupCommit {
 public:
  GroupCommit(LocalReplica& local, PartitionLog& log) : local_(local), log_(log) {}

  /// Starts a sync at the end of the tick (the loop's current iteration) if `somebody_waits`, otherwise by a
  /// timer. Call it on `loop`.
  void request_sync_locked(io::Loop& loop, bool somebody_waits);
  /// Counts appended batches for SyncMetrics.
  void count_batches_locked(uint64_t batches) { batches_appended_ += batches; }
  /// With durability=fsync, starts a sync at the end of the tick if the log has unsynced records. This is
  /// needed after a crash: no append would start a sync, and this replica would stay out of the ISR. It also
  /// syncs records appended with acks=1 without waiting for their timer. Call it on `loop`.
  void sync_tail(io::Loop& loop);
  /// Starts a sync of everything dirty, indexes included, so that the recovery point advances. It runs on the
  /// disk's background threads, independently of group commit. The indexes are written in the calling thread,
  /// so this may block.
  void checkpoint(io::Loop& loop);
  /// Whether anything that a checkpoint records may have changed since the last call.
  bool take_changed();
  /// Syncs the records in this partition's own files. Blocks, without the lock.
  Status sync_own_files(Notices& notices);
  /// Like sync_own_files(), for the given `scope`. The caller holds LocalReplica::files_mutex().
  Status sync_held(log::SyncScope scope, Notices& notices);
  /// While `bypass` is true, records are synced in the partition's own files, never through the journal.
  void bypass_journal(bool bypass);

  /// Whether a sync is scheduled or running, or a checkpoint is running.
  bool busy_locked() const { return sync_scheduled_ || sync_running_ || checkpoint_running_; }
  bool checkpoint_running_locked() const { return checkpoint_running_; }
  /// Whether a sync was requested since the last one was planned.
  bool sync_wanted_locked() const { return sync_wanted_; }
  /// Call these two before and after a sync that the caller runs itself. In between, this class starts no
  /// syncs except checkpoints. end_external_sync_locked() returns true if another sync was requested
  /// meanwhile; the caller must then run that sync, too.
  void begin_external_sync_locked();
  bool end_external_sync_locked();

 private:
  struct Sync;
  void set_sync_timer_locked(io::Loop& loop);
  void begin_sync(io::Loop& loop, log::SyncScope scope);
  void sync_alone(io::Loop& loop, const std::shared_ptr<Sync>& sync);
  bool sync_together_locked(io::Loop& loop, const std::shared_ptr<Sync>& sync);
  void extend(Sync& sync);
  void end_sync(io::Loop& loop, const Sync& sync);

  LocalReplica& local_;
  PartitionLog& log_;
  bool sync_scheduled_ = false;  // at the end of this tick
  bool sync_running_ = false;
  bool sync_wanted_ = false;           // a sync was requested after the running sync was planned
  int64_t sync_timer_ms_ = INT64_MAX;  // delay of the shortest timer that is set; INT64_MAX: none
  bool checkpoint_running_ = false;
  bool out_of_journal_ = false;  // records are synced in the partition's own files only
  uint64_t batches_appended_ = 0;
  uint64_t batches_synced_ = 0;
};

}  // namespace millrace::partition
