// Reads the files of a partition for the `dump` command, which prints them. Never writes; continues after
// damage where possible.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/result.h"
#include "io/disk.h"
#include "log/segment/batch_header.h"

namespace millrace::log {

struct DumpedBatch {
  BatchHeader header;
  uint64_t position = 0;
  bool crc_matches = true;
  ByteView bytes;  // valid only during the callback
};

struct SegmentDump {
  uint64_t batches = 0;
  uint64_t records = 0;
  uint64_t valid_bytes = 0;  // up to the first damage
  uint64_t zero_bytes = 0;   // after the last batch, up to the end of the file; a broker writes them ahead
  uint64_t file_bytes = 0;
  Offset first_offset = kNoOffset;
  Offset next_offset = kNoOffset;
  int64_t max_timestamp = -1;
  std::vector<std::string> problems;  // sentences that name file and position; at most kMaxProblems
};

inline constexpr size_t kMaxProblems = 100;

/// Reads a .log file; `each` may be null. Damage is reported in the result; errors: not_found, io_error.
Result<SegmentDump> dump_segment(io::Disk& disk, const std::string& path,
                                 const std::function<void(const DumpedBatch&)>& each);

}  // namespace millrace::log
