// How far one log is durable, and what the next sync must cover. A part of Log: the rules for locks in log.h
// apply.
//
// Three offsets, always in this order: recovery_point <= durable_end <= log_end_offset.
//   durable_end     record bytes below it are synced: acks=all relies on it
//   recovery_point  indexes, snapshot and leader epochs below it are synced too: recovery scans from it
#pragma once

#include <cstdint>

#include "base/ids.h"
#include "base/result.h"
#include "log/sync_plan.h"

namespace millrace::log {

class LogDirectory;
class LogEpochs;
class SegmentList;

class LogSync {
 public:
  LogSync(LogDirectory& files, SegmentList& segments, LogEpochs& epochs)
      : files_(files), segments_(segments), epochs_(epochs) {}
  /// For Log::copy().
  void copy_from(const LogSync& other);

  Offset durable_end() const { return durable_end_; }
  Offset recovery_point() const { return recovery_point_; }
  /// True while a power failure can still bring back the bytes of a failed write. Until the next sync nothing
  /// is appended as leader. Otherwise a follower could copy a new batch, and a power failure could then
  /// restore the failed batch in this log. Both would have the same offset and leader epoch, so no fetch
  /// would find the difference.
  bool cut_unsynced() const { return cuts_synced_ < torn_cut_; }
  bool needs_sync() const;
  /// True if the files hold the whole in-memory state, synced: a close has nothing to write, a checkpoint has
  /// nothing to do.
  bool settled() const;

  /// Writes (without sync) the files that `scope` includes and lists what must be synced. Several plans may
  /// be in flight. Errors: no_space, io_error (indexes or checkpoint could not be written; not with
  /// SyncScope::records).
  Result<SyncPlan> plan_sync(SyncScope scope);
  /// Reports the outcome of a plan. After an error the log is failed, because a failed fsync is never
  /// retried. Exception: after no_space the plan has no effect and must be made again. A plan from before a
  /// truncation has no effect either.
  void synced(const SyncPlan& plan, const Status& outcome);
  /// Reports that the plan's records were made durable in the journal (journal_file.h). The segment files
  /// must still be synced.
  void journaled(const SyncPlan& plan);
  /// plan_sync(), run() and synced() in one call; blocks. Also replaces index files that were found to be
  /// wrong.
  Status flush();

  // --- called by the other parts of the log ---
  /// The log was opened after a clean close: all of it is durable.
  void opened_clean();
  /// The log was opened after an unclean stop, with these recorded offsets.
  void opened_unclean(Offset recorded_recovery_point, Offset recorded_end);
  /// A new active segment has begun.
  void rolled() { durable_bytes_ = 0; }
  /// A write has failed half-way and is being cut off.
  void write_torn() { torn_cut_ = ++cuts_; }
  /// Zeros were cut off the active segment. A sync that was planned before does not cover that.
  void trimmed() { ++cuts_; }
  /// The log was truncated and ends at `end`.
  void truncated(Offset end);
  /// The log was emptied and begins at `offset`.
  void restarted(Offset offset);

 private:
  bool anything_dirty() const;
  void note_durable_bytes(const SyncPlan& plan);

  LogDirectory& files_;
  SegmentList& segments_;
  LogEpochs& epochs_;
  Offset durable_end_{0};
  Offset recovery_point_{0};
  uint64_t durable_bytes_ = 0;  // bytes of the active segment below this are durable
  uint64_t cuts_ = 0;           // how often a failed write or zeros were cut off
  uint64_t cuts_synced_ = 0;
  uint64_t torn_cut_ = 0;  // value of cuts_ at the last write that failed half-way
};

}  // namespace millrace::log
