// Millrace's side of Compare.java: reads one case from each line and writes one answer. Notation.java has the notation.

#include <bit>
#include <cmath>
#include <iostream>

#include "base/strings/text.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/codec.h"
#include "security/crypto.h"
#include "support/connect_plugins.h"

namespace millrace::connect {
namespace {

using serde::Kind;
using serde::Schema;
using serde::Value;

class Probe {
 public:
  std::string answer(std::string_view line) {
    arena_.reset();
    const Result<Value> result = run(*json_->decode(as_bytes(line), arena_));
    std::string out;
    if (result) {
      ASSERT(serde::append_json(*result, out).ok());
      return out;
    }
    const bool setting = result.code() == ErrorCode::invalid_config;
    ASSERT(setting || result.code() == ErrorCode::invalid_record);
    return fmt::format(R"({{"{}":{}}})", setting ? "refused" : "failed", json_quoted(result.error().message));
  }

 private:
  Result<Value> run(Value request) {
    const std::string_view action = request[0].as_string();
    const Value input = request[3];
    if (!request[1].is_null()) {
      BuiltInPlugins::Values settings;
      for (size_t i = 0; i < request[2].items().size(); i += 2)
        settings.emplace(request[2][i].as_string(), request[2][i + 1].as_string());
      // Java changes nothing where a name is missing.
      for (const std::string_view hiding :
           {"MaskField", "ReplaceField", "DropHeaders", "Cast", "TimestampConverter"}) {
        if (request[1].as_string().contains(hiding)) settings.emplace("optional", "*");
      }
      plugins_ = std::make_unique<BuiltInPlugins>();
      converter_ = plugins_->converter(request[1].as_string(), settings);
      transform_ = plugins_->transform(request[1].as_string(), settings);
      predicate_ = plugins_->predicate(request[1].as_string(), settings);
    }
    if (action == "read" || action == "write") {
      if (!converter_) return converter_.error();
      if (action == "read") {
        const auto data = input.is_null() ? record::OptionalBytes() : value_of(input).as_bytes();
        TRY_ASSIGN(const Datum datum, (*converter_)->read("t", data, {}, arena_));
        return show(datum);
      }
      Bytes out;
      TRY_ASSIGN(const bool written, (*converter_)->write("t", datum_of(input), out));
      return written ? show(Value::bytes(out)) : Value();
    }
    Record record = record_of(input);
    if (action == "test")
      return predicate_ ? Result(Value::boolean((*predicate_)->test(record))) : predicate_.error();
    if (!transform_) return transform_.error();
    TRY_ASSIGN(const bool kept, (*transform_)->apply(record, arena_));
    return kept ? show(record) : Value();
  }

  Value value_of(Value json) {
    if (json.kind() == Kind::array) {
      const std::span<Value> items = arena_.copy(json.items().subspan(1));
      for (Value& item : items) item = value_of(item);
      const std::string_view kind = json[0].as_string();
      return kind == "array" ? Value::array(items) : kind == "map" ? Value::map(items) : Value::record(items);
    }
    if (json.kind() != Kind::string) return json;
    const std::string_view text = json.as_string().substr(2);
    switch (json.as_string()[0]) {
      case 'r':
        return Value::real(std::bit_cast<double>(*parse_integer(text)));
      case 'd':
        return *serde::decimal_from_text(text, arena_);
      case 'b':
        return arena_.bytes(*security::from_base64(text));
      default:
        return Value::string(text);
    }
  }

  Value show(Value value) {
    switch (value.kind()) {
      case Kind::real:
        return arena_.string(fmt::format(
            "r:{}", std::bit_cast<int64_t>(std::isnan(value.as_real()) ? std::nan("") : value.as_real())));
      case Kind::decimal: {
        const Value unscaled = *serde::decimal_from_bytes(serde::decimal_to_bytes(value, arena_), 0);
        return arena_.string(fmt::format("d:{}e{}", serde::decimal_to_text(unscaled), -value.scale()));
      }
      case Kind::bytes:
        return arena_.string("b:" + security::to_base64(value.as_bytes()));
      case Kind::string:
        return arena_.string(fmt::format("s:{}", value.as_string()));
      case Kind::array:
      case Kind::map:
      case Kind::record: {
        std::vector<Value> items{Value::string(serde::kind_name(value.kind()))};
        for (const Value item : value.items()) items.push_back(show(item));
        return Value::array(arena_.copy(items));
      }
      default:
        return value;
    }
  }

