#include "platform/connect/converters/json_data.h"

#include <map>
#include <set>

#include "base/strings/text.h"
#include "platform/connect/converters/value_text.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/json/scalars.h"
#include "platform/serde/json/tokens.h"
#include "platform/serde/json/writer.h"
#include "platform/serde/value_budget.h"
#include "security/crypto.h"

namespace millrace::connect::converters {
namespace {

constexpr std::pair<Type, std::string_view> kJsonTypeNames[] = {
    {Type::boolean, "boolean"}, {Type::int8, "int8"},     {Type::int16, "int16"},
    {Type::int32, "int32"},     {Type::int64, "int64"},   {Type::float32, "float"},
    {Type::float64, "double"},  {Type::string, "string"}, {Type::bytes, "bytes"},
    {Type::array, "array"},     {Type::map, "map"},       {Type::record, "struct"}};

/// Jackson writes a character beyond U+FFFF as two escapes. The bytes of a key must be the same as Java's, because they
/// select its partition. `json` is valid UTF-8.
[[gnu::noinline]] void escape_surrogate_pairs(std::string& json, size_t from) {
  uint8_t highest = 0;
  for (const uint8_t byte : as_bytes(json).subspan(from)) highest = std::max(highest, byte);
  if (highest < 0xf0) return;
  const Bytes text = to_bytes(as_bytes(json).subspan(from));
  json.resize(from);
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] < 0xf0) {
      json += static_cast<char>(text[i]);
      continue;
    }
    uint32_t point = text[i] & 7u;
    for (const size_t last = i + 3; i < last;) point = point << 6 | (text[++i] & 0x3fu);
    json += fmt::format("\\u{:04X}\\u{:04X}", 0xd7c0 + (point >> 10), 0xdc00 + (point & 0x3ff));
  }
}

/// Collects short pieces before it appends them to a string, where each would cost a call.
class JsonText {
 public:
  explicit JsonText(std::string& out) : out_(out) {}
  ~JsonText() { flushed(); }

  size_t size() const { return out_.size() + static_cast<size_t>(at_ - pieces_); }
  [[gnu::noinline]] std::string& flushed() { return out_ += as_text({pieces_, std::exchange(at_, pieces_)}); }

  [[gnu::always_inline]] void operator+=(char c) {
    if (!has_room(1)) flushed();
    *at_++ = static_cast<uint8_t>(c);
  }
  [[gnu::always_inline]] void operator+=(std::string_view text) {
    has_room(text.size()) ? void(at_ = std::copy_n(as_bytes(text).data(), text.size(), at_))
                          : void(flushed() += text);
  }
  [[gnu::flatten]] void add_string(std::string_view text) {
    if (has_room(2 * text.size() + 2)) {
      uint8_t* end = serde::put_plain_json_string(at_, text);
      if (end == nullptr) end = put_with_quotes(at_, text);
      if (end != nullptr) return void(at_ = end);
    }
    const size_t start = flushed().size();
    append_json_string(text, out_);
    escape_surrogate_pairs(out_, start);
  }

 private:
  bool has_room(size_t bytes) const { return bytes <= static_cast<size_t>(std::end(pieces_) - at_); }

  /// As put_plain_json_string(), for a text in which only quotes need an escape. It writes the parts between them: the
  /// closing quote of one part becomes the backslash before the opening quote of the next.
  static uint8_t* put_with_quotes(uint8_t* at, std::string_view text) {
    while (true) {
      const size_t quote = text.find('"');
      at = serde::put_plain_json_string(at, text.substr(0, quote));
      if (at == nullptr || quote == text.npos) return at;
      at[-1] = '\\';
      text.remove_prefix(quote + 1);
    }
  }

  std::string& out_;
  uint8_t pieces_[2048];
  uint8_t* at_ = pieces_;
};

class JsonValueWriter {
 public:
  JsonValueWriter(JsonStyle style, std::string& out) : style_(style), out_(out) {}

