// Parses what users write on the command line for offsets, times, pairs and lists of partitions.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "client/topic_partition.h"

namespace millrace::cli {

/// Where to begin reading a partition.
struct OffsetSpec {
  enum class Kind : uint8_t {
    beginning,
    end,
    offset,      // `value` is an offset
    before_end,  // the last `value` records
    timestamp,   // the first record at or after `value`, Unix ms
  };
  Kind kind = Kind::beginning;
  int64_t value = 0;
  bool operator==(const OffsetSpec&) const = default;
};

/// "beginning", "end", "42", "-10" (ten before the end), "@TIME". Errors: invalid_argument.
Result<OffsetSpec> parse_offset_spec(std::string_view text, int64_t wall_now_ms);
/// Unix milliseconds ("1700000000000"), "2026-11-21", "2026-11-21T13:45:00[.123][Z|+01:00]" (UTC if no zone
/// is given), or a time before now such as "-15m" (see units.h). Errors: invalid_argument.
Result<int64_t> parse_time(std::string_view text, int64_t wall_now_ms);

/// Splits "key=value" at the first '='. Errors: invalid_argument.
Result<std::pair<std::string, std::string>> parse_pair(std::string_view text);
/// The same for a configuration key or a quota, whose value may have a unit: "retention.ms=7d".
Result<std::pair<std::string, std::string>> parse_setting(std::string_view text);
/// Parses "topic" or "topic:0,3,5-7". An empty list means all partitions. Errors: invalid_argument.
Result<std::pair<std::string, std::vector<int32_t>>> parse_topic_partitions(std::string_view text);
/// The new replicas for some partitions of a topic.
struct ReassignmentSpec {
  std::string topic;
  std::vector<int32_t> partitions;
  std::vector<int32_t> replicas;
  bool operator==(const ReassignmentSpec&) const = default;
};
/// "topic:0=1,2,3" or "topic:0,4-6=1,2,3". Errors: invalid_argument.
Result<ReassignmentSpec> parse_reassignment(std::string_view text);
/// "0,3,5-7". Errors: invalid_argument.
Result<std::vector<int32_t>> parse_partitions(std::string_view text);
/// "0", "1", or -1 for "all" and "-1". Errors: invalid_argument.
Result<int16_t> parse_acks(std::string_view text);

/// The content of a small file, or of standard input for "-". Errors: those of io::read_local_file().
Result<std::string> read_file_argument(const std::string& path);

}  // namespace millrace::cli
