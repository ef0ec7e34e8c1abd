// A leader's log while a restore point or a branch waits for its upload. DeleteRecords hides records from clients as usual, but the
// files keep what the cut needs, and the upload can still read it. Thread-safe. It has no state; Partition::held() creates it.
#pragma once

#include <optional>

#include "partition/partition_log.h"
#include "partition/verified_reads.h"

namespace millrace::partition {

class HeldLog {
 public:
  HeldLog(LocalReplica& local, PartitionLog& log) : local_(local), log_(log) {}

  /// Replaces the hold.
  void set(const std::optional<LogHold>& hold);
  /// As Partition::offsets(), but `local_start` and `last_stable` also count the hidden records that the hold has kept.
  Result<Offsets> offsets(EpochCheck check) const;
  /// As Partition::fetch_cold() with Isolation::read_committed, also below the log start. Blocks.
  Result<Fetched> read(Offset from, size_t bytes_max, EpochCheck check);

 private:
  Offsets offsets_locked() const;

  LocalReplica& local_;
  PartitionLog& log_;
};

}  // namespace millrace::partition
