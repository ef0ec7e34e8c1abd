// Replaces a partition's log by a copy in another data directory (log_copy.h), while the partition serves.
// Thread-safe. It has no state; Partition::log_exchange() creates it.
#pragma once

#include <memory>
#include <string>

#include "log/log.h"

namespace millrace::partition {

class GroupCommit;
class LocalReplica;
class LogRest;
class PartitionCompaction;
class PartitionLog;
struct LogHome;

class LogExchange {
 public:
  LogExchange(LocalReplica& local, PartitionLog& log, GroupCommit& commit, LogRest& rest,
              PartitionCompaction& compaction)
      : local_(local), log_(log), commit_(commit), rest_(rest), compaction_(compaction) {}

  /// The number of truncations so far. A copy of the log that was begun before the last truncation is
  /// invalid. Error: cancelled (the replica was removed from this broker).
  Result<uint64_t> cuts() const;
  /// The state of the producers before the batch that begins at `at`. Blocks. Errors: not_leader_or_follower
  /// (the log has changed meanwhile: try again), those of reading.
  Result<log::ProducerState> producers_at(Offset at);
  /// Replaces the log by `copy`, which was begun after `cuts` truncations. The old log's directory is renamed
  /// to `left`. Returns false if the copy is incomplete, or the log is being synced or compacted. Blocks for
  /// two renames and their syncs. Appends meanwhile fail with not_enough_replicas: nothing is wrong, and
  /// nothing was written. Errors: cancelled (the partition does not serve), no_space, io_error,
  /// kafka_storage_error, corrupt.
  Result<bool> replace_log(log::Log& copy, const LogHome& to, uint64_t cuts, const std::string& left);

 private:
  void exchange(std::unique_ptr<log::Log>& other, const LogHome& to);

  LocalReplica& local_;
  PartitionLog& log_;
  GroupCommit& commit_;
  LogRest& rest_;
  PartitionCompaction& compaction_;
};

}  // namespace millrace::partition
