// export_schema() of registry_schemas.h.

#include <algorithm>
#include <map>

#include "base/strings/text.h"
#include "platform/connect/converters/json_data.h"
#include "platform/connect/converters/registry_schemas.h"
#include "platform/serde/avro/names.h"
#include "platform/serde/decimal.h"
#include "platform/serde/hash_map_order.h"
#include "platform/serde/json/codec.h"

namespace millrace::connect::converters {
namespace {

using serde::avro::simple_name;

void add_member(std::string_view name, std::string_view json, std::string& object) {
  object.append(object.ends_with('{') ? "\"" : ",\"").append(name).append("\":").append(json);
}

void add_item(std::string_view json, std::string& array) {
  array.append(array.ends_with('[') ? "" : ",").append(json);
}

std::optional<std::string> parameter_of(const Schema& schema, std::string_view name) {
  for (auto& [key, value] : parameters_of(schema)) {
    if (key == name) return std::move(value);
  }
  return std::nullopt;
}

/// The symbols of an enum, each with the value of its parameter.
Parameters symbols_of(const Schema& schema, std::string_view enum_parameter) {
  Parameters symbols;
  for (const auto& [key, value] : parameters_of(schema)) {
    if (std::string_view name = key; take_prefix(name, enum_parameter) && take_prefix(name, "."))
      symbols.emplace_back(name, value);
  }
  return symbols;
}

void add_property(const Schema& schema, std::string_view name, std::string& object) {
  if (const std::string* json = serde::find_property(schema.properties, name))
    add_member(name, *json, object);
}

std::string scrubbed_full_name(std::string_view name) {
  std::string out = scrubbed_name(take_until(name, '.'));
  while (!name.empty()) out += "." + scrubbed_name(take_until(name, '.'));
  return out;
}

class AvroExport {
 public:
  explicit AvroExport(const SchemaStyle& style) : style_(style) {}

  std::string type_of(const Schema& schema, bool is_branch = false) {
    const Schema& type = required(schema);
    if (is_union(type)) {
      const bool null_is_last = is_optional(schema) && type.default_value;
      std::string branches = is_optional(schema) && !null_is_last ? R"(["null")" : "[";
      for (const serde::Field& field : type.fields)
        add_item(type_of(required(*field.schema), true), branches);
      return branches + (null_is_last ? R"(,"null"])" : "]");
    }
    // The default of a union belongs to its first branch.
    if (is_optional(schema))
      return type.default_value ? "[" + type_of(type) + R"(,"null"])" : R"(["null",)" + type_of(type) + "]";
    const std::optional<std::string> name = name_of(type, is_branch);
    const Use use = name ? use_of(*name, type) : Use();
    if (use.is_defined) return json_quoted(use.name);
    std::string out = "{";
    add_structure(type, use.name, out);
    if (style_.connect_meta_data) {
      if (type.doc) add_member("connect.doc", json_quoted(*type.doc), out);
      add_property(type, "connect.version", out);
      add_property(type, "connect.parameters", out);
      if (type.default_value) add_member("connect.default", default_of(type, *type.default_value), out);
      if (!type.name.empty()) add_member("connect.name", json_quoted(type.name), out);
      if (type.type == Type::int8 || type.type == Type::int16)
        add_member("connect.type", json_quoted(serde::type_name(type.type)), out);
    }
    if (const Logical logical = style_.for_any_reader ? logical_of(type) : type.logical;
        logical != Logical::none)
      add_member("logicalType", json_quoted(serde::avro::keyword_of(logical)), out);
    return out + "}";
  }

 private:
  static bool is_union(const Schema& type) {
    return type.type == Type::record && type.name == kAvroUnionName;
  }
  static bool has_string_keys(const Schema& map) { return map.key->type == Type::string; }

  std::string legal(std::string_view name) const {
    return style_.scrub_invalid_names ? scrubbed_name(name) : std::string(name);
  }

