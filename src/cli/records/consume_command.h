// `millrace consume`: records as text.
#pragma once

#include <cstdint>
#include <string>

#include "cli/context.h"
#include "cli/records/schema_records.h"

namespace millrace::cli {

struct Consume {
  std::string topic;
  std::string from;  // see arguments.h; empty: the group's committed offsets, else the beginning
  std::string group;
  std::string partitions;  // "0,3,5-7"; empty: all
  int64_t count = -1;      // stop after so many records; -1: no limit
  bool exit_at_end = false;
  std::string format = "%s\\n";
  bool read_committed = false;
  RecordSchemas schemas;
  bool skip_invalid = false;  // records that cannot be read with a schema
};

ExitCode run(const Consume& options, const CommandContext& context);

}  // namespace millrace::cli
