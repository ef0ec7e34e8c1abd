// The well-known types that have notations of their own in JSON, such as Timestamp and Any.
#pragma once

#include "platform/serde/protobuf/file.h"
#include "platform/serde/time/time.h"

namespace millrace::serde::protobuf {

// Both use libprotobuf's converter, which is slow: it describes the whole type again for each message, and searches
// its fields one by one. Both append to `out`. Errors: INVALID_RECORD.
Status well_known_to_json(const pb::Descriptor& type, ByteView data, std::string& out);
Status well_known_from_json(const pb::Descriptor& type, Value json, Bytes& out);

/// False, and nothing is appended, if the time is outside the range of a Timestamp.
bool append_timestamp_json(Time time, std::string& out);
/// Reads the usual spellings of RFC 3339. For other text, well_known_from_json() decides.
std::optional<Time> usual_timestamp(std::string_view text);
// The same for a Duration, whose seconds and nanoseconds have the same sign.
bool append_duration_json(Time length, std::string& out);
std::optional<Time> usual_duration(std::string_view text);

}  // namespace millrace::serde::protobuf
