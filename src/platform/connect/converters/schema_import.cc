// import_schema() of registry_schemas.h.

#include <algorithm>

#include "platform/connect/converters/registry_schemas.h"
#include "platform/serde/avro/names.h"
#include "platform/serde/json/codec.h"

namespace millrace::connect::converters {
namespace {

using serde::Format;
using serde::avro::simple_name;

std::optional<std::string> text_property(const std::vector<serde::Property>& properties,
                                         std::string_view name) {
  const std::string* json = serde::find_property(properties, name);
  if (json == nullptr) return std::nullopt;
  Arena arena;
  const Result<Value> value = serde::schemaless_json_decoder()->decode(as_bytes(*json), arena);
  if (!value || value->kind() != Kind::string) return std::nullopt;
  return std::string(value->as_string());
}

void add_parameter(Schema& schema, std::string_view name, std::string value) {
  Parameters parameters = parameters_of(schema);
  if (std::ranges::count(parameters, name, &Parameters::value_type::first) > 0) return;
  parameters.emplace_back(name, std::move(value));
  set_parameters(schema, parameters);
}

/// A parameter in the option (confluent.field_meta) of a Protobuf field.
std::optional<std::string> protobuf_parameter(const serde::Field* field, std::string_view key) {
  if (field == nullptr) return std::nullopt;
  return text_property(field->properties, fmt::format("protobuf.parameter.{}", key));
}

/// See kDebeziumTypePrefixes.
std::optional<std::string> debezium_name_of(const serde::Field* field) {
  std::optional<std::string> name = protobuf_parameter(field, "connect.name");
  for (const std::string_view prefix : kDebeziumTypePrefixes) {
    if (name && name->starts_with(prefix)) return name;
  }
  return std::nullopt;
}

/// Connect's type for `type`, whose name there is `name`. `field` has that type, or its items have.
Type connect_type_of(const Schema& type, const serde::Field* field, std::string_view name) {
  if (type.type == Type::fixed) return Type::bytes;
  if (type.type == Type::enumeration || type.type == Type::null) return Type::string;
  if (type.type == Type::variant || type.type == Type::record) return Type::record;
  if (type.type != Type::int32 && name != kTimeName) return type.type;
  std::optional<std::string> hint = text_property(type.properties, "connect.type");
  if (!hint) hint = protobuf_parameter(field, "connect.type");
  for (const Type narrow : {Type::int8, Type::int16}) {
    if (hint == serde::type_name(narrow)) return narrow;
  }
  return Type::int32;
}

class SchemaImport {
 public:
  SchemaImport(Format format, const SchemaStyle& style, Schemas& schemas)
      : format_(format), style_(style), schemas_(schemas) {}

  /// `field` has the type `model`, or its items have.
  Result<const Schema*> convert(const Schema& model, const serde::Field* field = nullptr) {
    if (++nodes_ > kSchemaNodesMax || open_.size() > kSchemaDepthMax)
      return bad_record("the schema is too large");
    const Schema& type = model.non_null();
    Schema out{.type = Type::string, .name = std::string(kJsonTextName)};
    if (type.type != Type::any && !std::ranges::contains(open_, &type)) {
      out.name = name_of(type);
      if (type.element == nullptr && type.logical == Logical::none)
        out.name = debezium_name_of(field).value_or(out.name);
      annotate(type, field, out);
      open_.push_back(&type);
      TRY(add_parts(type, field, out));
      open_.pop_back();
    }
    const bool is_own = field != nullptr && field->schema == &model;
    if (is_own && format_ == Format::protobuf) {
      add_parameter(out, kProtobufTagParameter, std::to_string(field->number));
    } else if (is_own && field->default_value && !field->default_value->is_null()) {
      TRY_ASSIGN(const Mapping mapping, Mapping::compile(model, *schemas_.add(out)));
      TRY_ASSIGN(const Value value, mapping.apply(*field->default_value, arena_));
      out.default_value = value;
    }
    // Confluent's converter lists no property as required, and marks the optional ones by a branch for null.
    const bool never_absent = is_own && field->omit_null && type.type != Type::any &&
                              !style_.optional_for_nonrequired &&
                              serde::find_property(field->properties, "connect.index") != nullptr;
    const bool optional = format_ == Format::protobuf ? !open_.empty() : model.nullable() && !never_absent;
    return schemas_.optional(schemas_.add(std::move(out)), optional);
  }

 private:
  std::string name_of(const Schema& type) const {
    const bool protobuf = format_ == Format::protobuf;
    if (type.logical == Logical::decimal) return std::string(kDecimalName);
    if (type.logical == Logical::date) return std::string(kDateName);
    if (style_.keeps_microseconds &&
        (type.logical == Logical::time_micros || type.logical == Logical::timestamp_micros))
      return "";
    if (type.logical == (protobuf ? Logical::time_micros : Logical::time_millis))
      return std::string(kTimeName);
    if (type.logical == (protobuf ? Logical::timestamp_micros : Logical::timestamp_millis))
      return std::string(kTimestampName);
    if (type.type == Type::variant)
      return std::string(format_ == Format::avro ? kAvroUnionName : kJsonUnionName);
    if (const auto name = text_property(type.properties, "connect.name")) return *name;
    if (type.name.starts_with(kAvroDefaultName) ||
        (protobuf && simple_name(type.name).starts_with("ConnectDefault")))
      return "";
    return std::string(protobuf && !style_.enhanced ? simple_name(type.name) : type.name);
  }

