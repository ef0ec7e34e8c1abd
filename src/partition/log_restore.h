// Fills the log of a branch or a restored partition from the object store, before its leader serves it. The log is then *sealed*:
//
//   - Abort markers end the transactions that were open at the cut.
//   - A control batch makes every replica forget the earlier producers. One of them may write to the copy again, with sequence
//     numbers that would look like retries or gaps.
//
// All bytes depend only on the state, so any replica can continue where an earlier leader has stopped. Thread-safe. It has no
// state; Partition::restore() creates it.
#pragma once

#include <optional>
#include <span>

#include "base/bytes.h"
#include "base/result.h"
#include "meta/tier_state.h"

namespace millrace::log {
class Log;
}

namespace millrace::partition {

class LocalReplica;
class PartitionLog;

/// The abort markers and the control batch that seal `log` at its end. `aborted` have transactions below the start of `log`.
Bytes sealing_batches(const log::Log& log, LeaderEpoch abort_epoch, LeaderEpoch seal_epoch, int64_t wall_ms,
                      std::span<const ProducerId> aborted = {});

class LogRestore {
 public:
  LogRestore(LocalReplica& local, PartitionLog& log) : local_(local), log_(log) {}

  /// The next offset that the log needs; at or above the cut's end if only the seal is missing. nullopt if the log is sealed,
  /// or `state` has no cut.
  std::optional<Offset> missing_from(const meta::TierState& state) const;
  /// Appends and syncs the batches that were read at missing_from(), and seals the log at the cut. The partition must follow
  /// no leader in `epoch`. Blocks. Errors: not_leader_or_follower, and those of the disk.
  Status append(const meta::TierState& state, LeaderEpoch epoch, ByteView batches);

 private:
  Offset start_locked(const meta::TierState& state) const;

  LocalReplica& local_;
  PartitionLog& log_;
};

}  // namespace millrace::partition