  /// The full name of a record, an enum or a fixed type.
  std::optional<std::string> name_of(const Schema& type, bool is_branch) {
    if (type.type == Type::record) return type.name.empty() ? numbered(type, kAvroDefaultName) : type.name;
    const std::string* fixed = serde::find_property(type.properties, kFixedNameProperty);
    if (fixed != nullptr && type.type == Type::bytes && type.size > 0 && style_.for_any_reader)
      return fixed->substr(1, fixed->size() - 2);  // a name of Avro has no escapes
    // A union can have only one branch that is a string.
    const bool keeps_enum = style_.enhanced || (is_branch && style_.for_any_reader);
    return type.type == Type::string && keeps_enum ? parameter_of(type, kAvroEnumParameter) : std::nullopt;
  }

  static bool has_same_parts(const Schema& a, const Schema& b) {
    const auto is_same = [](const serde::Field& x, const serde::Field& y) {
      return x.name == y.name && x.schema == y.schema;
    };
    return a.type == b.type && a.size == b.size && logical_of(a) == logical_of(b) && a.scale == b.scale &&
           a.precision == b.precision && a.key == b.key && a.element == b.element &&
           std::ranges::equal(a.fields, b.fields, is_same) &&
           symbols_of(a, kAvroEnumParameter) == symbols_of(b, kAvroEnumParameter);
  }

  struct Use {
    std::string name;
    bool is_defined = false;
  };

  /// Avro allows one definition of a name; further uses refer to it. Another type of that name gets a number.
  Use use_of(const std::string& given, const Schema& type) {
    std::string base = style_.scrub_invalid_names ? scrubbed_full_name(given) : given;
    if (style_.for_any_reader && serde::avro::primitive_named(simple_name(base))) base += '_';
    const bool can_refer = !style_.for_any_reader || base.contains('.') || !in_namespace_;
    for (size_t number = 1;; ++number) {
      std::string name = number == 1 ? base : fmt::format("{}_{}", base, number);
      const auto [first, is_new] = defined_.try_emplace(name, &type);
      if (is_new || (can_refer && has_same_parts(*first->second, type))) return {std::move(name), !is_new};
    }
  }

  static std::string named(std::string_view keyword, const std::string& name) {
    const size_t dot = name.rfind('.');
    return fmt::format(R"("type":"{}","name":{},"namespace":{})", keyword, json_quoted(simple_name(name)),
                       json_quoted(name.substr(0, dot == name.npos ? 0 : dot)));
  }

  void add_record(const std::string& name, std::span<const serde::Field> fields, std::string& out) {
    const bool outer = std::exchange(in_namespace_, name.contains('.'));
    out += named("record", name);
    add_member("fields", fields_of(fields), out);
    in_namespace_ = outer;
  }

  std::string entry_of(const Schema& map) {
    const Use use =
        use_of(map.name.empty() ? numbered(map, "io.confluent.connect.avro.MapEntry") : map.name, map);
    if (use.is_defined) return json_quoted(use.name);
    const serde::Field entry[] = {{.name = "key", .schema = map.key},
                                  {.name = "value", .schema = map.element}};
    std::string out = "{";
    add_record(use.name, entry, out);
    if (!use.name.ends_with("avro.MapEntry")) add_member("connect.internal.type", R"("MapEntry")", out);
    return out + "}";
  }

  std::string fields_of(std::span<const serde::Field> fields) {
    std::string list = "[";
    for (const serde::Field& field : fields) {
      std::string object = "{";
      add_member("name", json_quoted(legal(field.name)), object);
      add_member("type", type_of(*field.schema), object);
      const std::optional<Value>& value = required(*field.schema).default_value;
      if (value || is_optional(*field.schema))
        add_member("default", default_of(*field.schema, value.value_or(Value())), object);
      add_item(object + "}", list);
    }
    return list + "]";
  }

  /// A name for a type without one: the first is `base`, the next `base`2.
  std::string numbered(const Schema& type, std::string_view base) {
    auto& numbers = numbers_[base];
    const size_t number = numbers.try_emplace(&type, numbers.size() + 1).first->second;
    return number == 1 ? std::string(base) : fmt::format("{}{}", base, number);
  }

