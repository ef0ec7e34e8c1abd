// Group commit across partitions. The new records of all partitions of a data directory that wait for a sync
// are copied to the directory's journal (log/directory/journal_file.h), and one write makes all of them durable. That is
// faster even for one partition: the journal's blocks exist already, so the file system has nothing else to
// write. But such records are written twice, so large syncs do not use the journal (takes()).
//
// Records in the journal are also in their segments, or on their way there (tail_buffer.h). When a journal file is full, those segments are synced
// before the file is used again. Before files of a log are truncated, replaced or removed, the partition must
// leave the journal (leave()).
//
// After an error the directory is fenced (taken offline). While there is no disk space, or both journal files
// are full, each partition syncs its own files. Thread-safe. One object per data directory, shared by its
// partitions.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/monitoring/trace.h"
#include "base/result.h"
#include "io/clock.h"
#include "io/disk.h"
#include "io/loop.h"
#include "log/directory/journal_file.h"
#include "partition/write/disk_pace.h"

namespace millrace::partition {

class SharedSync final : public std::enable_shared_from_this<SharedSync> {
 public:
  struct Options {
    /// Size at which a journal file is full, although it may grow further; 0: no journal is used.
    uint64_t file_bytes = 64u << 20;
    /// More is faster to sync in the segment itself.
    uint64_t sync_bytes_max = 128u << 10;
  };
  struct Environment {
    io::Disk* disk = nullptr;
    Trace trace;
    /// Called when the journal could not be written or synced and the directory must be fenced. On any
    /// thread.
    std::function<void(const std::string& directory, const Error&)> on_storage_failure;
    const io::Clock* clock = nullptr;
  };
  /// A sync of one partition. Either `done` or `alone` is called, once, on the loop.
  struct Request {
    io::Loop* loop = nullptr;
    std::string partition;  // its directory within the data directory
    Uuid topic_id;
    log::Stretch records;
    std::function<void(const Status&)> done;
    std::function<void()> alone;  // called if the journal cannot be used; syncs the partition's own files
    /// Syncs the partition's own files; blocks. Called on any thread, at any later time.
    std::function<Status()> settle;
  };

  SharedSync(Environment environment, Options options, std::string data_directory)
      : env_(std::move(environment)), options_(options), directory_(std::move(data_directory)) {}

  /// False while add() would only call Request::alone.
  bool available() const { return available_.load(std::memory_order_relaxed); }
  /// Whether the journal is available, and the better way to sync so many bytes of one partition.
  bool takes(uint64_t bytes);
  DiskPace& pace() { return pace_; }
  /// Queues the request for the next sync of the journal. Call it on the request's loop.
  void add(Request request);

  /// Whether the journal has, or is about to get, records of the partition that may not be durable in the
  /// partition's own files.
  bool holds(const std::string& partition) const;
  /// Takes the partition out of the journal: after a crash, none of its records are restored from the
  /// journal. Its records must be durable in their own files, or no longer needed. Waiting requests are
  /// completed with `outcome`. Blocks; durable on return. Errors: no_space, io_error, kafka_storage_error.
  Status leave(const std::string& partition, const Status& outcome);
  /// Completes waiting requests of the partition with `outcome`.
  void cancel(const std::string& partition, const Status& outcome);
  /// Removes the journal; call it when all logs are closed. Blocks. After an error the journal stays, because
  /// some records are durable only there.
  Status close();

 private:
  struct File {
    std::unique_ptr<log::JournalFile> journal;  // guarded by file_mutex_
    // Partitions with records in this file, and the functions that sync these records in the partitions' own
    // files.
    std::map<std::string, std::function<Status()>> partitions;
  };

  struct Round;
  void begin_round(io::Loop& loop);
  void continue_rounds(io::Loop& loop);
  void run_round(Round& round);
  using Settles = std::vector<std::function<Status()>>;
  struct Emptying;
  Settles settles_of(size_t file) const;
  void settle_next(const std::shared_ptr<Emptying>& emptying, io::Loop& loop);
  void reset_soon(size_t full, io::Loop& loop);
  // With file_mutex_ held:
  bool needs_next_file() const;
  Status write(Round& round);
  Status next_file(io::Loop& loop);
  void empty(size_t full, io::Loop& loop);
  Status reset_file(size_t full);
  Status judge(Status written);

  const Environment env_;
  const Options options_;
  const std::string directory_;
  std::atomic<bool> available_{true};
  DiskPace pace_;

  // Held during writes, so taken only where blocking is allowed. Taken before mutex_.
  std::mutex file_mutex_;
  size_t current_ = 0;  // guarded by file_mutex_, like the next four
  int64_t current_since_ns_ = 0;
  uint64_t last_life_ = 0;  // the greatest log::JournalFile::life() so far
  bool failed_ = false;
  bool emptying_ = false;  // the other file is full, and not all of its records are synced in their own files

  mutable std::mutex mutex_;  // never held across a write
  std::array<File, log::kJournalFiles> files_;
  std::vector<Request> waiting_;
  bool round_runs_ = false;
  bool taken_ = false;  // a running sync took requests from waiting_ and has not yet entered them in files_
};

}  // namespace millrace::partition
