// `millrace produce`: sends lines, or a file, as records.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cli/context.h"
#include "cli/records/schema_records.h"
#include "platform/registry/client/json_lines.h"

namespace millrace::cli {

struct Produce {
  std::string topic;
  std::string
      input;  // "lines", or "json": as `consume --json` prints them; empty: lines, unless they are such
  bool keep_partition = false;  // of JSON records
  bool any_order = false;       // their offsets may fall
  bool needs_topic = false;     // it is not created
  std::string key_separator;    // between key and value in a line; empty: the line is the value
  bool has_key = false;
  std::string key;                   // of every record
  std::vector<std::string> headers;  // key=value
  std::string file;                  // read instead of standard input
  bool lines = false;                // each line of the file is a record; else the file is one record
  bool tombstone = false;            // null values; each line is a key
  std::string compression = "none";
  std::string acks = "all";
  int32_t partition = -1;
  bool idempotent = false;  // --idempotent; implied by acks=all unless `may_repeat` is set
  bool may_repeat = false;  // --no-idempotent: retries may create duplicates
  int64_t timestamp_ms = -1;
  int64_t deliver_at_ms = -1;
  int64_t delay_ms = -1;           // from the time at which each record is read
  std::string encoding = "UTF-8";  // of lines; or "binary"
  bool empty_is_null = false;
  bool allows_expired = false;  // records that are older than the retention of the topic
  RecordSchemas schemas;
};

Status execute(const Produce& options, const CommandContext& context);

/// What --input json keeps from line to line.
struct JsonInput {
  registry::JsonLineReader reader{};
  registry::OffsetOrder order{};
  registry::JsonLine line{};  ///< the last one that was read
};

/// The record for one line, given without its newline. Errors: invalid_argument, and those of JsonInput.
Result<client::ProducerRecord> record_of_line(const Produce& options, std::string_view line, JsonInput& json);

}  // namespace millrace::cli
