// The commands of docs/operating/monitoring.md: `millrace top`, `group explain` and `debug-bundle`.
#pragma once

#include <string>

#include "cli/context.h"

namespace millrace::cli {

struct Top {
  double interval_s = 2;
  int32_t count = 0;  // screens to show; 0: until Ctrl-C on a terminal, otherwise one
  int32_t rows = 8;   // of each table but that of the brokers
};
struct GroupExplain {
  std::string group;
  double seconds = 10;  // between the two readings; clients commit every five seconds by default
};
struct DebugBundle {
  std::string file;    // empty: a name with the current time
  double seconds = 5;  // between the two readings of the metrics
};

Status execute(const Top& options, const CommandContext& context);
Status execute(const GroupExplain& options, const CommandContext& context);
Status execute(const DebugBundle& options, const CommandContext& context);

}  // namespace millrace::cli
