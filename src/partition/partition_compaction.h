// Runs the steps of a compaction (log/compaction/compaction.h) on the log of a partition, while the partition serves
// requests. Thread-safe.
#pragma once

#include <memory>

#include "log/log.h"

namespace millrace::partition {

class GroupCommit;
class LocalReplica;
class PartitionLog;
struct Notices;

class PartitionCompaction {
 public:
  PartitionCompaction(LocalReplica& local, PartitionLog& log, GroupCommit& commit)
      : local_(local), log_(log), commit_(commit) {}

  /// How much of the log waits for compaction. Blocks. Errors: the reason why the partition does not serve,
  /// and those of log::LogCompactor::compaction_need.
  Result<log::CompactionNeed> need(Now now);
  /// Prepares a compaction run for compact(). One run at a time; blocks. The lock is held while files are
  /// renamed, never while data is read or written. nullptr: there is nothing to compact.
  Result<std::unique_ptr<log::Compaction>> begin(const log::CompactionLimits& limits, Now now);
  /// Continues the run for about `bytes` of reading and writing. Returns true if work remains. After an error
  /// the run is over, its files are removed and the log is unchanged. Errors: cancelled (truncated, closed or
  /// stopped meanwhile), corrupt (what and where), no_space, io_error, limit_exceeded, kafka_storage_error.
  Result<bool> compact(log::Compaction& run, uint64_t bytes, Now now);
  /// Pauses compaction while the log is copied. Otherwise the copy could contain a record, but not the
  /// tombstone that deletes it.
  void pause(bool paused);
  /// Whether compact() is running. The caller holds the partition's lock.
  bool running_locked() const { return compacting_; }

 private:
  Result<log::Compaction::State> compact_step(log::Compaction& run, uint64_t bytes, Now now);
  /// Whether the log is open, and was neither truncated nor moved since the run was planned.
  bool is_current_locked(const log::Compaction& run) const;
  Offset compactable_end_locked(Now now) const;
  Offset removable_end_locked() const;
  /// The caller holds LocalReplica::files_mutex().
  Status raise_horizon(const log::Compaction& run, const log::CompactionHorizon& to);
  Status swap_in(const log::Compaction& run, Now now);
  Status exchange_files(const log::Compaction& run, Now now, Notices& notices);

  LocalReplica& local_;
  PartitionLog& log_;
  GroupCommit& commit_;
  bool paused_ = false;
  bool compacting_ = false;  // a compaction step is running
};

}  // namespace millrace::partition
