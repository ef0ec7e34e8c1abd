// `millrace doctor`: checks whether this machine and a configuration suit a node, and says what to change. It
// changes nothing, and works before the first start as well as beside the running node.
#pragma once

#include "server/daemon.h"

namespace millrace::server {

/// Prints the findings. Returns 1 if one of them is an error, and 0 if there are at most warnings.
int run_doctor(const DaemonOptions& options, bool json);

}  // namespace millrace::server