  void add_structure(const Schema& type, const std::string& name, std::string& out) {
    constexpr std::string_view kPrimitives[] = {"null", "boolean", "int",    "int",    "int",
                                                "long", "float",   "double", "string", "bytes"};
    if (type.type == Type::record) {
      add_record(name, type.fields, out);
    } else if (type.type == Type::array || (type.type == Type::map && has_string_keys(type))) {
      out += type.type == Type::array ? R"("type":"array","items":)" : R"("type":"map","values":)";
      out += type_of(*type.element);
    } else if (type.type == Type::map) {
      out += R"("type":"array","items":)" + entry_of(type);
    } else if (!name.empty() && type.type == Type::bytes) {
      out += named("fixed", name);
      add_member("size", std::to_string(type.size), out);
    } else if (!name.empty()) {
      std::string symbols = "[";
      for (const auto& symbol : symbols_of(type, kAvroEnumParameter))
        add_item(json_quoted(symbol.second), symbols);
      out += named("enum", name);
      add_member("symbols", symbols + "]", out);
    } else {
      add_member("type", json_quoted(kPrimitives[static_cast<size_t>(std::min(type.type, Type::bytes))]),
                 out);
    }
    if (type.logical != Logical::decimal) return;
    const Schema digits = digits_of(type);
    out += fmt::format(R"(,"scale":{},"precision":{})", *digits.scale, digits.precision);
  }

  /// The scale and the precision of a decimal. Avro demands 0 <= scale <= precision, and Confluent's converter ignores that.
  Schema digits_of(const Schema& decimal) const {
    constexpr int32_t kUnknownPrecision = 64, kWholeDigitsMin = 38;
    const int16_t scale = *decimal.scale;
    const int32_t precision = decimal.precision > 0 ? decimal.precision : kUnknownPrecision;
    if (!style_.for_any_reader) return {.precision = precision, .scale = scale};
    if (scale < 0) return {.precision = std::min(precision, INT32_MAX + scale) - scale, .scale = int16_t{0}};
    return {.precision = std::max(precision, scale + (decimal.precision > 0 ? 0 : kWholeDigitsMin)),
            .scale = scale};
  }

  std::string default_of(const Schema& schema, Value value) {
    const Schema& type = required(schema);
    const Kind kind = value.kind();
    for (size_t i = 0; kind == Kind::record && is_union(type) && i < type.fields.size(); ++i) {
      if (!value[i].is_null()) return default_of(*type.fields[i].schema, value[i]);
    }
    std::string out;
    if (kind == Kind::bytes || kind == Kind::decimal) {
      Arena arena;
      if (kind == Kind::decimal) {
        if (const Result<Value> scaled = serde::fit_decimal({.scale = digits_of(type).scale}, value, arena))
          value = *scaled;
      }
      const ByteView bytes = kind == Kind::bytes ? value.as_bytes() : serde::decimal_to_bytes(value, arena);
      for (size_t size = bytes.size(); kind == Kind::decimal && style_.for_any_reader && size < type.size;
           ++size)
        out += bytes[0] < 0x80 ? "\\u0000" : "\\u00ff";  // the sign fills a fixed type
      for (const uint8_t byte : bytes) out += fmt::format("\\u{:04x}", byte);
      return '"' + out + '"';
    }
    if (kind != Kind::array && kind != Kind::map && kind != Kind::record) {
      (void)serde::append_json(value.is_null() ? Schema{} : type, value, out);  // it fits
      return out;
    }
    const bool object = kind == Kind::record || (kind == Kind::map && has_string_keys(type));
    for (size_t i = 0; i < value.items().size(); ++i) {
      if (i > 0) out += ',';
      if (kind == Kind::record) {
        out += json_quoted(legal(type.fields[i].name)) + ":" + default_of(*type.fields[i].schema, value[i]);
      } else if (kind == Kind::array) {
        out += default_of(*type.element, value[i]);
      } else {
        const std::string key = default_of(*type.key, value[i]), item = default_of(*type.element, value[++i]);
        out += object ? key + ":" + item : fmt::format(R"({{"key":{},"value":{}}})", key, item);
      }
    }
    return object ? "{" + out + "}" : "[" + out + "]";
  }

