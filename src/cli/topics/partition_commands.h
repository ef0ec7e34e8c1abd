// `millrace partition`.
#pragma once

#include <string>
#include <vector>

#include "cli/cluster/move_report.h"
#include "cli/context.h"

namespace millrace::cli {

struct PartitionReassign {
  std::vector<std::string> moves;  // TOPIC:P=1,2,3; with `cancel` TOPIC or TOPIC:P
  bool cancel = false;
  int64_t throttle = 0;  // bytes per second; 0: no limit
  int32_t at_once = client::kMovesAtOnce;
  bool yes = false;
};
struct PartitionElect {
  std::vector<std::string> partitions;  // TOPIC or TOPIC:P; empty: all partitions that need an election
  bool preferred = false;               // the default
  bool unclean = false;
  bool all = false;  // with `unclean`: every partition without a leader
  bool dry_run = false;
  bool yes = false;
};

struct PartitionReset {
  std::vector<std::string> partitions;  // TOPIC or TOPIC:P
  bool yes = false;                     // false: only say what would be lost
};
struct PartitionList {
  bool reassigning = false;
  bool under_replicated = false;
  bool leaderless = false;
};

Result<ExitCode> execute(const PartitionReassign& options, const CommandContext& context);
Result<ExitCode> execute(const PartitionElect& options, const CommandContext& context);
Result<ExitCode> execute(const PartitionReset& options, const CommandContext& context);
Status execute(const PartitionList& options, const CommandContext& context);

}  // namespace millrace::cli
