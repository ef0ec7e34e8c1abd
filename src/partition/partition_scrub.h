// Gives the background checksum check (log/inspect/scrub.h) access to a partition's log, while the partition serves
// requests. Thread-safe. It has no state; Partition::scrub() creates it.
#pragma once

#include <memory>
#include <optional>

#include "log/log.h"

namespace millrace::partition {

class LocalReplica;
class LogRest;
class PartitionLog;

class PartitionScrub {
 public:
  PartitionScrub(LocalReplica& local, PartitionLog& log, LogRest& rest)
      : local_(local), log_(log), rest_(rest) {}

  /// The next closed segment to verify, from offset `from` on. May open the log, and blocks then.
  std::optional<log::ScrubTarget> target(Offset from);
  /// Records damage that was found in a target's `file`. Returns false if the damage is known already, the
  /// file no longer belongs to the log, or the log is not open.
  bool note_damage(log::DamagedRange range, const std::shared_ptr<const io::File>& file);
  /// Writes new index files for the segment that begins at `base`. Blocks. Errors: those of its files.
  Status rebuild_indexes_of(Offset base);
  /// Rebuilds the transaction indexes of the segments with the offsets `first` to `last`, and replaces their
  /// files. Blocks. Errors: corrupt (a segment), no_space, io_error.
  Status rebuild_txn_indexes(Offset first, Offset last);
  /// The number of known damaged ranges; 0 while the log is not open.
  size_t damaged_ranges() const;

 private:
  LocalReplica& local_;
  PartitionLog& log_;
  LogRest& rest_;
};

}  // namespace millrace::partition
