// `millrace cluster drain`, `undrain`, `decommission`, `rebalance`, `scale`, `replace` and `remove-voter`: commands that move
// replicas between brokers and change the voters of the metadata quorum. They wait until everything is done. If they are
// interrupted and repeated, they continue with the rest.
#pragma once

#include "cli/cluster/move_report.h"
#include "cli/context.h"

namespace millrace::cli {

struct ClusterDrain {
  int32_t node = -1;
  bool dry_run = false;
  int64_t throttle = 0;  // bytes per second; 0: none
  int32_t at_once = client::kMovesAtOnce;
};
struct ClusterUndrain {
  int32_t node = -1;
};

struct ClusterDecommission {
  int32_t node = -1;
  int32_t at_once = client::kMovesAtOnce;
};
struct ClusterRebalance {
  bool dry_run = false;
  int64_t throttle = 0;  // bytes per second; 0: none
  int32_t at_once = client::kMovesAtOnce;
};
struct ClusterScale {
  int32_t brokers = 0;
  int32_t first_id = -1;  // of the consecutive ids that remain; -1: the lowest registered ids remain
  bool drain_only = false;
  bool skips_rebalance = false;
  ClusterRebalance moves;
};
struct ClusterReplace {
  int32_t node = -1;
};

struct ClusterRemoveVoter {
  int32_t node = -1;
};

Result<ExitCode> execute(const ClusterDrain& options, const CommandContext& context);
Status execute(const ClusterUndrain& options, const CommandContext& context);
Status execute(const ClusterRemoveVoter& options, const CommandContext& context);
Result<ExitCode> execute(const ClusterDecommission& options, const CommandContext& context);
Result<ExitCode> execute(const ClusterRebalance& options, const CommandContext& context);
Result<ExitCode> execute(const ClusterScale& options, const CommandContext& context);
Result<ExitCode> execute(const ClusterReplace& options, const CommandContext& context);

}  // namespace millrace::cli