  const Schema* schema_of(Value json) {
    if (json.is_null()) return nullptr;
    Schema schema{.key = schema_of(json[7]), .element = schema_of(json[8])};
    while (serde::type_name(schema.type) != json[0].as_string())
      schema.type = static_cast<serde::Type>(static_cast<int>(schema.type) + 1);
    if (!json[2].is_null()) schema.name = json[2].as_string();
    if (!json[3].is_null()) set_version(schema, static_cast<int32_t>(json[3].as_integer()));
    if (!json[4].is_null()) schema.doc = json[4].as_string();
    Parameters parameters;
    for (const Value pair : json[5].items())
      parameters.emplace_back(pair[0].as_string(), pair[1].as_string());
    set_parameters(schema, parameters);
    if (!json[6].is_null()) schema.default_value = value_of(json[6]);
    for (const Value field : json[9].items())
      schema.fields.push_back({.name = std::string(field[0].as_string()), .schema = schema_of(field[1])});
    Schemas& schemas = plugins_->context.schemas();
    return schemas.optional(schemas.add(std::move(schema)), json[1].as_boolean());
  }

  Value show(const Schema* schema) {
    if (schema == nullptr) return {};
    const Schema& type = schema->non_null();
    std::vector<Value> parameters, fields;
    for (const auto& [name, text] : parameters_of(type))
      parameters.push_back(arena_.array({arena_.string(name), arena_.string(text)}));
    for (const serde::Field& field : type.fields)
      fields.push_back(arena_.array({Value::string(field.name), show(field.schema)}));
    return arena_.array({Value::string(serde::type_name(type.type)), Value::boolean(schema->nullable()),
                         type.name.empty() ? Value() : Value::string(type.name), number(version_of(type)),
                         type.doc ? Value::string(*type.doc) : Value(), Value::array(arena_.copy(parameters)),
                         show(type.default_value.value_or(Value())), show(type.key), show(type.element),
                         Value::array(arena_.copy(fields))});
  }

  Datum datum_of(Value json) { return {schema_of(json[0]), value_of(json[1])}; }
  Value show(Datum datum) { return arena_.array({show(datum.schema), show(datum.value)}); }

  Record record_of(Value json) {
    Record record{.topic = json[0].as_string(), .key = datum_of(json[4]), .value = datum_of(json[5])};
    if (!json[1].is_null()) record.partition = static_cast<int32_t>(json[1].as_integer());
    if (!json[2].is_null()) record.timestamp_ms = json[2].as_integer();
    if (!json[3].is_null()) {
      fetched_.offset = json[3].as_integer();
      record.origin.fetched = &fetched_;
    }
    const std::span<Header> headers = new_headers(arena_, json[6].items().size());
    for (size_t i = 0; i < headers.size(); ++i)
      headers[i] = {json[6][i][0].as_string(), datum_of(json[6][i][1])};
    record.headers = headers;
    return record;
  }

  Value show(const Record& record) {
    std::vector<Value> headers;
    for (const Header& header : record.headers)
      headers.push_back(arena_.array({Value::string(header.name), show(header.datum)}));
    return arena_.array({Value::string(record.topic), number(record.partition), number(record.timestamp_ms),
                         record.origin.fetched ? Value::integer(fetched_.offset) : Value(), show(record.key),
                         show(record.value), Value::array(arena_.copy(headers))});
  }

  static Value number(std::optional<int64_t> given) { return given ? Value::integer(*given) : Value(); }

  serde::Arena arena_;
  const std::unique_ptr<serde::Decoder> json_ = serde::schemaless_json_decoder();
  client::FetchedRecord fetched_;
  std::unique_ptr<BuiltInPlugins> plugins_;
  Result<std::unique_ptr<Converter>> converter_ = ErrorCode::not_found;
  Result<std::unique_ptr<Transform>> transform_ = ErrorCode::not_found;
  Result<std::unique_ptr<Predicate>> predicate_ = ErrorCode::not_found;
};

}  // namespace
}  // namespace millrace::connect

int main() {
  std::ios::sync_with_stdio(false);
  millrace::connect::Probe probe;
  for (std::string line; std::getline(std::cin, line);) std::cout << probe.answer(line) << std::endl;
}