  Status write(const Schema* schema, Value value, int depth) {
    if (schema != nullptr) {
      const bool optional = is_optional(*schema);
      value = or_default(*schema, value, style_.replace_null || !optional);
      schema = &required(*schema);
      if (value.kind() != schema->kind() && !(optional && value.is_null()))
        return serde::type_mismatch(*schema, serde::kind_name(value.kind()));
    }
    switch (value.kind()) {
      case Kind::null:
        out_ += "null";
        break;
      case Kind::boolean:
        out_ += value.as_boolean() ? "true" : "false";
        break;
      case Kind::integer: {
        const fmt::format_int digits(value.as_integer());
        out_ += std::string_view(digits.data(), digits.size());
        break;
      }
      case Kind::real:
        serde::append_json_real(value.as_real(), schema != nullptr ? schema->type : Type::float64,
                                out_.flushed());
        break;
      case Kind::string:
        out_.add_string(value.as_string());
        break;
      case Kind::bytes:
        write_base64(value.as_bytes());
        break;
      case Kind::decimal:
        return write_decimal(schema, value);
      default:
        if (depth >= serde::kValueDepthMax || out_.size() > serde::JsonWriter::kTextBytesMax)
          return serde::ValueBudget::error();
        if (value.kind() == Kind::array) return write_array(schema, value.items(), depth + 1);
        if (value.kind() == Kind::map) return write_map(schema, value.items(), depth + 1);
        if (schema == nullptr) return bad_record("a struct has no schema");
        return write_struct(*schema, value, depth + 1);
    }
    return {};
  }

 private:
  void write_base64(ByteView bytes) {
    out_.flushed().append("\"").append(security::to_base64(bytes)).append("\"");
  }

  Status write_decimal(const Schema* schema, Value value) {
    if (schema == nullptr || style_.numeric_decimals) {
      out_ += serde::java_decimal_text(value);
      return {};
    }
    Arena arena;
    if (value.scale() != schema->scale) {
      TRY_ASSIGN(value, serde::fit_decimal(*schema, value, arena));
    }
    write_base64(serde::decimal_to_bytes(value, arena));
    return {};
  }

  Status write_array(const Schema* schema, std::span<const Value> items, int depth) {
    out_ += '[';
    for (size_t i = 0; i < items.size(); ++i) {
      if (i > 0) out_ += ',';
      TRY(write(schema != nullptr ? schema->element : nullptr, items[i], depth));
    }
    out_ += ']';
    return {};
  }

  Status write_map(const Schema* schema, std::span<const Value> items, int depth) {
    const Schema* key = schema != nullptr ? schema->key : nullptr;
    bool object = key == nullptr || (style_.json_schema ? *key : required(*key)).type == Type::string;
    for (size_t i = 0; i < items.size(); i += 2) object = object && items[i].kind() == Kind::string;
    const bool entries = style_.json_schema;
    out_ += object ? '{' : '[';
    for (size_t i = 0; i < items.size(); i += 2) {
      if (i > 0) out_ += ',';
      if (!object) out_ += entries ? "{\"key\":" : "[";
      TRY(write(key, items[i], depth));
      if (object) out_ += ':';
      if (!object) out_ += entries ? ",\"value\":" : ",";
      TRY(write(schema != nullptr ? schema->element : nullptr, items[i + 1], depth));
      if (!object) out_ += entries ? '}' : ']';
    }
    out_ += object ? '}' : ']';
    return {};
  }

  Status write_struct(const Schema& schema, Value value, int depth) {
    const std::span<const Value> items = value.items();
    if (items.size() != schema.fields.size()) return serde::check_shape(schema, value);
    if (style_.json_schema && schema.name == kJsonUnionName) {
      for (size_t i = 0; i < items.size(); ++i) {
        if (!items[i].is_null()) return write(schema.fields[i].schema, items[i], depth);
      }
      return write(nullptr, Value(), depth);
    }
    out_ += '{';
    for (size_t i = 0; i < items.size(); ++i) {
      const serde::Field& field = schema.fields[i];
      if (i > 0) out_ += ',';
      out_.add_string(field.name);
      out_ += ':';
      // The first two cases only save the call.
      if (items[i].kind() == Kind::string && required(*field.schema).type == Type::string) {
        out_.add_string(items[i].as_string());
      } else if (items[i].is_null() && is_optional(*field.schema) && !style_.replace_null) {
        out_ += "null";
      } else if (const Status written = write(field.schema, items[i], depth); !written) {
        return serde::in_field(field.name, written.error());
      }
    }
    out_ += '}';
    return {};
  }

  const JsonStyle style_;
  JsonText out_;
};

/// Copies a schema for serde's decoder, so that it takes what Connect's converters take: a decimal as a number or
/// in base64, and null or nothing for a field with a default.
class LenientSchema {
 public:
  explicit LenientSchema(serde::SchemaPool& pool) : pool_(pool) {}

  const Schema* of(const Schema& root) {
    const Schema* result = declare(&root);
    // A queue instead of a recursion: the types of a JSON Schema can refer to each other in chains of any length.
    while (!unfinished_.empty()) {
      Schema& schema = *unfinished_.back();
      unfinished_.pop_back();
      if (schema.key != nullptr) schema.key = declare(schema.key, false);
      if (schema.element != nullptr) schema.element = declare(schema.element);
      if (schema.type == Type::enumeration) continue;
      for (serde::Field& field : schema.fields) {
        if (!field.default_value) field.default_value = field.schema->non_null().default_value;
        field.schema = declare(field.schema, schema.type == Type::record);
      }
    }
    return result;
  }

