// Reports the progress and the outcome of partition moves to the user.
#pragma once

#include "cli/exit_codes.h"
#include "cli/session.h"
#include "client/admin/moves/reassignment.h"

namespace millrace::cli {

/// client::carry_out(). A terminal shows the partitions and the bytes that have been moved, and the time left.
Result<client::MoveReport> carry_out_with_progress(Session& session,
                                                   const std::vector<client::PartitionMove>& moves,
                                                   const client::MoveLimits& limits);
/// Prints what has failed or is unfinished; returns the exit code.
ExitCode complain_about(const client::MoveReport& report, int64_t timeout_ms);

}  // namespace millrace::cli
