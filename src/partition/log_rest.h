// Opens a partition's log on demand, and closes the log again when it is idle. A closed log is "at rest": it
// has no open file; only its offsets and sizes are in memory (partition_log.h). Thread-safe; local_replica.h
// describes the locks.
#pragma once

#include <memory>

#include "log/log.h"

namespace millrace::partition {

class GroupCommit;
class LocalReplica;
class PartitionLog;

class LogRest {
 public:
  LogRest(LocalReplica& local, PartitionLog& log, GroupCommit& commit)
      : local_(local), log_(log), commit_(commit) {}

  /// See Partition::open().
  Status open(bool for_role = false);
  /// Whether reading at `from` has to open files first.
  bool must_wake_to_read(Offset from) const;
  /// Syncs and closes the log, unless it is in use, replicated or compacted. Blocks.
  void lay_to_rest();
  /// See Partition::prepare_close().
  bool prepare_close();
  /// Closes a log from PartitionLog::take_out(); the log is then at rest. The log is put back instead if
  /// closing it or reading its description (log::Log::at_rest) fails. Blocks. The caller holds
  /// LocalReplica::files_mutex().
  Status put_to_rest(std::unique_ptr<log::Log> log);

 private:
  LocalReplica& local_;
  PartitionLog& log_;
  GroupCommit& commit_;
  int64_t last_written_ms_ = -1;  // time of the last write before put_to_rest() closed the log
};

}  // namespace millrace::partition
