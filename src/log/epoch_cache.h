// The start offset of every leader epoch, for truncation by epoch (KIP-101, KIP-279, KIP-320). One small
// entry per epoch. Stored in the text file leader-epoch-checkpoint ("0\n", count, "epoch offset" lines).
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/result.h"

namespace millrace::log {

struct EpochStart {
  LeaderEpoch epoch = kNoLeaderEpoch;
  Offset start_offset = kNoOffset;
  bool operator==(const EpochStart&) const = default;
};

/// The answer to OffsetForLeaderEpoch; both fields are -1 if it is unknown.
struct EpochEnd {
  LeaderEpoch epoch = kNoLeaderEpoch;
  Offset end_offset = kNoOffset;
  bool operator==(const EpochEnd&) const = default;
};

class EpochCache {
 public:
  static Result<EpochCache> parse(std::string_view file);
  std::string encode() const;

  /// Records that `epoch` begins at `start`. Does nothing if it is already the latest epoch; otherwise
  /// removes the entries that contradict it (same or later epoch, same or later start). Returns true if
  /// anything changed.
  bool assign(LeaderEpoch epoch, Offset start);
  /// The log now ends at `end`: drops entries that begin at or after it. Returns true if anything changed.
  bool truncate_from_end(Offset end);
  /// The log now starts at `start`: drops epochs that ended before it. The epoch that contains `start` then
  /// begins at `start`.
  bool truncate_from_start(Offset start);
  void clear() { entries_.clear(); }

  std::optional<EpochStart> latest() const;
  LeaderEpoch latest_epoch() const { return entries_.empty() ? kNoLeaderEpoch : entries_.back().epoch; }
  /// Epoch of the record at `offset`; kNoLeaderEpoch if it lies before the first entry.
  LeaderEpoch epoch_of(Offset offset) const;
  /// The end of epoch `requested`. The latest epoch ends at `log_end`. An epoch below the first known one
  /// gives (requested, first start). An epoch above all known ones is unknown. Otherwise the result is the
  /// greatest known epoch <= requested, with the start offset of the following epoch.
  EpochEnd end_offset_for(LeaderEpoch requested, Offset log_end) const;

  const std::vector<EpochStart>& entries() const { return entries_; }

 private:
  std::vector<EpochStart> entries_;  // epochs and starts ascending
};

}  // namespace millrace::log
