// `millrace replay`: sends dead letters back, as the console does.
#pragma once

#include "cli/context.h"
#include "platform/search/record_query.h"
#include "platform/search/replay.h"

namespace millrace::cli {

struct Replay {
  std::string topic;
  search::RecordQuery::Terms query;
  std::string offsets;   // see search::parse_ranges(); empty: all committed records
  std::string topic_id;  // to which the offsets belong; empty: any
  search::ReplayOptions how;
  bool execute = false;
};

Status execute(const Replay& options, const CommandContext& context);

}  // namespace millrace::cli
