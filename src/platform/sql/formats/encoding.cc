#include "platform/sql/formats/encoding.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "base/text.h"
#include "platform/serde/avro/from_model.h"
#include "platform/serde/json_schema/model.h"

namespace millrace::sql {
namespace {

constexpr char kDataFormatNames[][14] = {"NONE", "KAFKA",    "DELIMITED",     "JSON",    "JSON_SR",
                                         "AVRO", "PROTOBUF", "PROTOBUF_NOSR", "INTERNAL"};

bool is_kafka_primitive(const SqlType& type) {
  return !type.is_nested() && type.id() != TypeId::decimal && type.id() != TypeId::null;
}

/// Writes a proto3 file with the conventions of Connect's Protobuf converter.
class ProtoFileWriter {
 public:
  explicit ProtoFileWriter(ProtobufNulls nulls) : nulls_(nulls) {}

  Result<std::string> file(std::string_view full_name, std::span<const SqlField> fields) {
    const size_t dot = full_name.rfind('.');
    const std::string name = full_name.empty() ? next_name() : std::string(full_name.substr(dot + 1));
    TRY_ASSIGN(const std::string body, message(name, fields));
    std::string text = "syntax = \"proto3\";\n";
    if (dot != full_name.npos) text += fmt::format("package {};\n", full_name.substr(0, dot));
    for (const std::string_view path : imports_) text += fmt::format("import \"{}.proto\";\n", path);
    return text + body;
  }

 private:
  std::string next_name() { return fmt::format("ConnectDefault{}", ++messages_); }

  Result<std::string> message(const std::string& name, std::span<const SqlField> fields) {
    std::string body;
    for (int number = 0; const SqlField& field : fields) {
      TRY_ASSIGN(const std::string type, field_type(field.type, body));
      const SqlType& item = field.type.id() == TypeId::array ? field.type.element() : field.type;
      body += fmt::format("{} {} = {}", type, serde::avro::legal_name(field.name), ++number);
      if (item.id() == TypeId::decimal) {
        body += fmt::format(R"( [(confluent.field_meta) = {{params: [{{key: "precision", value: "{}"}}, )"
                            R"({{key: "scale", value: "{}"}}]}}])",
                            item.precision(), item.scale());
      }
      body += ";\n";
    }
    return fmt::format("message {} {{\n{}}}\n", name, body);
  }

  /// With its label. Messages that it needs are appended to `nested`.
  Result<std::string> field_type(const SqlType& type, std::string& nested) {
    if (type.id() == TypeId::map) {
      // The same bytes as map<K, V>, which allows fewer types.
      const std::string entry = next_name().append("Entry");
      const SqlField pair[] = {{"key", type.key()}, {"value", type.element()}};
      TRY_ASSIGN(const std::string text, message(entry, pair));
      nested += text;
      return "repeated " + entry;
    }
    const bool repeated = type.id() == TypeId::array;
    TRY_ASSIGN(const std::string item, item_type(repeated ? type.element() : type, nested));
    return (repeated ? "repeated " : nulls_ == ProtobufNulls::optional ? "optional " : "") + item;
  }

  Result<std::string> item_type(const SqlType& type, std::string& nested) {
    switch (type.id()) {
      case TypeId::boolean:
        return scalar("Bool");
      case TypeId::integer:
        return scalar("Int32");
      case TypeId::bigint:
        return scalar("Int64");
      case TypeId::real:
        return scalar("Double");
      case TypeId::string:
        return scalar("String");
      case TypeId::bytes:
        return scalar("Bytes");
      case TypeId::decimal:
        imports_.insert("confluent/meta");
        return imported("confluent/type/decimal", "confluent.type.Decimal");
      case TypeId::date:
        return imported("google/type/date", "google.type.Date");
      case TypeId::time:
        return imported("google/type/timeofday", "google.type.TimeOfDay");
      case TypeId::timestamp:
        return imported("google/protobuf/timestamp", "google.protobuf.Timestamp");
      case TypeId::structure: {
        std::string name = next_name();
        TRY_ASSIGN(const std::string text, message(name, type.fields()));
        nested += text;
        return name;
      }
      default:
        return Error(ErrorCode::invalid_argument,
                     "Protobuf has no arrays of arrays or maps; put a STRUCT between them");
    }
  }

  std::string scalar(std::string_view name) {
    if (nulls_ != ProtobufNulls::wrapper) return lower_case(name);
    return imported("google/protobuf/wrappers", fmt::format("google.protobuf.{}Value", name));
  }

  std::string imported(std::string_view path, std::string_view type) {
    imports_.insert(path);
    return fmt::format(".{}", type);
  }

  const ProtobufNulls nulls_;
  int messages_ = 0;
  std::set<std::string_view> imports_;
};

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
  if (format != DataFormat::protobuf_nosr && (!encoding.registry_format() || encoding.schema_id)) return "";
  const Result<NewSchema> schema = encoding.generate_schema();
  const Result<serde::ParsedSchemaPtr> parsed =
      schema ? serde::parse_schema(schema->format, schema->text) : schema.error();
  return parsed ? "" : "cannot hold these columns: " + parsed.error().message;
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
  return Error(ErrorCode::invalid_argument,
               fmt::format("The {} format {} {}. Use another format, for example WITH ({}_FORMAT='JSON').",
                           noun, format_name(format), obstacle, upper_case(noun)));
}

Result<NewSchema> Encoding::generate_schema() const {
  NewSchema schema{.subject = subject, .format = registry_format().value_or(serde::Format::protobuf)};
  serde::SchemaPool pool;
  const serde::Schema& model = type().to_schema(pool)->non_null();
  if (schema.format == serde::Format::json_schema) {
    schema.text = serde::json_schema::from_model(model);
  } else if (schema.format == serde::Format::avro) {
    TRY_ASSIGN(schema.text, serde::avro::schema_text_from_model(model, schema_name));
  } else {
    TRY_ASSIGN(schema.text, ProtoFileWriter(nulls).file(schema_name, columns));
  }
  return schema;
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
