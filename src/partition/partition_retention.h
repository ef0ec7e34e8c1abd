// Advances the log start offset of one partition: by retention.ms and retention.bytes, or for DeleteRecords.
// The new offset is recorded on disk (commit_recorder.h) before any segment is removed. Thread-safe;
// local_replica.h describes the locks. It has no state; Partition::retention() creates it.
#pragma once

#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "log/log_retention.h"

namespace millrace::partition {

class GroupCommit;
class LocalReplica;
class LogRest;
class PartitionLog;
struct Notices;

class PartitionRetention {
 public:
  PartitionRetention(LocalReplica& local, PartitionLog& log, GroupCommit& commit, LogRest& rest)
      : local_(local), log_(log), commit_(commit), rest_(rest) {}

  /// DeleteRecords: `before` -1 means the high watermark. Returns the new log start offset, which is durable.
  /// Blocks. Errors: offset_out_of_range, no_space, io_error, kafka_storage_error.
  Result<Offset> delete_records(Offset before);
  /// Expires producers and takes expired segments out of the open log; Partition::keep_house() deletes their
  /// files later. `scope` applies to a leader; a follower deletes only below the log start that it has from its
  /// leader. For `confirmed_end` and the result, see Partition::keep_house(). Blocks. Errors: those of reading, syncing and
  /// renaming files.
  Result<Offset> retain(Now now, log::RetentionScope scope, Offset confirmed_end, Notices& notices);
  /// Whether a closed log has to be opened for retain().
  bool due_locked(Now now) const;

 private:
  Offset deletable_end_locked(Now now) const;
  Status remove_expired(log::Log& copy, log::ExpiredSegments expired, Offset deletable_end, Now now,
                        Notices& notices);

  LocalReplica& local_;
  PartitionLog& log_;
  GroupCommit& commit_;
  LogRest& rest_;
};

}  // namespace millrace::partition
