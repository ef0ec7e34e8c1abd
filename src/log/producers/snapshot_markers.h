// Finds the transaction markers that compaction must keep because a producer snapshot has their transaction
// as open. Without the marker, a replay from that snapshot would leave the transaction open for ever, and the
// last stable offset would never advance.
#pragma once

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "io/disk.h"

namespace millrace::log {

class SnapshotMarkers {
 public:
  /// `snapshots`: the offsets of the snapshot files in the log's `directory`, ascending.
  SnapshotMarkers(io::Disk& disk, std::string directory, std::vector<Offset> snapshots)
      : disk_(disk), directory_(std::move(directory)), snapshots_(std::move(snapshots)) {}

  /// True if the producer's marker at `offset` must stay. Call it for every marker of the log, in order; an
  /// earlier marker may be asked for again. Blocks. Errors: io_error.
  Result<bool> needed(ProducerId producer, Offset offset);

 private:
  Status read(Offset snapshot);

  io::Disk& disk_;
  std::string directory_;
  std::vector<Offset> snapshots_;
  size_t next_snapshot_ = 0;
  Offset last_marker_ = kNoOffset;
  std::set<ProducerId> open_;  // in a snapshot that was read, and no marker has followed yet
  std::set<Offset> needed_;
};

}  // namespace millrace::log
