// Reports the outcome of partition moves to the user.
#pragma once

#include "cli/exit_codes.h"
#include "client/admin/reassignment.h"

namespace millrace::cli {

/// Prints what has failed or is unfinished; returns the exit code.
ExitCode complain_about(const client::MoveReport& report, int64_t timeout_ms);

}  // namespace millrace::cli
