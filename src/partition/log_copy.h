// Copies a partition's log to another data directory of the same broker while the partition serves, and then
// replaces the log by the copy (KIP-113).
//
// The copy is a separate log in `<topic>-<n>.<id>-future`. It is filled like a follower's log: with whole
// batches, read up to the log end offset with verified checksums. It is started again if the partition's log
// is truncated, or if retention removes records that were not copied yet. When the copy is complete,
// LogExchange::replace_log() exchanges the two.
//
// Every call blocks; call them on the disk's pool, one at a time. bytes() and end() may be called from any
// thread.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "base/ids.h"
#include "base/monitoring/trace.h"
#include "base/result.h"
#include "base/uuid.h"
#include "io/clock.h"
#include "io/disk.h"
#include "log/log.h"
#include "partition/log_home.h"

namespace millrace::partition {

class Partition;

/// Removes log::kUnconfirmedCopyName from a partition directory, durably. Errors: those of the disk.
Status confirm_copy(io::Disk& disk, const std::string& directory);

class LogCopy {
 public:
  /// `id` makes the directory names unique.
  LogCopy(io::Disk& disk, const io::Clock& clock, Trace trace, std::shared_ptr<Partition> partition,
          LogHome to, const Uuid& id);
  /// Call abandon() or clean_up() first; otherwise both directories stay until the next start.
  ~LogCopy();
  LogCopy(const LogCopy&) = delete;
  LogCopy& operator=(const LogCopy&) = delete;

  /// Copies about `bytes` more and syncs them. True: the end of the log was reached. Errors:
  /// not_leader_or_follower (the partition has no role now: try again later), kafka_storage_error (damage, or
  /// the target directory is full or has failed), cancelled (the replica was removed), no_space, io_error,
  /// already_exists.
  Result<bool> copy(uint64_t bytes) { return copy(bytes, true); }
  /// Replaces the log by the copy. False: records were appended meanwhile, or the log is being synced; call
  /// copy() and try again. Errors: as copy(); cancelled (the partition no longer serves). After an error call
  /// abandon().
  Result<bool> replace();
  /// To be called after replace(): removes the old log's directory.
  void clean_up();
  /// Removes the copy.
  void abandon();

  uint64_t bytes() const { return bytes_.load(std::memory_order_relaxed); }
  Offset end() const { return Offset(end_.load(std::memory_order_relaxed)); }

 private:
  Result<bool> copy(uint64_t bytes, bool sync);
  Status begin(Offset base);

  io::Disk& disk_;
  const io::Clock& clock_;
  Trace trace_;
  const std::shared_ptr<Partition> partition_;
  const LogHome to_;
  const Uuid id_;
  const std::string path_;  // of the copy
  std::unique_ptr<log::Log> log_;
  uint64_t cuts_ = 0;  // the partition's truncation count when the copy was begun
  std::string left_;   // the old log's directory after replace()
  std::atomic<uint64_t> bytes_{0};
  std::atomic<int64_t> end_{0};
};

}  // namespace millrace::partition
