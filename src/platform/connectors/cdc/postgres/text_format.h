// PostgreSQL's text output as Debezium's values. Pure. Snapshot and stream both read this text, with DateStyle=ISO,
// IntervalStyle=iso_8601 and bytea_output=hex, so they cannot differ.
#pragma once

#include "platform/connectors/cdc/type_modes.h"

namespace millrace::connectors::cdc::postgres {

enum class Syntax : uint8_t {
  text,
  text_as_bytes,
  boolean,
  integer,
  float32,
  float64,
  numeric,
  money,
  bytea,
  bits,
  date,
  time,
  zoned_time,
  timestamp,
  zoned_timestamp,
  interval_micros,
  interval_text,
  hstore_json,
  hstore_map,
  // Those of geometry.cc.
  point,
  line,
  circle,
  box,
  segment,
  path,
  polygon,
  geometry,
  geography,
  vector,
  half_vector,
  sparse_vector,
};

struct TextFormat {
  Syntax syntax = Syntax::text;
  ValueForm form{};  ///< of a scalar, or of an array's elements
  /// After the point: the scale of a numeric or money, if it is fixed; the precision of a zoned timestamp.
  std::optional<int16_t> digits{};
  int16_t money_digits = 2;  ///< those of the server's lc_monetary
  bool is_array = false;
  char delimiter = ',';
};

/// The result does not refer to `text`. An array of several dimensions is a loss, and becomes one list.
/// Error: invalid_record; the message does not repeat the value.
Result<Value> decode_text(const TextFormat& format, std::string_view text, Arena& arena);

/// For the syntaxes from `point` on. Nothing if the text is malformed.
std::optional<Value> decode_geometry(Syntax syntax, std::string_view text, Arena& arena);
/// Pairs of hexadecimal digits.
std::optional<Value> value_of_hex(std::string_view digits, Arena& arena);

}  // namespace millrace::connectors::cdc::postgres
