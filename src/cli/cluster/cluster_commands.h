// `millrace cluster`.
#pragma once

#include "cli/context.h"

namespace millrace::cli {

struct ClusterInfo {};
struct ClusterDirs {};

Status execute(const ClusterInfo& options, const CommandContext& context);
/// Shows the data directories of every broker: free space, state and partitions.
Status execute(const ClusterDirs& options, const CommandContext& context);

}  // namespace millrace::cli
