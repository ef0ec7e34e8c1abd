#include "platform/connect/api/schemas.h"

#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "platform/serde/avro/names.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/json/document.h"

namespace millrace::connect {
namespace {

constexpr std::string_view kVersionProperty = "connect.version";
constexpr std::string_view kParametersProperty = "connect.parameters";
constexpr std::string_view kAnnotationProperty = "connect.annotation";
constexpr std::string_view kPrecisionParameter = "connect.decimal.precision";

void set_property(serde::Schema& schema, std::string_view name, std::string json) {
  std::erase_if(schema.properties, [&](const serde::Property& p) { return p.name == name; });
  if (!json.empty()) schema.properties.push_back({std::string(name), std::move(json)});
}

void derive_logical_type(serde::Schema& schema) {
  using serde::Logical;
  using serde::Type;
  schema.logical = Logical::none;
  schema.scale.reset();
  schema.precision = 0;
  if (schema.type == Type::int32 && schema.name == kDateName) schema.logical = Logical::date;
  if (schema.type == Type::int32 && schema.name == kTimeName) schema.logical = Logical::time_millis;
  if (schema.type == Type::int64 && schema.name == kTimestampName) schema.logical = Logical::timestamp_millis;
  if (schema.type != Type::bytes || schema.name != kDecimalName) return;
  for (const auto& [name, value] : parameters_of(schema)) {
    if (name == "scale")
      schema.scale = parse_integer<int16_t>(value, -serde::kDecimalDigitsMax, serde::kDecimalDigitsMax);
    if (name == kPrecisionParameter) schema.precision = parse_integer<int32_t>(value, 0).value_or(0);
  }
  if (schema.scale) schema.logical = Logical::decimal;
}

/// Equal for equal schemas. The children are unique already, so their addresses stand for them.
std::string identity_of(const serde::Schema& schema) {
  std::string out = fmt::format("{} {} {} {} ", static_cast<int>(schema.type), schema.size,
                                fmt::ptr(schema.key), fmt::ptr(schema.element));
  append_json_string(schema.name, out);
  if (schema.doc) append_json_string(*schema.doc, out.append("d"));
  if (schema.default_value) (void)serde::append_json(*schema.default_value, out.append("="));  // it fits
  for (const serde::Property& property : schema.properties) out += ";" + property.name + property.json;
  for (const serde::Field& field : schema.fields)
    append_json_string(field.name, out.append(fmt::format(",{}", fmt::ptr(field.schema))));
  return out;
}

}  // namespace

std::optional<int32_t> version_of(const serde::Schema& schema) {
  const std::string* json = serde::find_property(schema.non_null().properties, kVersionProperty);
  return json == nullptr ? std::nullopt : parse_integer<int32_t>(*json);
}

Parameters parameters_of(const serde::Schema& schema) {
  const std::string* json = serde::find_property(schema.non_null().properties, kParametersProperty);
  if (json == nullptr) return {};
  const Result<serde::Json> object = serde::parse_json(*json);
  if (!object.ok() || !object->is_object()) return {};
  Parameters out;
  for (const auto& member : object->items()) {
    if (member.value().is_string()) out.emplace_back(member.key(), member.value().get<std::string>());
  }
  return out;
}

void set_version(serde::Schema& schema, std::optional<int32_t> version) {
  set_property(schema, kVersionProperty, version ? std::to_string(*version) : "");
}

void set_parameters(serde::Schema& schema, const Parameters& parameters) {
  serde::Json object;
  for (const auto& [name, value] : parameters) object[name] = value;
  set_property(schema, kParametersProperty, parameters.empty() ? "" : serde::dump_json(object));
}

void set_annotation(serde::Schema& schema, serde::Logical logical) {
  set_property(schema, kAnnotationProperty,
               logical == serde::Logical::none ? "" : json_quoted(serde::avro::keyword_of(logical)));
}

serde::Logical logical_of(const serde::Schema& schema) {
  const serde::Schema& type = schema.non_null();
  if (type.logical != serde::Logical::none || type.properties.empty()) return type.logical;
  const std::string* json = serde::find_property(type.properties, kAnnotationProperty);
  if (json == nullptr) return serde::Logical::none;
  // After a Cast the annotation does not fit the type, and then it has no meaning.
  const bool is_fixed = type.type == serde::Type::bytes && type.size > 0;
  return serde::avro::logical_named(std::string_view(*json).substr(1, json->size() - 2),
                                    {.type = is_fixed ? serde::Type::fixed : type.type, .size = type.size});
}

std::optional<TimeType> time_type_of(serde::Logical logical) {
  using enum TimeType::Kind;
  using serde::Logical;
  constexpr std::pair<Logical, TimeType> kTimeTypes[] = {
      {Logical::time_millis, {time_of_day, 1000}},
      {Logical::time_micros, {time_of_day, 1'000'000}},
      {Logical::timestamp_millis, {instant, 1000}},
      {Logical::timestamp_micros, {instant, 1'000'000}},
      {Logical::timestamp_nanos, {instant, 1'000'000'000}},
      {Logical::local_timestamp_millis, {local_timestamp, 1000}},
      {Logical::local_timestamp_micros, {local_timestamp, 1'000'000}},
      {Logical::local_timestamp_nanos, {local_timestamp, 1'000'000'000}}};
  for (const auto& [known, type] : kTimeTypes) {
    if (known == logical) return type;
  }
  return std::nullopt;
}

const serde::Schema* Schemas::add(serde::Schema schema) {
  derive_logical_type(schema);
  std::ranges::sort(schema.properties, {}, &serde::Property::name);
  const auto [entry, is_new] = known_.try_emplace(identity_of(schema));
  if (!is_new) return entry->second;
  if (schema.default_value) schema.default_value = pool_.arena().clone(*schema.default_value);
  bytes_ += 2 * entry->first.size() + sizeof(schema) + schema.fields.size() * sizeof(serde::Field);
  return entry->second = pool_.add(std::move(schema));
}

const serde::Schema* Schemas::decimal(int16_t scale, int32_t precision) {
  serde::Schema schema{.type = serde::Type::bytes, .name = std::string(kDecimalName)};
  Parameters parameters{{"scale", std::to_string(scale)}};
  if (precision > 0) parameters.emplace_back(kPrecisionParameter, std::to_string(precision));
  set_version(schema, 1);
  set_parameters(schema, parameters);
  return add(std::move(schema));
}

const serde::Schema* Schemas::logical(serde::Type type, std::string_view name) {
  serde::Schema schema{.type = type, .name = std::string(name)};
  set_version(schema, 1);
  return add(std::move(schema));
}

const serde::Schema* Schemas::optional(const serde::Schema* schema, bool is_optional) {
  const serde::Schema* required = &schema->non_null();
  if (!is_optional) return required;
  return add({.type = serde::Type::variant,
              .fields = {{.schema = primitive(serde::Type::null)}, {.schema = required}}});
}

}  // namespace millrace::connect
