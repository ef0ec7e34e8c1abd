// `millrace cluster status`.
#pragma once

#include "cli/context.h"

namespace millrace::cli {

struct ClusterStatus {};

/// Shows the nodes, the metadata quorum, the health of partitions and the free space in data directories.
Status execute(const ClusterStatus& options, const CommandContext& context);

}  // namespace millrace::cli
