// `millrace cluster`.
#pragma once

#include "cli/context.h"

namespace millrace::cli {

struct ClusterInfo {};
struct ClusterDirs {};

ExitCode run(const ClusterInfo& options, const CommandContext& context);
/// Shows the data directories of every broker: free space, state and partitions.
ExitCode run(const ClusterDirs& options, const CommandContext& context);

}  // namespace millrace::cli