 private:
  const Schema* declare(const Schema* schema, bool null_for_default = true) {
    const Schema*& copy = copies_[schema];
    if (copy == nullptr && schema->kind() == Kind::decimal) {
      copy =
          pool_.add({.type = Type::variant,
                     .fields = {{.schema = pool_.primitive(Type::bytes)}, {.schema = pool_.decimal(0, {})}}});
    } else if (copy == nullptr && schema->non_null().kind() == Kind::decimal) {
      copy = pool_.optional(declare(&schema->non_null(), false));
    } else if (copy == nullptr) {
      copy = unfinished_.emplace_back(pool_.add(*schema));
    }
    return null_for_default && schema->default_value ? pool_.optional(copy) : copy;
  }

  serde::SchemaPool& pool_;
  std::map<const Schema*, const Schema*> copies_;
  std::vector<Schema*> unfinished_;
};

class JsonSchemaMember {
 public:
  explicit JsonSchemaMember(Schemas& schemas) : schemas_(schemas) {}

  /// `json` has been validated.
  Result<const Schema*> parse(Value object, std::string_view json, int depth) {
    if (depth > kSchemaDepthMax || ++nodes_ > kSchemaNodesMax) return bad_record("the schema is too large");
    const auto member = [&](std::string_view name, Kind kind) -> const Value* {
      const Value* value = object.kind() == Kind::map ? object.find(name) : nullptr;
      return value != nullptr && value->kind() == kind ? value : nullptr;
    };
    const auto child = [&](std::string_view name) -> Result<const Schema*> {
      const Value* value = member(name, Kind::map);
      if (value == nullptr) return bad_record("a schema has no \"{}\"", name);
      return parse(*value, serde::json_member_text(json, name), depth + 1);
    };
    const Value* type = member("type", Kind::string);
    if (type == nullptr) return bad_record("a schema has no \"type\"");
    const auto* known =
        std::ranges::find(kJsonTypeNames, type->as_string(), [](auto& entry) { return entry.second; });
    if (known == std::end(kJsonTypeNames))
      return bad_record("unknown type {}", bounded_text(type->as_string()));
    Schema schema{.type = known->first};
    if (schema.type == Type::map) {
      TRY_ASSIGN(schema.key, child("keys"));
    }
    if (schema.type == Type::map || schema.type == Type::array) {
      TRY_ASSIGN(schema.element, child(schema.type == Type::map ? "values" : "items"));
    }
    if (schema.type == Type::record)
      TRY(parse_fields(member("fields", Kind::array), serde::json_member_text(json, "fields"), depth,
                       schema));
    if (const Value* name = member("name", Kind::string)) schema.name = name->as_string();
    if (const Value* doc = member("doc", Kind::string)) schema.doc = doc->as_string();
    if (const Value* version = member("version", Kind::integer))
      set_version(schema, static_cast<int32_t>(version->as_integer()));
    if (const Value* parameters = member("parameters", Kind::map))
      TRY(parse_parameters(parameters->items(), schema));
    const Schema* result = schemas_.add(schema);
    if (schema.name == kDecimalName && result->logical != Logical::decimal)
      return bad_record("a Decimal needs the type bytes and the parameter \"scale\"");
    // From the text, because a Value without a schema would round a decimal.
    if (const std::string_view text = serde::json_member_text(json, "default");
        !text.empty() && text != "null") {
      Arena arena;
      TRY_ASSIGN(JsonReader reader, JsonReader::make(*result, *result, false));
      const Result<Datum> datum = reader.read(as_bytes(text), arena);
      if (!datum) return bad_record("a default does not fit its schema: {}", datum.error().message);
      schema.default_value = datum->value;
      result = schemas_.add(std::move(schema));
    }
    const Value* optional = member("optional", Kind::boolean);
    return schemas_.optional(result, optional != nullptr && optional->as_boolean());
  }

 private:
  static Status parse_parameters(std::span<const Value> items, Schema& schema) {
    Parameters parameters;
    if (items.size() > kSchemaNodesMax / 10) return bad_record("a schema has too many parameters");
    for (size_t i = 0; i < items.size(); i += 2) {
      if (items[i + 1].kind() != Kind::string)
        return bad_record("the parameters of a schema must be strings");
      parameters.emplace_back(items[i].as_string(), items[i + 1].as_string());
    }
    set_parameters(schema, parameters);
    return {};
  }

