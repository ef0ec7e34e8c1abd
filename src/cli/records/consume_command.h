// `millrace consume`: records as text.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/context.h"
#include "cli/records/schema_records.h"

namespace millrace::cli {

struct Consume {
  std::vector<std::string> topics;
  bool regex = false;  // `topics` are patterns
  std::string from;    // see arguments.h; empty: the group's committed offsets, else the beginning
  std::string until;   // the first offset that is not read, as `from`; empty: none
  std::string group;
  std::string partitions;  // "0,3,5-7"; empty: all
  int64_t count = -1;      // stop after so many records; -1: no limit
  bool exit_at_end = false;
  std::string format = "%s\\n";
  bool raw = false;  // a terminal gets the stored bytes, too
  bool read_committed = true;
  std::string grep;  // empty: all records
  RecordSchemas schemas;
  bool skip_invalid = false;  // records that cannot be read with a schema

  bool follows() const { return count < 0 && !exit_at_end && until.empty(); }
};

Result<ExitCode> execute(const Consume& options, const CommandContext& context);

}  // namespace millrace::cli
