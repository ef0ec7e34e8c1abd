// The exit codes of the tool's commands. --help prints the same table.
#pragma once

#include "base/error.h"

namespace millrace::cli {

enum class ExitCode : int {
  ok = 0,
  failed = 1,         // an error that has no code of its own
  usage = 2,          // the command line is invalid
  unreachable = 3,    // no broker answered
  not_found = 4,      // the topic, group, transaction, partition or file does not exist
  refused = 5,        // the broker refused the request
  damaged = 6,        // stored data are damaged
  unfinished = 7,     // the wait timed out; the operation continues in the cluster
  interrupted = 130,  // Ctrl-C before the work was done
};

inline constexpr const char* kExitCodesHelp =
    "Exit codes: 0 ok, 1 failed, 2 usage, 3 no broker reachable, 4 not found, 5 refused by the broker, 6 "
    "stored data are damaged, 7 not finished in time (the operation continues), 130 interrupted";

/// The exit code for an error.
ExitCode exit_code_of(const Error& error);

}  // namespace millrace::cli
