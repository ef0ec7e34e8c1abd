// The schema that is made from the columns of an Encoding. It is that of ksqlDB, which passes its columns through
// Connect's converters, so a query can continue a subject of ksqlDB without a new version.

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "base/contains.h"
#include "base/strings/text.h"
#include "platform/serde/avro/names.h"
#include "platform/serde/json/document.h"
#include "platform/sql/formats/encoding.h"
#include "platform/sql/formats/foreign_schema.h"

namespace millrace::sql {
namespace {

using serde::Json;

/// What the converters call a type that is not nested.
struct ConnectType {
  const char* avro;
  const char* json;
  const char* connect = nullptr;  // "connect.type" in JSON Schema
  const char* logical = nullptr;  // Connect's class
  const char* avro_logical = nullptr;
};

ConnectType connect_type(TypeId id) {
  switch (id) {
    case TypeId::boolean:
      return {"boolean", "boolean"};
    case TypeId::integer:
      return {"int", "integer", "int32"};
    case TypeId::bigint:
      return {"long", "integer", "int64"};
    case TypeId::real:
      return {"double", "number", "float64"};
    case TypeId::bytes:
      return {"bytes", "string", "bytes"};
    case TypeId::decimal:
      return {"bytes", "number", "bytes", "org.apache.kafka.connect.data.Decimal", "decimal"};
    case TypeId::date:
      return {"int", "integer", "int32", "org.apache.kafka.connect.data.Date", "date"};
    case TypeId::time:
      return {"int", "integer", "int32", "org.apache.kafka.connect.data.Time", "time-millis"};
    case TypeId::timestamp:
      return {"long", "integer", "int64", "org.apache.kafka.connect.data.Timestamp", "timestamp-millis"};
    default:
      return {"string", "string"};
  }
}

Json decimal_parameters(const SqlType& type) {
  return {{"scale", std::to_string(type.scale())},
          {"connect.decimal.precision", std::to_string(type.precision())}};
}

class AvroSchemaWriter {
 public:
  /// Only the root cannot be null. A record or a map is called `name`.
  Json required(const SqlType& type, const std::string& name, bool is_root = false) {
    if (type.id() == TypeId::array) return {{"type", "array"}, {"items", optional(type.element(), name)}};
    if (!type.is_nested()) return scalar(type, is_root);
    const std::string own = unused_name(name);
    Json record{{"type", "record"}, {"name", own}, {"fields", Json::array()}};
    const auto add = [&](const std::string& field, const SqlType& content, std::string_view suffix) {
      record["fields"].push_back({{"name", serde::avro::legal_name(field)},
                                  {"type", optional(content, fmt::format("{}_{}", own, suffix))},
                                  {"default", nullptr}});
    };
    if (type.id() == TypeId::structure) {
      for (const SqlField& field : type.fields()) add(field.name, field.type, field.name);
      record["connect.name"] = own;
      return record;
    }
    // An Avro map cannot have null as a key.
    add("key", type.key(), "MapKey");
    add("value", type.element(), "MapValue");
    record["connect.internal.type"] = "MapEntry";
    return {{"type", "array"}, {"items", std::move(record)}, {"connect.name", own}};
  }

 private:
  Json optional(const SqlType& type, const std::string& name) {
    return Json::array({"null", required(type, name)});
  }

  static Json scalar(const SqlType& type, bool is_root) {
    const ConnectType known = connect_type(type.id());
    if (!known.logical) return known.avro;
    const bool is_decimal = type.id() == TypeId::decimal;
    Json json{{"type", known.avro}};
    if (is_decimal) json.update({{"scale", type.scale()}, {"precision", type.precision()}});
    if (!is_root) json["connect.version"] = 1;
    if (is_decimal) json["connect.parameters"] = decimal_parameters(type);
    json.update({{"connect.name", known.logical}, {"logicalType", known.avro_logical}});
    return json;
  }

  /// The column A_B and the field A->B want the same name.
  std::string unused_name(std::string_view wanted) {
    std::string name;
    while (!wanted.empty())
      name.append(name.empty() ? "" : ".").append(serde::avro::legal_name(take_until(wanted, '.')));
    while (!names_.insert(name).second) name += '_';
    return name;
  }

