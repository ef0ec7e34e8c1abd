// Plain JSON records, read with simdjson, in the conventions of ksqlDB and Connect: bytes are base64, decimals
// are numbers, dates and times are their integers, variants have no wrapper, and a map whose keys are not
// strings is an array of pairs.
#pragma once

#include <memory>
#include <string>

#include "base/strings/json_string.h"
#include "platform/serde/codec.h"

namespace millrace::serde {

struct JsonOptions {
  bool ignore_case = false;  ///< of ASCII letters in field names
  bool coerce = false;       ///< read numbers and booleans from strings, and any JSON as a string
  /// With the two others, it reads as SQL does. Text that is not valid gets a second try (json/repair.h). A member
  /// fills only the field with its own name, or with that name in upper case. JSON that becomes a string is compact,
  /// and a time must be within a day.
  bool lenient = false;
  /// With `coerce`: the value of a date, time or timestamp from a string that is not a number.
  std::optional<int64_t> (*parse_time)(Logical, std::string_view) = nullptr;
};

/// Unknown members are skipped. An absent field has its default, or is null if it is nullable. A variant
/// takes the branch that fits and skips the fewest members. With Type::any, a number becomes a decimal if an int64 or
/// a double would change it.
std::unique_ptr<Decoder> json_decoder(const Schema& schema, const Projection& projection = {},
                                      JsonOptions options = {});
/// Reads Type::any.
std::unique_ptr<Decoder> schemaless_json_decoder();
std::unique_ptr<Encoder> json_encoder(const Schema& schema);

Status append_json(const Schema& schema, Value value, std::string& out);
/// Without a schema, a record is written as an array.
Status append_json(Value value, std::string& out);
using millrace::append_json_string;
/// The shortest text that reads back as the same `type` (float32 or float64), laid out as Java does: 1.0,
/// 1.0E10. "NaN", "Infinity" and "-Infinity" are strings.
void append_json_real(double number, Type type, std::string& out);

}  // namespace millrace::serde