  const SchemaStyle style_;
  std::map<std::string_view, std::map<const Schema*, size_t>> numbers_;
  std::map<std::string, const Schema*> defined_;  // by full name
  bool in_namespace_ = false;                     // the enclosing record has one
};

class JsonSchemaExport {
 public:
  explicit JsonSchemaExport(const SchemaStyle& style) : for_sql_(style.for_sql) {}

  /// `index`: its position among the fields of a struct or the branches of a union.
  std::string type_of(const Schema& schema, std::optional<size_t> index = std::nullopt) const {
    const Schema& type = required(schema);
    const bool is_union = type.type == Type::record && type.name == kJsonUnionName;
    std::string out = "{";
    const auto add_index = [&] {
      if (index) add_member("connect.index", std::to_string(*index), out);
    };
    if (is_optional(schema) || is_union) {
      add_index();
      std::string branches = is_optional(schema) ? R"([{"type":"null"})" : "[";
      if (!is_union) add_item(type_of(type), branches);
      for (size_t i = 0; is_union && i < type.fields.size(); ++i)
        add_item(type_of(required(*type.fields[i].schema), i), branches);
      add_member("oneOf", branches + "]", out);
      return out + "}";
    }
    add_member("type", json_quoted(keyword_of(type)), out);
    if (!type.name.empty()) add_member("title", json_quoted(type.name), out);
    if (type.doc) add_member("description", json_quoted(*type.doc), out);
    if (std::string json;
        type.default_value && append_json_value(&type, *type.default_value, {true, false, true}, json))
      add_member("default", json, out);
    if (!for_sql_) add_index();
    add_property(type, "connect.version", out);
    if (!for_sql_) add_property(type, "connect.parameters", out);
    const Kind kind = type.kind();
    if (kind != Kind::boolean && kind != Kind::string && kind != Kind::array && kind != Kind::record)
      add_member("connect.type", json_quoted(serde::type_name(type.type)), out);
    if (for_sql_) add_property(type, "connect.parameters", out);
    add_parts(type, out);
    if (for_sql_) add_index();
    return out + "}";
  }

 private:
  static bool has_entries(const Schema& type) {
    return type.type == Type::map && type.key->type != Type::string;
  }

  static std::string_view keyword_of(const Schema& type) {
    const Kind kind = type.kind();
    if (kind == Kind::boolean) return "boolean";
    if (kind == Kind::integer) return "integer";
    if (kind == Kind::real || kind == Kind::decimal) return "number";
    if (kind == Kind::string || kind == Kind::bytes) return "string";
    return kind == Kind::array || has_entries(type) ? "array" : "object";
  }

  void add_parts(const Schema& type, std::string& out) const {
    if (has_entries(type)) {
      const Schema entry{
          .type = Type::record,
          .fields = {{.name = "key", .schema = type.key}, {.name = "value", .schema = type.element}}};
      add_member("items", type_of(entry), out);
    } else if (type.element != nullptr) {
      add_member(type.type == Type::map ? "additionalProperties" : "items", type_of(*type.element), out);
    } else if (type.type == Type::record && !(for_sql_ && type.fields.empty())) {
      std::vector<size_t> order = serde::property_order(type.fields);
      if (!for_sql_) std::ranges::sort(order);
      std::string properties;
      for (const size_t i : order) {
        if (!properties.empty()) properties += ',';
        properties += json_quoted(type.fields[i].name) + ":" + type_of(*type.fields[i].schema, i);
      }
      add_member("properties", "{" + properties + "}", out);
    }
  }

  const bool for_sql_;
};

class ProtobufExport {
 public:
  explicit ProtobufExport(const SchemaStyle& style) : style_(style) {}

