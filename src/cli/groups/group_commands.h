// `millrace group`.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/context.h"

namespace millrace::cli {

struct GroupList {
  std::string state;  // only groups in this state
  std::string sort = "name";
};
struct GroupDescribe {
  std::vector<std::string> groups;
};
struct GroupDelete {
  std::vector<std::string> groups;
  bool yes = false;
};
struct GroupResetOffsets {
  std::string group;
  std::vector<std::string> topics;  // "topic" or "topic:0,3"
  bool all_topics = false;          // all topics with committed offsets
  bool to_earliest = false;
  bool to_latest = false;
  int64_t to_offset = -1;
  std::string to_timestamp;
  bool shifts = false;
  int64_t shift_by = 0;
  std::vector<std::string> set;  // "topic:0=1001"
  bool execute = false;
  bool yes = false;
};

Status execute(const GroupList& options, const CommandContext& context);
Result<ExitCode> execute(const GroupDescribe& options, const CommandContext& context);
Result<ExitCode> execute(const GroupDelete& options, const CommandContext& context);
Result<ExitCode> execute(const GroupResetOffsets& options, const CommandContext& context);

}  // namespace millrace::cli