  std::set<std::string> names_;
};

Json optional_json_schema(const SqlType& type);

Json json_object_schema(std::span<const SqlField> fields) {
  Json object{{"type", "object"}};
  for (const size_t index : hash_map_order(fields)) {
    Json& property = object["properties"][fields[index].name] = {{"connect.index", index}};
    property.update(optional_json_schema(fields[index].type));
  }
  return object;
}

Json required_json_schema(const SqlType& type) {
  if (type.id() == TypeId::structure) return json_object_schema(type.fields());
  if (type.id() == TypeId::array) return {{"type", "array"}, {"items", optional_json_schema(type.element())}};
  if (type.id() == TypeId::map) {
    const SqlField entry[] = {{"key", type.key()}, {"value", type.element()}};
    return {{"type", "array"}, {"connect.type", "map"}, {"items", json_object_schema(entry)}};
  }
  const ConnectType known = connect_type(type.id());
  Json json{{"type", known.json}};
  if (known.logical) json.update({{"title", known.logical}, {"connect.version", 1}});
  if (known.connect) json["connect.type"] = known.connect;
  if (type.id() == TypeId::decimal) json["connect.parameters"] = decimal_parameters(type);
  return json;
}

Json optional_json_schema(const SqlType& type) {
  Json branches = Json::array({Json{{"type", "null"}}});
  if (!is_json_union(type)) branches.push_back(required_json_schema(type));
  for (size_t i = 0; is_json_union(type) && i < type.fields().size(); ++i) {
    branches.push_back(required_json_schema(type.fields()[i].type));
    branches.back()["connect.index"] = i;
  }
  return {{"oneOf", std::move(branches)}};
}

/// Writes a proto3 file with the conventions of Connect's Protobuf converter.
class ProtoFileWriter {
 public:
  explicit ProtoFileWriter(ProtobufNulls nulls) : nulls_(nulls) {}

  Result<std::string> file(std::string_view full_name, std::span<const SqlField> fields) {
    const size_t dot = full_name.rfind('.');
    const bool unnamed = full_name.empty() || full_name.starts_with(kDefaultName);
    const std::string name = unnamed ? next_name() : std::string(full_name.substr(dot + 1));
    TRY_ASSIGN(const std::string body, message(name, fields));
    std::string text = "syntax = \"proto3\";\n";
    if (dot != full_name.npos) text += fmt::format("package {};\n", full_name.substr(0, dot));
    for (const std::string_view path : imports_) text += fmt::format("import \"{}.proto\";\n", path);
    return text + body;
  }

 private:
  static constexpr std::string_view kDefaultName = "ConnectDefault";

  std::string next_name() { return fmt::format("{}{}", kDefaultName, ++messages_); }

  Result<std::string> message(const std::string& name, std::span<const SqlField> fields) {
    std::string body;
    for (int number = 0; const SqlField& field : fields) {
      TRY_ASSIGN(const std::string type, field_type(field.type, body));
      const SqlType& item = field.type.id() == TypeId::array ? field.type.element() : field.type;
      body += fmt::format("{} {} = {}", type, serde::avro::legal_name(field.name), ++number);
      if (item.id() == TypeId::decimal) {
        body += fmt::format(R"( [(confluent.field_meta) = {{params: [{{value: "{}", key: "precision"}}, )"
                            R"({{value: "{}", key: "scale"}}]}}])",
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
    if (!contains(imports_, path)) imports_.push_back(path);
    return std::string(type);
  }

  const ProtobufNulls nulls_;
  int messages_ = 0;
  std::vector<std::string_view> imports_;
};

}  // namespace

Result<NewSchema> Encoding::generate_schema() const {
  NewSchema schema{.subject = subject, .format = registry_format().value_or(serde::Format::protobuf)};
  if (schema.format == serde::Format::protobuf) {
    TRY_ASSIGN(schema.text, ProtoFileWriter(nulls).file(schema_name, columns));
  } else if (schema.format == serde::Format::avro) {
    schema.text = serde::dump_json(AvroSchemaWriter().required(type(), schema_name, true));
  } else {
    schema.text = serde::dump_json(wrapped ? json_object_schema(columns) : optional_json_schema(type()));
  }
  TRY_ASSIGN(const serde::ParsedSchemaPtr parsed, serde::parse_schema(schema.format, schema.text));
  schema.text = parsed->canonical_text();
  return schema;
}

}  // namespace millrace::sql
