// Carries out moves of partitions, a limited number at a time, and waits until they are finished. All state
// is in the cluster: an interrupted command loses nothing, and continues with the rest when it is repeated.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "cli/cluster_state.h"
#include "cli/exit_codes.h"
#include "cli/placement_plan.h"

namespace millrace::cli {

inline constexpr int32_t kMovesAtOnce = 20;

struct MoveLimits {
  size_t at_once = kMovesAtOnce;  // partitions that are moved at the same time
  int64_t deadline_mono_ms = 0;
};

struct MoveReport {
  size_t done = 0;
  size_t unfinished = 0;  // not finished before the deadline
  std::vector<std::pair<client::TopicPartition, Error>> failed;

  bool whole() const { return unfinished == 0 && failed.empty(); }
};

/// Starts the moves in order, waits for them and shows progress. A topic that is deleted meanwhile counts as
/// done. Errors: cancelled, and errors for which is_passing() is false.
Result<MoveReport> carry_out(Session& session, const std::vector<PartitionMove>& moves,
                             const MoveLimits& limits);
/// Cancels running moves. Returns the result for each partition, in the order given.
Result<std::vector<std::pair<client::TopicPartition, Error>>> cancel_moves(
    Session& session, const std::vector<client::TopicPartition>& partitions);

/// The result for one partition; election_not_needed is not a failure.
struct Election {
  client::TopicPartition partition;
  ErrorCode error = ErrorCode::none;
  std::string message;
};
/// Elects leaders for `which` (nullopt: all partitions that need an election). Errors: as for carry_out().
Result<std::vector<Election>> elect_leaders(Session& session,
                                            const std::optional<std::vector<client::TopicPartition>>& which,
                                            bool unclean, int64_t deadline_mono_ms);

/// Prints what has failed or is unfinished; returns the exit code.
ExitCode complain_about(const MoveReport& report, int64_t timeout_ms);

}  // namespace millrace::cli
