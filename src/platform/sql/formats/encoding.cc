#include "platform/sql/formats/encoding.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/strings/text.h"
#include "platform/serde/avro/names.h"

namespace millrace::sql {
namespace {

constexpr char kDataFormatNames[][14] = {"NONE", "KAFKA",    "DELIMITED",     "JSON",    "JSON_SR",
                                         "AVRO", "PROTOBUF", "PROTOBUF_NOSR", "INTERNAL"};

bool is_kafka_primitive(const SqlType& type) {
  return !type.is_nested() && type.id() != TypeId::decimal && type.id() != TypeId::null;
}

/// What Connect's converters refuse in a type; empty if nothing.
std::string converter_obstacle(const Encoding& encoding, const SqlType& type) {
  if (type.id() == TypeId::map && type.key().id() != TypeId::string)
    return "only supports STRING keys in a MAP";
  const bool has_identifiers =
      type.id() == TypeId::structure && !encoding.schema_id &&
      (encoding.format == DataFormat::avro || encoding.format == DataFormat::protobuf);
  for (const SqlField& field : type.fields()) {
    std::string name = field.name;
    if (encoding.format == DataFormat::avro) std::ranges::replace(name, '.', '_');
    if (has_identifiers && serde::avro::legal_name(name) != name)
      return fmt::format(
          "cannot name a field `{}`, because a name has only letters, digits and '_', and no "
          "digit first",
          field.name);
    if (std::string inner = converter_obstacle(encoding, field.type); !inner.empty()) return inner;
  }
  return "";
}

/// Empty if the format can hold the columns.
std::string encoding_obstacle(const Encoding& encoding) {
  const DataFormat format = encoding.format;
  if (format == DataFormat::none) return "has no columns";
  if (format == DataFormat::kafka && encoding.columns.size() > 1) return "only supports a single column";
  for (const SqlField& column : encoding.columns) {
    if ((format == DataFormat::kafka && !is_kafka_primitive(column.type)) ||
        (format == DataFormat::delimited && column.type.is_nested()))
      return fmt::format("does not support the type {} of `{}`", type_name(column.type.id()), column.name);
  }
  if (std::string obstacle = converter_obstacle(encoding, encoding.type()); !obstacle.empty())
    return obstacle;
  if (format != DataFormat::protobuf_nosr && (!encoding.registry_format() || encoding.schema_id)) return "";
  const Result<NewSchema> schema = encoding.generate_schema();
  return schema ? "" : "cannot hold these columns: " + schema.error().message;
}

}  // namespace

std::string_view format_name(DataFormat format) {
  return kDataFormatNames[static_cast<size_t>(format)];
}

std::optional<DataFormat> data_format_from_name(std::string_view name) {
  for (size_t i = 0; i < static_cast<size_t>(DataFormat::internal); ++i) {
    if (upper_case(name) == kDataFormatNames[i]) return static_cast<DataFormat>(i);
  }
  return std::nullopt;
}

std::optional<serde::Format> Encoding::registry_format() const {
  if (format == DataFormat::avro) return serde::Format::avro;
  if (format == DataFormat::protobuf) return serde::Format::protobuf;
  if (format == DataFormat::json_sr) return serde::Format::json_schema;
  return std::nullopt;
}

bool Encoding::can_hold_null() const {
  if (columns.size() != 1) return false;
  if (wrapped) return format == DataFormat::internal;
  return format == DataFormat::json || format == DataFormat::delimited ||
         (format == DataFormat::kafka && columns[0].type.id() != TypeId::bytes);
}

ByteView Encoding::null_key() const {
  return as_bytes(format == DataFormat::json ? std::string_view("null") : std::string_view("\0\0", 2));
}

bool Encoding::same_bytes(const Encoding& other) const {
  // The registry's formats never count as equal, because their bytes begin with a schema id.
  if (format != other.format || wrapped != other.wrapped || delimiter != other.delimiter ||
      nulls != other.nulls || registry_format())
    return false;
  // Only a JSON object has the names of the columns in its bytes.
  if (format == DataFormat::json && wrapped) return columns == other.columns;
  return std::ranges::equal(columns, other.columns, {}, &SqlField::type, &SqlField::type);
}

Status Encoding::check() const {
  if (columns.empty()) return {};
  TRY(type().check_limits());
  const std::string obstacle = encoding_obstacle(*this);
  if (obstacle.empty()) return {};
  const std::string_view noun = serde::part_name(part);
  const std::string advice =
      obstacle.ends_with("MAP")
          ? ""
          : fmt::format(" Use another format, for example WITH ({}_FORMAT='JSON').", upper_case(noun));
  return Error(ErrorCode::invalid_argument,
               fmt::format("The {} format {} {}.{}", noun, format_name(format), obstacle, advice));
}

Encoding internal_key(std::vector<SqlField> columns) {
  const bool primitive = columns.size() == 1 && is_kafka_primitive(columns[0].type);
  return {.format = primitive ? DataFormat::kafka : DataFormat::internal,
          .columns = std::move(columns),
          .wrapped = !primitive,
          .part = serde::RecordPart::key};
}

Encoding internal_value(std::vector<SqlField> columns) {
  return {.format = DataFormat::internal, .columns = std::move(columns)};
}

}  // namespace millrace::sql
