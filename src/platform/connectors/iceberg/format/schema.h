// The schema of a table. Source: the Iceberg Table Spec, "Schemas and Data Types" and appendices A and C.
//
// A row is a serde::Value: a date is days, times and timestamps are microseconds, and a uuid is 16 bytes.
#pragma once

#include "platform/serde/json/document.h"
#include "platform/serde/schema.h"

namespace millrace::connectors::iceberg {

enum class Type : uint8_t {
  boolean,
  int32,
  int64,
  float32,
  float64,
  date,
  time,
  timestamp,
  timestamptz,
  string,
  uuid,
  binary,
  fixed,
  decimal,
  structure,
  list,
  map
};

/// A column, a part of one, or the struct of a whole row.
struct Field {
  int32_t id = 0;  ///< 0 for a row, and for a new field
  std::string name{};
  Type type = Type::structure;
  bool required = false;
  bool identifies = false;  ///< is in identifier-field-ids
  int32_t size = 0;         ///< the bytes of a fixed, or the digits of a decimal
  int16_t scale = 0;
  std::optional<std::string> doc{};
  std::vector<Field> children{};  ///< a list has `element`; a map has `key` and `value`

  bool operator==(const Field&) const = default;
  /// The index into `children`. An exact match comes first.
  std::optional<size_t> find(std::string_view child, bool ignore_case) const;
  /// "long", "decimal(9, 2)", "struct".
  std::string type_name() const;
};

/// Error: corrupt, also for the types of format 3.
Result<Field> parse_schema(const serde::Json& schema);
/// JSON text.
std::string print_schema(const Field& row, int64_t schema_id);
/// Gives each new field the next number after `last_id`.
void assign_ids(Field& row, int32_t& last_id);
/// For parquet::Layout.
const serde::Schema* file_schema(const Field& field, serde::SchemaPool& pool);

/// The elements of an array in an object; none if there is no such array.
std::span<const serde::Json> elements_of(const serde::Json& object, std::string_view key);
/// corrupt, for what a catalog or a metadata file has.
Error bad_metadata(std::string_view what);

}  // namespace millrace::connectors::iceberg
