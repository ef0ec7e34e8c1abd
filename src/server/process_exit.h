// Exit codes of a process that runs brokers.
#pragma once

#include "base/error.h"

namespace millrace::server {

constexpr int kExitFailed = 1;     // error at run time
constexpr int kExitConfig = 2;     // the configuration is wrong
constexpr int kExitDirectory = 3;  // the data directory belongs to another node or is in use
constexpr int kExitPort = 4;       // a port is taken
constexpr int kExitStorage = 5;    // every data directory failed while serving

/// The exit code for a start that failed with `error`.
int exit_code_of(const Error& error);
/// Prints the message to standard error, and returns exit_code_of(error).
int complain(const Error& error);

}  // namespace millrace::server