  Result<std::string> file_of(const Schema& root) {
    if (root.type != Type::record)
      return bad_record("Protobuf needs a struct, not {}", serde::type_name(root.type));
    TRY_ASSIGN(const std::string name, name_of(root));
    TRY_ASSIGN(const std::string message, message_of(name, root.fields));
    std::string out = "syntax = \"proto3\";\n";
    if (const size_t dot = root.name.rfind('.'); dot != std::string::npos) {
      const std::string package = root.name.substr(0, dot);
      if (scrubbed_full_name(package) != package) TRY(legal(package));
      out += fmt::format("package {};\n", scrubbed_full_name(package));
    }
    if (!style_.for_sql) std::ranges::sort(imports_);
    for (const std::string_view path : imports_) out += fmt::format("import \"{}.proto\";\n", path);
    return out + message;
  }

 private:
  /// A message that is being written.
  struct Scope {
    std::span<const serde::Field> fields;
    std::map<std::string, std::string> types{};  // by name
    std::string types_in_order_of_use{};
    int next_number = 1;
  };

  void add_import(std::string_view path) {
    if (!std::ranges::contains(imports_, path)) imports_.push_back(path);
  }

  /// Names go into source text, so each one is checked.
  Result<std::string> legal(std::string_view name) const {
    std::string scrubbed = scrubbed_name(name);
    if (style_.scrub_invalid_names || scrubbed == name) return scrubbed;
    return bad_record("Protobuf forbids the name '{}'; set scrub.invalid.names=true", bounded_text(name));
  }

  Result<std::string> name_of(const Schema& type) {
    return type.name.empty() ? fmt::format("ConnectDefault{}", ++unnamed_) : legal(simple_name(type.name));
  }

  Result<std::string> message_of(const std::string& name, std::span<const serde::Field> fields) {
    Scope scope{fields};
    std::string out = fmt::format("message {} {{\n", name);
    for (const serde::Field& field : fields) {
      const Schema& type = required(*field.schema);
      if (type.type != Type::record || !type.name.starts_with(kProtobufUnionPrefix)) {
        TRY(add_field(field, true, scope, out));
        continue;
      }
      TRY_ASSIGN(const std::string oneof, name_of(type));
      out += fmt::format("oneof {} {{\n", oneof);
      for (const serde::Field& member : type.fields) TRY(add_field(member, false, scope, out));
      out += "}\n";
    }
    if (style_.for_sql) return out + scope.types_in_order_of_use + "}\n";
    for (const auto& [_, definition] : scope.types) out += definition;
    return out + "}\n";
  }

  Status add_field(const serde::Field& field, bool may_have_label, Scope& scope, std::string& out) {
    const Schema& outer = required(*field.schema);
    const Schema& item = outer.type == Type::array ? required(*outer.element) : outer;
    if (outer.type == Type::array && item.element != nullptr)
      return bad_record(
          "field {}: Protobuf does not support arrays of arrays or of maps; put a struct between them",
          field.name);
    const bool nullable = may_have_label && is_optional(*field.schema) && outer.element == nullptr;
    TRY_ASSIGN(const std::string name, legal(field.name));
    const bool wrapped = style_.wrapper_for_nullables && (nullable || style_.for_sql);
    TRY_ASSIGN(const std::string type, type_of(item, wrapped, scope));
    const auto tag = parse_integer<int>(parameter_of(outer, kProtobufTagParameter).value_or(""));
    std::string_view label = outer.element != nullptr ? "repeated " : "";
    if (nullable && style_.optional_for_nullables) label = "optional ";
    const int number = tag.value_or(scope.next_number);
    out += fmt::format("{}{} {} = {}", label, type, name, number);
    scope.next_number = std::max(scope.next_number, std::min(tag.value_or(scope.next_number), 1 << 29) + 1);
    std::string params = "[";
    const auto add_param = [&](std::string_view key, const auto& value) {
      add_item(style_.for_sql ? fmt::format(R"({{value: "{}", key: "{}"}})", value, key)
                              : fmt::format(R"({{key: "{}", value: "{}"}})", key, value),
               params);
    };
    if (item.type == Type::int8 || item.type == Type::int16)
      add_param("connect.type", serde::type_name(item.type));
    for (const std::string_view prefix : kDebeziumTypePrefixes) {
      if (style_.connect_meta_data && item.name.starts_with(prefix) &&
          scrubbed_full_name(item.name) == item.name)
        add_param("connect.name", item.name);
    }
    if (item.precision > 0) add_param("precision", item.precision);
    if (item.scale) add_param("scale", *item.scale);
    if (params != "[") {
      if (!style_.for_sql) add_import("confluent/meta");
      out += fmt::format(" [(confluent.field_meta) = {{params: {}]}}]", params);
    }
    out += ";\n";
    constexpr int kFirstMarkNumber =
        100'000;  // so the other fields have the numbers that they would have without marks
    if (style_.marks_null_collections && may_have_label && outer.element != nullptr &&
        is_optional(*field.schema) && number < kFirstMarkNumber)
      out += fmt::format("bool {}{} = {};\n", name, kNullMarkSuffix, kFirstMarkNumber + number);
    return {};
  }