  Status parse_fields(const Value* fields, std::string_view json, int depth, Schema& schema) {
    if (fields == nullptr) return bad_record("a struct has no \"fields\"");
    std::set<std::string_view> names;
    serde::JsonChildren parts(json);
    for (const Value field : fields->items()) {
      const Value* name = field.kind() == Kind::map ? field.find("field") : nullptr;
      if (name == nullptr || name->kind() != Kind::string) return bad_record("a field has no name");
      if (!names.insert(name->as_string()).second)
        return bad_record("the field {} occurs twice", bounded_text(name->as_string()));
      std::string_view no_name, text;
      parts.next(no_name, text);
      const Result<const Schema*> type = parse(field, text, depth + 1);
      if (!type) return serde::in_field(name->as_string(), type.error());
      schema.fields.push_back({.name = std::string(name->as_string()), .schema = *type});
    }
    return {};
  }

  Schemas& schemas_;
  size_t nodes_ = 0;
};

}  // namespace

JsonStyle json_style_of(const service::Options& options) {
  return {options.text(kDecimalFormat.name) == "NUMERIC", options.flag(kReplaceNull.name)};
}

Status append_json_value(const Schema* schema, Value value, JsonStyle style, std::string& out) {
  return JsonValueWriter(style, out).write(schema, value, 0);
}

Status append_json_schema(const Schema& schema, JsonStyle style, std::string& out) {
  const Schema& type = required(schema);
  constexpr size_t kTextBytesMax = 16 << 20;  // a type that a schema uses many times is written out each time
  const size_t start = out.size();
  if (start > kTextBytesMax) return bad_record("the schema is too large");
  const auto* known = std::ranges::find(kJsonTypeNames, type.type, [](auto& entry) { return entry.first; });
  if (known == std::end(kJsonTypeNames))
    return bad_record("Connect has no type {}", serde::type_name(type.type));
  out.append(R"({"type":")").append(known->second).append("\"");
  if (type.key != nullptr) TRY(append_json_schema(*type.key, style, out.append(R"(,"keys":)")));
  if (type.element != nullptr)
    TRY(append_json_schema(*type.element, style, out.append(type.key ? R"(,"values":)" : R"(,"items":)")));
  if (type.type == Type::record) {
    out += R"(,"fields":[)";
    for (const serde::Field& field : type.fields) {
      TRY(append_json_schema(*field.schema, style, out.append(out.ends_with('[') ? "" : ",")));
      out.pop_back();
      out.append(R"(,"field":)").append(json_quoted(field.name)).append("}");
    }
    out += ']';
  }
  out += is_optional(schema) ? R"(,"optional":true)" : R"(,"optional":false)";
  if (!type.name.empty()) out.append(R"(,"name":)").append(json_quoted(type.name));
  if (const auto version = version_of(type)) out += fmt::format(R"(,"version":{})", *version);
  if (type.doc) out.append(R"(,"doc":)").append(json_quoted(*type.doc));
  const Parameters parameters = parameters_of(type);
  for (const auto& parameter : parameters) {
    out += &parameter == parameters.data() ? R"(,"parameters":{)" : ",";
    out.append(json_quoted(parameter.first)).append(":").append(json_quoted(parameter.second));
  }
  if (!parameters.empty()) out += '}';
  if (type.default_value)
    TRY(append_json_value(&type, *type.default_value, style, out.append(R"(,"default":)")));
  escape_surrogate_pairs(out, start);
  out += '}';
  return {};
}

Result<const Schema*> parse_json_schema_member(std::string_view json, Schemas& schemas) {
  Arena arena;
  TRY_ASSIGN(const Value object, serde::schemaless_json_decoder()->decode(as_bytes(json), arena));
  return JsonSchemaMember(schemas).parse(object, json, 0);
}

Result<JsonReader> JsonReader::make(const Schema& written, const Schema& schema, bool replace_null) {
  JsonReader reader;
  const Schema& lenient = *LenientSchema(reader.pool_).of(written);
  reader.schema_ = &schema;
  reader.decoder_ = serde::json_decoder(lenient);
  TRY_ASSIGN(reader.mapping_, Mapping::compile(lenient, schema, replace_null));
  return reader;
}

Result<Datum> JsonReader::read(ByteView json, Arena& arena) {
  TRY_ASSIGN(const Value decoded, decoder_->decode(json, arena));
  TRY_ASSIGN(const Value value, mapping_.apply(decoded, arena));
  return Datum{schema_, value};
}

}  // namespace millrace::connect::converters
