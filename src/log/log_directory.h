// The directory of one log: whether it may still be written, which file names and small files in it are not
// synced yet, and the retired files (renamed to .deleted) that wait for their removal. A part of Log: the
// rules for locks in log.h apply.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/monitoring/trace.h"
#include "base/result.h"
#include "base/time.h"
#include "io/disk.h"

namespace millrace::log {

class Segment;
struct SyncPlan;

class LogDirectory {
 public:
  LogDirectory(io::Disk& disk, std::string path, Trace trace)
      : disk_(disk), trace_(std::move(trace)), path_(std::move(path)) {}

  io::Disk& disk() const { return disk_; }
  const Trace& trace() const { return trace_; }
  const std::string& path() const { return path_; }
  /// Renames the directory (same parent, not synced) and closes the log.
  Status rename_for_removal(const std::string& new_path);

  /// Ok if the log may be written. Errors: closed, kafka_storage_error (the log is failed).
  Status usable() const;
  bool failed() const { return failed_; }
  bool closed() const { return closed_; }
  void set_failed() { failed_ = true; }
  void set_closed() { closed_ = true; }

  /// Call it when a file was created, renamed or removed: the next sync includes the directory.
  void note_names_changed() { ++names_version_; }
  /// Call it if the directory itself may be new: the next sync also includes its parent.
  void note_created();
  /// The small files that are written but not yet synced: indexes, snapshots, partition.metadata. Code that
  /// writes such a file adds it to this list.
  std::vector<std::shared_ptr<io::File>>& unsynced() { return unsynced_; }
  /// True if a directory entry or one of the unsynced() files must be synced.
  bool dirty() const { return !unsynced_.empty() || names_version_ != names_synced_ || parent_dirty_; }
  /// Lists in `plan` the files and directories that the next sync must cover.
  void fill_in(SyncPlan& plan) const;
  /// Call it when `plan` has run without an error.
  void synced(const SyncPlan& plan);

  /// Renames the files of a segment to .deleted, so that a later open does not load them. They are removed
  /// from `due_mono_ms` on, when readers of the segment have had time to finish.
  Status retire(const Segment& segment, int64_t due_mono_ms);
  /// Returns the retired files whose delay is over, or all of them if `all`. The caller removes them with
  /// remove_files(); otherwise the next open does.
  std::vector<std::string> take_removals(Now now, bool all = false);
  /// take_removals() and remove_files() in one call; blocks.
  size_t remove_pending(Now now, bool all = false);
  bool has_pending_removals() const { return !pending_.empty(); }

 private:
  struct PendingRemoval {
    std::vector<std::string> paths;
    int64_t due_mono_ms = 0;
  };

  io::Disk& disk_;
  Trace trace_;
  std::string path_;
  bool failed_ = false;
  bool closed_ = false;
  bool parent_dirty_ = false;   // the parent directory must be synced
  uint64_t names_version_ = 0;  // counts changes of file names
  uint64_t names_synced_ = 0;   // the version of the file names that is synced
  std::vector<std::shared_ptr<io::File>> unsynced_;
  std::vector<PendingRemoval> pending_;
};

/// Removes retired files and returns how many were removed. Blocks; needs no lock.
size_t remove_files(io::Disk& disk, const std::vector<std::string>& paths, const Trace& trace);

}  // namespace millrace::log
