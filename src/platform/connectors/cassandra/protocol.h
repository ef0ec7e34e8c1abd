// The notation and the results of Cassandra's native protocol, version 4 (native_protocol_v4.spec, sections 3 and 4.2.5).
#pragma once

#include <vector>

#include "base/binary/byte_reader.h"
#include "base/result.h"

namespace millrace::connectors::cassandra {

enum class TypeId : uint16_t {
  custom,
  ascii,
  bigint,
  blob,
  boolean,
  counter,
  decimal,
  float64,
  float32,
  int32,
  timestamp = 11,
  uuid,
  text,
  varint,
  timeuuid,
  inet,
  date,
  time,
  smallint,
  tinyint,
  list = 32,
  map,
  set,
  udt = 48,
  tuple
};

/// A column, a bind marker, or a part of one.
struct Column {
  std::string name{};
  TypeId type = TypeId::custom;
  std::vector<Column> parts{};  ///< the element; the key and the value; the fields
  size_t dimensions = 0;        ///< of a vector of floats, which is a custom type in version 4
};

struct Prepared {
  std::string id;
  std::vector<Column> markers;
};

/// A null cell is empty.
using Rows = std::vector<std::vector<std::string>>;

// The lengths of values that have no bytes.
inline constexpr int64_t kNull = -1;
inline constexpr int64_t kUnset = -2;

/// The last `width` bytes, big-endian.
void put_number(int64_t number, size_t width, std::string& out);
/// After their length in `width` bytes.
void put_sized(std::string_view bytes, size_t width, std::string& out);
/// The reverse. A negative length gives no bytes.
std::string_view take_sized(ByteReader& in, size_t width);

/// A name in CQL, or with a single quote a text.
inline std::string in_quotes(std::string_view text, char quote = '"') {
  std::string out(1, quote);
  for (const char c : text) out.append(c == quote ? 2 : 1, c);
  return out + quote;
}

// From the body of a RESULT. Error: parse_error.
Result<Prepared> parse_prepared(std::string_view body);
/// Each row has `columns` cells, at least one.
Result<Rows> parse_rows(std::string_view body, size_t columns);
/// From the body of an ERROR: unavailable(), permission_denied, invalid_record (a bound value is at fault), invalid_config.
Error parse_error(std::string_view body);

}  // namespace millrace::connectors::cassandra
