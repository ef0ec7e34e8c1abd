// The offsets of a partition that clients see, and the conditions under which a request may read them.
#pragma once

#include "base/ids.h"
#include "log/compaction/compaction_horizon.h"

namespace millrace::partition {

/// How far a reader may read: to the high watermark, to the last stable offset, or (a replica) to the log end
/// offset.
enum class Isolation : uint8_t { read_uncommitted = 0, read_committed = 1, replica = 2 };

/// The offsets that a response reports, all read at the same moment.
struct Offsets {
  Offset log_start{0};    ///< of both tiers; for Isolation::replica it equals `local_start`
  Offset local_start{0};  ///< where the log on this broker begins
  Offset high_watermark{0};
  Offset last_stable{0};
  Offset log_end{0};
  /// False until the high watermark has reached the start of the current leader epoch: before that, records
  /// committed by earlier leaders may lie above it. ListOffsets(latest) then answers OFFSET_NOT_AVAILABLE.
  bool end_known = true;
  /// Set only by reads with Isolation::replica; see replica::FetchAnswer.
  log::CompactionHorizon horizon{};
  uint64_t removals = 0;
};

/// The current leader epoch given in a Fetch, ListOffsets or OffsetForLeaderEpoch request; -1: not checked.
struct EpochCheck {
  LeaderEpoch current = kNoLeaderEpoch;
  /// True if a follower may answer, too (a consumer's fetch, KIP-392).
  bool from_follower = false;
};

}  // namespace millrace::partition
