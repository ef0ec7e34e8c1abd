// What the connectors share that write the values of records as JSON.
#pragma once

#include "platform/connect/api/record.h"
#include "platform/connect/api/schemas.h"

namespace millrace::connectors {

/// Appends the datum as the JSON converter does without schemas, but a decimal as a number. Error: invalid_record.
Status append_plain_json(connect::Datum datum, std::string& out);

/// ISO 8601 in UTC, also before 1970, for a value of Connect's Date ("2024-05-17"), Time ("13:45:00.000") or Timestamp
/// ("2024-05-17T13:45:00.000Z"). A finer unit has more digits, and a local timestamp has no Z. Empty for another logical
/// type, and for a Time that is not within a day.
std::string iso_text(serde::Logical logical, int64_t number);

/// For a writer that walks through a value, before each part. `bytes` is what it has written for this record.
/// Removes the optional from the schema. Error: invalid_record, if the part does not fit its schema or exceeds a limit.
Status enter_part(connect::Datum& part, int depth, size_t bytes);
/// An element of an array, a field of a struct, or a key (even index) or value of a map, after enter_part(`whole`).
connect::Datum part_at(connect::Datum whole, size_t index);

}  // namespace millrace::connectors
