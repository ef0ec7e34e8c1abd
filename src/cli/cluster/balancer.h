// `millrace cluster balance`: moves replicas continuously, as brokers are added, are lost or fill up
// (docs/operating/balancing.md). client/admin/moves/balance_plan.h chooses the moves.
#pragma once

#include "cli/context.h"
#include "client/admin/moves/reassignment.h"

namespace millrace::cli {

struct ClusterBalance {
  double interval_seconds = 30;
  double lost_after_seconds = 1800;
  int32_t disk_limit_percent = 80;
  int64_t throttle = 50'000'000;  // bytes per second
  int32_t at_once = client::kMovesAtOnce;
};

/// Runs until it is interrupted. After an error of the cluster, it tries again.
Status execute(const ClusterBalance& options, const CommandContext& context);

}  // namespace millrace::cli
