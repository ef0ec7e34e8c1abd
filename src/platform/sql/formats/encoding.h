// Encoding: how some columns are written as the key or the value of a record.
#pragma once

#include "platform/sql/expression/type.h"
#include "platform/sql/formats/schemas.h"

namespace millrace::sql {

enum class DataFormat : uint8_t {
  none,
  kafka,
  delimited,
  json,
  json_sr,
  avro,
  protobuf,
  protobuf_nosr,
  internal,  ///< of stores and repartition topics; statements cannot name it
};

/// "JSON_SR".
std::string_view format_name(DataFormat format);
std::optional<DataFormat> data_format_from_name(std::string_view name);

/// How a Protobuf scalar holds NULL.
enum class ProtobufNulls : uint8_t { as_default, optional, wrapper };

struct Encoding {
  DataFormat format = DataFormat::kafka;
  std::vector<SqlField> columns{};
  bool wrapped = true;  ///< false: the only column is written without a record around it
  char delimiter = ',';
  ProtobufNulls nulls = ProtobufNulls::as_default;
  serde::RecordPart part = serde::RecordPart::value;
  // For the formats that use the registry.
  std::string subject{};
  std::string schema_name{};           ///< of the Avro record or Protobuf message; can be empty
  std::optional<int32_t> schema_id{};  ///< to write with; default: a schema made from the columns
  /// For INTERNAL: type() with its fields in the order in which they are written, if that is another.
  std::optional<SqlType> stored_type{};
  /// For the key of a table with a group for NULL. A compacted topic needs a key in each record, so a NULL in the only
  /// column is written as null_key(). same_bytes() ignores this.
  bool holds_null = false;

  /// The type of the schemas, if this format uses the registry.
  std::optional<serde::Format> registry_format() const;
  /// A STRUCT of the columns, or the type of the unwrapped column.
  SqlType type() const { return wrapped ? SqlType::structure(columns) : columns[0].type; }
  /// Whether the format has bytes for a NULL in the only column.
  bool can_hold_null() const;
  /// Those bytes for an unwrapped column: JSON's null, or else two zeros, which are no number and no text of PostgreSQL.
  ByteView null_key() const;
  /// Whether both write equal rows as equal bytes.
  bool same_bytes(const Encoding& other) const;
  /// INVALID_ARGUMENT with advice if the format cannot hold the columns.
  Status check() const;
  /// The schema made from the columns, for the formats that have schemas.
  Result<NewSchema> generate_schema() const;
};

/// For the keys of stores and repartition topics: KAFKA if that can hold the columns.
Encoding internal_key(std::vector<SqlField> columns);
Encoding internal_value(std::vector<SqlField> columns);

}  // namespace millrace::sql