  Result<std::string> type_of(const Schema& type, bool wrapped, Scope& scope) {
    const auto imported = [&](std::string_view path, std::string name) {
      add_import(path);
      return name;
    };
    if (type.logical == Logical::decimal) return imported("confluent/type/decimal", "confluent.type.Decimal");
    if (type.logical == Logical::date) return imported("google/type/date", "google.type.Date");
    if (type.logical == Logical::time_millis)
      return imported("google/type/timeofday", "google.type.TimeOfDay");
    if (type.logical != Logical::none)
      return imported("google/protobuf/timestamp", "google.protobuf.Timestamp");
    const Parameters symbols = symbols_of(type, kProtobufEnumParameter);
    if (type.type > Type::bytes || (type.type == Type::string && !symbols.empty()))
      return define(type, symbols, scope);
    constexpr std::string_view kScalars[] = {"",      "Bool",  "Int32",  "Int32",  "Int32",
                                             "Int64", "Float", "Double", "String", "Bytes"};
    const std::string_view scalar = kScalars[static_cast<size_t>(type.type)];
    return wrapped ? imported("google/protobuf/wrappers", fmt::format("google.protobuf.{}Value", scalar))
                   : lower_case(scalar);
  }

  /// Adds a message, the entry of a map, or an enum to the scope, and returns its name.
  Result<std::string> define(const Schema& type, const Parameters& symbols, Scope& scope) {
    TRY_ASSIGN(std::string name, name_of(type));
    if (type.type == Type::map) name += "Entry";
    if (std::ranges::count(scope.fields, name, &serde::Field::name) > 0) name += "Message";
    std::string definition;
    if (type.type == Type::string) {
      definition = fmt::format("enum {} {{\n", name);
      for (const auto& [symbol, number] : symbols) {
        TRY_ASSIGN(const std::string legal_symbol, legal(symbol));
        definition += fmt::format("{} = {};\n", legal_symbol, parse_integer<int32_t>(number).value_or(0));
      }
      definition += "}\n";
    } else {
      const serde::Field entry[] = {{.name = "key", .schema = type.key},
                                    {.name = "value", .schema = type.element}};
      TRY_ASSIGN(definition,
                 message_of(name, type.type == Type::map ? std::span(entry)
                                                         : std::span<const serde::Field>(type.fields)));
    }
    // Types of different packages can have the same simple name.
    const size_t name_end = definition.find(" {");
    while (scope.types.try_emplace(name, definition).first->second != definition) {
      name += '_';
      definition.insert(name_end, "_");
    }
    scope.types_in_order_of_use += definition;  // SQL's types have no names, so each is used once
    return name;
  }

  const SchemaStyle style_;
  std::vector<std::string_view> imports_;
  int unnamed_ = 0;
};

}  // namespace

Result<std::string> export_schema(serde::Format format, const Schema& schema, const SchemaStyle& style) {
  if (format == serde::Format::protobuf) return ProtobufExport(style).file_of(required(schema));
  return format == serde::Format::avro ? AvroExport(style).type_of(schema)
                                       : JsonSchemaExport(style).type_of(schema);
}

}  // namespace millrace::connect::converters
