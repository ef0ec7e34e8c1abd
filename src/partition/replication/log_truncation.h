// Removes records from the end of a partition's log. The writes are ordered so that a crash at any point is
// safe. The calling thread owns the log meanwhile (PartitionLog::take_out), so the partition's lock is free.
// All functions block. Thread-safe. It has no state; Partition::truncation() creates it.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "log/log.h"

namespace millrace::partition {

class LocalReplica;
class PartitionLog;

class LogTruncation {
 public:
  LogTruncation(LocalReplica& local, PartitionLog& log) : local_(local), log_(log) {}

  /// Removes the batch that contains `offset` and everything after it. Not allowed while leading. The lower
  /// durable end is synced to the commit file before anything is removed. Blocks. Errors: no_space, io_error
  /// (nothing was removed), kafka_storage_error.
  Status truncate_to(Offset offset, Now now);

  // --- for a log that the caller has taken out; the caller holds LocalReplica::files_mutex() ---
  using CutWork = std::function<Status(log::Log& log, Offset& cut_at)>;
  /// Runs `work` and puts the log back into the partition.
  Status cut(std::unique_ptr<log::Log> log, const CutWork& work);
  /// As truncate_to(). Sets `cut_at`: records at this offset and above are removed.
  Status truncate(log::Log& log, Offset offset, Now now, Offset& cut_at) const;
  /// Removes all records; the empty log begins at `offset`. Otherwise like truncate().
  Status restart(log::Log& log, Offset offset, Now now, Offset& cut_at) const;
  /// Syncs everything, or at least the records if the disk is full.
  Status flush(log::Log& log) const;

 private:
  Status sync_records(log::Log& log) const;
  /// To be called before the log is truncated at `end`. Syncs the records that are durable only in the
  /// directory's journal, and lowers the recorded durable end to `end`. `new_start`: the log will be emptied
  /// and begin there.
  Status give_up_from(log::Log& log, Offset end, std::optional<Offset> new_start = std::nullopt) const;

  LocalReplica& local_;
  PartitionLog& log_;
};

}  // namespace millrace::partition
