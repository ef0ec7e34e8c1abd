// Keeps the commit file of one data directory (log/directory/commit_file.h) up to date. Any thread reports new durable
// ends (offsets below which all records are synced); they are written a moment later on the disk's pool, in
// one frame for all partitions. No response waits for that write. After a crash, an invalid batch below the
// recorded end is damage, and one above it is a torn tail (an unfinished write).
//
// The caller waits only when it lowers a durable end, with lower(). Before a log is truncated, its lower
// durable end must be on disk: otherwise the truncated log would look damaged. lower() also records a "cap":
// an upper limit for the recovery point in the checkpoint file, valid until that file is written again.
//
// Log start offsets are recorded here, too: advance_start() must return before any records below are removed.
//
// After an error the directory is fenced (taken offline). A full disk is not such an error: the newest ends
// stay in memory and are written later. Thread-safe. One object per data directory, shared by its partitions.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/ids.h"
#include "base/monitoring/trace.h"
#include "base/result.h"
#include "io/disk.h"
#include "io/loop.h"
#include "log/directory/commit_file.h"
#include "log/directory/recovery_offsets.h"

namespace millrace::partition {

class CommitRecorder final : public std::enable_shared_from_this<CommitRecorder> {
 public:
  struct Environment {
    io::Disk* disk = nullptr;
    // Runs the timers and is never blocked. If null, reported ends are not written in the background.
    io::Loop* loop = nullptr;
    Trace trace;
    /// Called when the file could not be written or synced and the directory must be fenced. On any thread.
    std::function<void(const std::string& directory, const Error&)> on_storage_failure;
  };

  /// Opens or creates the file and reads it; blocks. Errors: io_error, no_space, limit_exceeded.
  static Result<std::shared_ptr<CommitRecorder>> open(Environment environment, std::string data_directory);

  /// The contents of the file when it was opened, for log::OpenParams.
  std::optional<log::CommitEntry> known(const log::CommitKey& key) const;
  /// What the file had when it was opened: `served` after note_served(), `left` after forget().
  std::optional<log::Presence> presence(const log::CommitKey& key) const;
  /// Whether the file was missing, damaged or written by an earlier release. An absent presence() then proves
  /// nothing.
  bool was_incomplete() const { return was_incomplete_; }

  /// Records the offsets of a partition that was moved here while the broker was down; known() then returns
  /// them. Blocks. Errors: no_space, io_error.
  Status adopt(const log::CommitKey& key, Offset end, std::optional<Offset> log_start);

  /// Reports that everything below `end` is synced and that the log begins at `log_start`. Returns at once.
  void note(const log::CommitKey& key, Offset end, Offset log_start = Offset(0));
  /// Reports that the partition's directory here, if there is one, belongs to this topic. Returns at once.
  void note_served(const log::CommitKey& key);
  /// Records a new log start offset. Records below it may be removed after this returns ok. A lower offset
  /// than the recorded one is ignored. Blocks. Errors: no_space, io_error: nothing may be removed.
  Status advance_start(const log::CommitKey& key, Offset log_start);
  /// Lowers the recorded durable end to `end` before the log is truncated there. A recorded log start above
  /// `end` is lowered too. With `new_start` the log is about to be emptied and to begin at that offset. The
  /// log may be truncated only after this returns ok. Blocks. Errors: no_space, io_error: the log must not be
  /// truncated.
  Status lower(const log::CommitKey& key, Offset end, std::optional<Offset> new_start = std::nullopt);
  /// To be called when the partition is deleted, or has left this directory.
  void forget(const log::CommitKey& key);
  /// Writes what forget() has reported of this partition, if that is still pending. Call it before the partition
  /// gets a new log, which a start would otherwise open with the old offsets. May block. Errors: as lower().
  Status flush_departure(const log::CommitKey& key);
  /// Forgets partitions for which `wanted` is false (topics deleted while the broker was down).
  void keep_only(const std::function<bool(const log::CommitKey&)>& wanted);

  /// The number of caps recorded so far. Read it before collecting the recovery points for the checkpoint
  /// file, and pass it to checkpointed() afterwards.
  uint64_t serial() const;
  /// Call it after the checkpoint file was written. Removes the caps up to `serial`.
  /// `listed` are the partitions in the new topic id checkpoint: if one of them has left, this file must
  /// continue to say so. Blocks.
  Status checkpointed(uint64_t serial, const std::set<log::CommitKey>& listed);

  /// Writes all reported ends now; blocks. Errors: as lower().
  Status flush();
  /// Flushes for the last time; later calls of note() have no effect. Blocks.
  Status close();

  const std::string& directory() const { return directory_; }
  uint64_t size_bytes() const { return size_bytes_.load(std::memory_order_relaxed); }

 private:
  /// Changes that are not yet written. A partition that is forgotten and has offsets has returned since.
  struct Noted {
    std::set<log::CommitKey> forgotten;
    log::DurableEnds starts;
    log::DurableEnds ends;

    void forget(const log::CommitKey& key);
    void raise_start(const log::CommitKey& key, Offset log_start);
  };

  CommitRecorder(Environment environment, std::string directory)
      : env_(std::move(environment)), directory_(std::move(directory)) {}
  void arm_locked();
  void write_noted();
  // The callers of these four hold file_mutex_.
  Status write_offsets();
  Status write(Noted& changes);
  Status write_presences();
  Status judge(Status written);

  const Environment env_;
  const std::string directory_;
  bool was_incomplete_ = false;

  // Keeps the frames in order. Held during writes, so taken only where blocking is allowed. Taken before
  // mutex_.
  std::mutex file_mutex_;
  std::unique_ptr<log::CommitFile> file_;  // guarded by file_mutex_
  bool failed_ = false;                    // guarded by file_mutex_
  bool full_told_ = false;                 // guarded by file_mutex_

  mutable std::mutex mutex_;  // never held across a write
  Noted noted_;
  std::set<log::CommitKey> departing_;  // the forgotten partitions that are being written
  log::Presences noted_presences_;
  std::map<log::CommitKey, uint64_t> capped_;  // serial() of each partition's last cap
  log::DurableEnds known_ends_;
  log::DurableEnds known_caps_;
  log::DurableEnds known_starts_;
  log::Presences known_presences_;
  uint64_t serial_ = 0;
  bool armed_ = false;
  bool closed_ = false;
  std::atomic<uint64_t> size_bytes_{0};
};

}  // namespace millrace::partition