  /// The type, the documentation, the version and the parameters.
  void annotate(const Schema& type, const serde::Field* field, Schema& out) const {
    out.type = connect_type_of(type, field, out.name);
    out.doc = text_property(type.properties, "connect.doc");
    if (!out.doc) out.doc = type.doc;
    const bool is_logical = out.name.starts_with("org.apache.kafka.connect.data.");
    set_version(out, !version_of(type) && is_logical ? 1 : version_of(type));
    if (!is_logical && (format_ == Format::avro || time_type_of(type.logical)))
      set_annotation(out, type.logical);
    if (type.type == Type::fixed) {
      out.size = type.size;
      out.properties.push_back({std::string(kFixedNameProperty), json_quoted(type.name)});
    }
    Parameters parameters = parameters_of(type);
    const auto set = [&](std::string name, std::string value) {
      if (parameters.size() < kParametersMax &&
          std::ranges::count(parameters, name, &Parameters::value_type::first) == 0)
        parameters.emplace_back(std::move(name), std::move(value));
    };
    if (type.logical == Logical::decimal) {
      set("scale", std::to_string(type.scale.value_or(0)));
      // Avro needs a precision, and 64 is what a converter writes if there is none.
      if (type.precision > 0 && (format_ != Format::avro || type.precision != 64))
        set("connect.decimal.precision", std::to_string(type.precision));
    }
    if (type.type == Type::enumeration) {
      const bool protobuf = format_ == Format::protobuf;
      const std::string_view key = protobuf                  ? kProtobufEnumParameter
                                   : format_ == Format::avro ? kAvroEnumParameter
                                                             : kJsonEnumParameter;
      // An enum whose symbols do not all fit is a plain string.
      if (parameters.size() + type.fields.size() < kParametersMax) {
        set(std::string(key), out.name);
        for (const serde::Field& symbol : type.fields)
          set(fmt::format("{}.{}", key, symbol.name), protobuf ? std::to_string(symbol.number) : symbol.name);
      }
    }
    set_parameters(out, parameters);
  }

  /// Whether `array` is a map that the format could not express.
  bool holds_entries(const Schema& array) const {
    const Schema& entry = array.element->non_null();
    if (entry.type != Type::record || entry.fields.size() != 2 || entry.find("key") != 0 ||
        entry.find("value") != 1)
      return false;
    if (format_ == Format::protobuf) return entry.name.ends_with("Entry");
    return entry.name == "io.confluent.connect.avro.MapEntry" ||
           text_property(entry.properties, "connect.internal.type") == "MapEntry" ||
           text_property(array.properties, "connect.type") == "map";
  }

  Status add_parts(const Schema& type, const serde::Field* field, Schema& out) {
    if (type.type == Type::array && holds_entries(type)) {
      const std::vector<serde::Field>& entry = type.element->non_null().fields;
      out.type = Type::map;
      TRY_ASSIGN(out.key, convert(*entry[0].schema, &entry[0]));
      TRY_ASSIGN(out.element, convert(*entry[1].schema, &entry[1]));
    } else if (type.element != nullptr) {
      if (type.key != nullptr) {
        TRY_ASSIGN(out.key, convert(*type.key));
      }
      TRY_ASSIGN(out.element, convert(*type.element, field));
    }
    if (type.type == Type::record) return add_fields(type, out);
    if (type.type != Type::variant) return {};
    for (const serde::Field& branch : type.fields) {
      if (branch.schema->type == Type::null) continue;
      TRY_ASSIGN(const Schema* member, convert(*branch.schema));
      std::string name = fmt::format("{}.field.{}", kJsonUnionName, out.fields.size());
      if (format_ == Format::avro) {
        const std::string_view label = serde::avro::label_of(*branch.schema);
        name = style_.enhanced || out.find(simple_name(label)) ? label : simple_name(label);
      }
      out.fields.push_back({.name = std::move(name), .schema = schemas_.optional(member)});
    }
    return {};
  }

  /// The structs of the oneofs come first.
  Status add_fields(const Schema& record, Schema& out) {
    std::vector<Schema> oneofs;
    std::vector<serde::Field> plain;
    for (const serde::Field& field : record.fields) {
      if (format_ == Format::protobuf && marked_by(record, field)) continue;
      const Result<const Schema*> type = convert(*field.schema, &field);
      if (!type) return serde::in_field(field.name, type.error());
      const auto oneof =
          style_.struct_for_unions ? text_property(field.properties, "protobuf.oneof") : std::nullopt;
      const std::string name = std::string(kProtobufUnionPrefix) + oneof.value_or("");
      if (oneof && (oneofs.empty() || oneofs.back().name != name))
        oneofs.push_back({.type = Type::record, .name = name});
      (oneof ? oneofs.back().fields : plain).push_back({.name = field.name, .schema = *type});
    }
    for (Schema& oneof : oneofs) {
      std::string name = fmt::format("{}_{}", simple_name(oneof.name), out.fields.size());
      out.fields.push_back(
          {.name = std::move(name), .schema = schemas_.optional(schemas_.add(std::move(oneof)))});
    }
    out.fields.insert(out.fields.end(), plain.begin(), plain.end());
    return {};
  }

  static constexpr size_t kParametersMax = 2000;

  const Format format_;
  const SchemaStyle style_;
  Schemas& schemas_;
  Arena arena_;                      // for defaults
  std::vector<const Schema*> open_;  // the types that enclose the current one
  size_t nodes_ = 0;
};

}  // namespace

Result<const Schema*> import_schema(Format format, const Schema& model, const SchemaStyle& style,
                                    Schemas& schemas) {
  return SchemaImport(format, style, schemas).convert(model);
}

}  // namespace millrace::connect::converters
