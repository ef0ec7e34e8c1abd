// Between SQL types and the schemas that other programs have registered.
#pragma once

#include "platform/serde/parsed_schema.h"
#include "platform/sql/expression/type.h"

namespace millrace::sql {

/// The message indexes of a Protobuf message; empty for other formats and for an empty name.
Result<std::vector<int32_t>> message_path(const serde::ParsedSchema& schema, const std::string& name);

/// Schema inference. Fields that contain their own record are left out. Avro's local times, and those that are
/// finer than milliseconds, are BIGINT. Errors: INVALID_ARGUMENT.
Result<SqlType> infer_type(const serde::Schema& schema, serde::Format format, bool keep_case);

/// Whether the fields of a STRUCT have the names that Connect gives to the branches of a union of JSON Schema.
bool is_json_union(const SqlType& type);

/// Converts values between a SQL type and a schema, which must outlive it. Fields match by name, in any case;
/// numbers widen, and times change their unit. A value that does not fit gives INVALID_RECORD.
class SchemaMapping {
 public:
  SchemaMapping(SqlType type, const serde::Schema& schema);

  Result<Value> to_sql(Value value, Arena& arena) const;
  Result<Value> from_sql(Value value, Arena& arena) const;

  /// Whether both are records with the same fields in the same order, and no value needs a conversion. Text must
  /// still be made UTF-8, and a NULL may stand for a default.
  bool is_identity() const;
  /// Whether the schema has a place for each field of the type, at all levels.
  bool complete() const;
  /// Whether the JSON of the schema has another shape than that of the type: a map as an array, or a union.
  bool reshapes() const;
  /// The path of a field that needs a value, has no default, and matches no field of the type. Can be empty.
  std::string unfilled_field() const;
  enum class Use : uint8_t { read, write };
  /// Names the first field that both have, but with types between which no value converts.
  Status check_types(Use use) const;
  /// How many units of the schema are a millisecond, in this field of the STRUCT, or else in the value itself.
  int64_t time_units(std::string_view field_name) const;
  /// The fields of a record that hold these fields of the STRUCT.
  serde::Projection projection(const std::vector<bool>& wanted) const;

 private:
  using Direction = Result<Value> (SchemaMapping::*)(Value, Arena&) const;

  static constexpr size_t kOneof = SIZE_MAX;

  void match_fields();
  /// Sets the fields of the schema's record that the STRUCT has.
  Status fill_fields(Value value, std::span<Value> fields, Arena& arena) const;
  Result<Value> scalar_to_sql(Value value, Arena& arena) const;
  Result<Value> struct_to_sql(Value value, Arena& arena) const;
  Result<Value> scalar_from_sql(Value value, Arena& arena) const;
  Result<Value> struct_from_sql(Value value, Arena& arena) const;
  Result<std::span<Value>> convert_items(std::span<const Value> items, Direction direction,
                                         Arena& arena) const;
  Error mismatch() const;
  Error out_of_range() const;

  SqlType type_;
  const serde::Schema* schema_;       // T for an optional T
  std::vector<SchemaMapping> parts_;  // the element, the key and the value, or the fields that match
  // If this is a field of a STRUCT:
  bool same_values_ = false;  // no value needs a conversion or a check, except text for being UTF-8
  size_t sql_index_ = 0;
  size_t schema_index_ =
      0;  // kOneof: a STRUCT of the members of a oneof, which are fields of the same record
};

}  // namespace millrace::sql
