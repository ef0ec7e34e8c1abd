// Carries out moves of partitions, a limited number at a time, and waits until they are finished. All state
// is in the cluster: an interrupted command loses nothing, and continues with the rest when it is repeated.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "client/admin/cluster/cluster_state.h"
#include "client/admin/moves/placement_plan.h"
#include "wire/election_type.h"

namespace millrace::client {

inline constexpr int32_t kMovesAtOnce = 20;

struct MoveLimits {
  size_t at_once = kMovesAtOnce;  // partitions that are moved at the same time
  int64_t deadline_mono_ms = 0;
  /// If positive, the moves are throttled (replication_throttle.h). That ends when none of them is unfinished.
  int64_t bytes_per_second = 0;
};

struct MoveReport {
  size_t done = 0;
  size_t unfinished = 0;  // not finished before the deadline
  std::vector<std::pair<TopicPartition, Error>> failed;

  bool whole() const { return unfinished == 0 && failed.empty(); }
};

/// Starts the moves in order and waits for them. A topic that is deleted meanwhile counts as
/// done. After somebody has cancelled a move, no further one starts. `progress` gets a status line repeatedly, and an empty one at the end.
/// Errors: cancelled, and errors for which is_transient() is false.
Result<MoveReport> carry_out(Session& session, const std::vector<PartitionMove>& moves,
                             const MoveLimits& limits,
                             const std::function<void(const std::string&)>& progress);
/// Cancels running moves. Returns the result for each partition, in the order given.
Result<std::vector<std::pair<TopicPartition, Error>>> cancel_moves(
    Session& session, const std::vector<TopicPartition>& partitions);

/// The result for one partition; election_not_needed is not a failure.
struct Election {
  TopicPartition partition;
  ErrorCode error = ErrorCode::none;
  std::string message;
};
/// Elects leaders for `which` (nullopt: all partitions that need an election). Errors: as for carry_out().
Result<std::vector<Election>> elect_leaders(Session& session,
                                            const std::optional<std::vector<TopicPartition>>& which,
                                            wire::ElectionType type, int64_t deadline_mono_ms);

}  // namespace millrace::client
