#include "platform/connectors/cdc/type_modes.h"

#include <fmt/ranges.h>

#include <cmath>

#include "base/strings/hex.h"
#include "platform/connectors/database/infinity.h"
#include "platform/serde/decimal.h"
#include "platform/serde/time/iso_time.h"
#include "security/crypto.h"

namespace millrace::connectors::cdc {
namespace {

using serde::Kind;
using serde::TimeText;
using serde::Type;

constexpr int64_t kSecondMicros = 1'000'000;
constexpr int64_t kDayMicros = serde::kDaySeconds * kSecondMicros;

Value in_utc(serde::TimeText& text, Arena& arena) {
  return arena.string(text.add('Z').view());
}

Result<Value> variable_scale(Value decimal, Arena& arena) {
  if (decimal.is_wide_decimal() && decimal.scale() > 0) {
    std::string text = serde::decimal_to_text(decimal);
    while (text.back() == '0') text.pop_back();
    if (text.back() == '.') text.pop_back();
    TRY_ASSIGN(decimal, serde::decimal_from_text(text, arena));
  }
  while (!decimal.is_wide_decimal() && decimal.scale() > 0 && decimal.unscaled() % 10 == 0)
    decimal = Value::decimal(decimal.unscaled() / 10, static_cast<int16_t>(decimal.scale() - 1));
  return arena.record(
      {Value::integer(decimal.scale()), Value::bytes(serde::decimal_to_bytes(decimal, arena))});
}

Error beyond_time_mode(std::string_view what) {
  return Error(
      ErrorCode::invalid_record,
      fmt::format("{} does not fit time.precision.mode; adaptive_time_microseconds has every value", what));
}

}  // namespace

Value zoned_timestamp(int64_t unix_micros, int digits, Arena& arena) {
  if (unix_micros == kInfiniteMicros || unix_micros == kMinusInfiniteMicros)
    return Value::string(unix_micros > 0 ? "infinity" : "-infinity");
  return in_utc(TimeText().timestamp(serde::Time::of(unix_micros, kSecondMicros), std::min(digits, 6)),
                arena);
}

Status ValueForm::lose(std::string_view what, std::string_view remedy) const {
  if (losses == nullptr) return {};
  ++losses->count;
  if (losses->are_tolerated) return {};
  return Error(ErrorCode::invalid_record,
               fmt::format("the field cannot hold {}. To continue, {}accept another value with "
                           "event.converting.failure.handling.mode=warn",
                           what, remedy));
}

Result<Value> ValueForm::convert(Value value, Arena& arena) const {
  using enum Conversion;
  const bool is_special = value.kind() == Kind::real;
  const int64_t count = value.kind() == Kind::integer ? value.as_integer() : 0;
  const bool is_infinite = count == kInfiniteMicros || count == kMinusInfiniteMicros;
  if (is_special && (conversion == decimal_fixed || conversion == decimal_variable)) {
    TRY(lose("a decimal that is NaN or infinite", "set decimal.handling.mode=string, or "));
    return Value();
  }
  // The user has chosen these modes, so only a verification minds their rounding.
  if (losses != nullptr && losses->counts_rounding && !is_special && !is_infinite) {
    const bool has_millis =
        conversion == time_millis || conversion == time_of_day_millis || conversion == timestamp_millis;
    if (has_millis
            ? count % 1000 != 0
            : conversion == decimal_double && serde::real_loses_digits<double>(serde::decimal_to_text(value)))
      ++losses->count;
  }
  switch (conversion) {
    case none:
      return value;
    case decimal_fixed:
      return value.scale() == schema->scale ? value : serde::fit_decimal(*schema, value, arena);
    case decimal_variable:
      return variable_scale(value, arena);
    case decimal_double:
      return is_special ? value : Value::real(std::strtod(serde::decimal_to_text(value).c_str(), nullptr));
    case decimal_text:
      if (!is_special) return arena.string(serde::decimal_to_text(value));
      return Value::string(std::isnan(value.as_real()) ? "NAN"
                           : value.as_real() > 0       ? "POSITIVE_INFINITY"
                                                       : "NEGATIVE_INFINITY");
    case base64:
      return arena.string(security::to_base64(value.as_bytes()));
    case base64_url: {
      std::string text = security::to_base64(value.as_bytes(), security::Base64::url);
      return arena.string(text.append((4 - text.size() % 4) % 4, '='));
    }
    case hex:
      return arena.string(hex_of(value.as_bytes()));
    case date_text:
      return in_utc(TimeText().date(count), arena);
    case time_of_day_millis:
    case time_text:
      if (count < 0 || count > kDayMicros) return beyond_time_mode("a time outside the day");
      if (conversion == time_text)
        return in_utc(TimeText().time(serde::Time::of(count, kSecondMicros), TimeText::kFewestDigits), arena);
      [[fallthrough]];
    case time_millis:
      if (!serde::in_range(Type::int32, count / 1000))
        return beyond_time_mode("a time of more than 596 hours");
      return Value::integer(count / 1000);
    case timestamp_millis:
      if (is_infinite) return Value::integer(count > 0 ? database::kInfinityMs : database::kMinusInfinityMs);
      return Value::integer(floor_div(count, 1000));
    case time_nanos:
    case timestamp_nanos:
      if (is_infinite) return value;
      if (std::abs(count) > INT64_MAX / 1000)
        return beyond_time_mode("a timestamp outside the years 1678 to 2261");
      return Value::integer(count * 1000);
    case timestamp_text:
      return zoned_timestamp(count, TimeText::kFewestDigits, arena);
  }
  return value;
}

TypeModes::TypeModes(const service::Options& options, connect::Schemas& schemas,
                     std::string_view default_time_mode)
    : schemas_(&schemas),
      losses_(std::make_unique<Losses>(
          Losses{.are_tolerated = options.text("event.converting.failure.handling.mode") != "fail"})),
      decimal_mode_(options.text("decimal.handling.mode")),
      time_mode_(options.is_set("time.precision.mode") ? options.text("time.precision.mode")
                                                       : std::string(default_time_mode)),
      binary_mode_(options.text("binary.handling.mode")) {}

ValueForm TypeModes::named(Type type, std::string_view name, const connect::Parameters& parameters,
                           int32_t version) const {
  Schema schema{.type = type, .name = std::string(name)};
  connect::set_version(schema, version);
  connect::set_parameters(schema, parameters);
  return form(schemas_->add(std::move(schema)));
}

ValueForm TypeModes::decimal(int32_t precision, int16_t scale) const {
  using enum ValueForm::Conversion;
  if (decimal_mode_ == "double") return form(plain(Type::float64).schema, decimal_double);
  if (decimal_mode_ == "string") return form(plain(Type::string).schema, decimal_text);
  return form(schemas_->decimal(scale, precision), decimal_fixed);
}

ValueForm TypeModes::variable_decimal() const {
  if (decimal_mode_ != "precise") return decimal(0, 0);
  Schema schema = *structure("io.debezium.data.VariableScaleDecimal",
                             {{"scale", plain(Type::int32).schema}, {"value", plain(Type::bytes).schema}}, 1);
  schema.doc = "Variable scaled decimal";
  return form(schemas_->add(std::move(schema)), ValueForm::Conversion::decimal_variable);
}

ValueForm TypeModes::binary() const {
  using enum ValueForm::Conversion;
  if (binary_mode_ == "bytes") return plain(Type::bytes);
  return form(plain(Type::string).schema, binary_mode_ == "hex"      ? hex
                                          : binary_mode_ == "base64" ? base64
                                                                     : base64_url);
}

ValueForm TypeModes::date() const {
  if (time_mode_ == "connect") return form(schemas_->date());
  if (time_mode_ != "isostring") return named(Type::int32, "io.debezium.time.Date");
  return form(named(Type::string, "io.debezium.time.IsoDate").schema, ValueForm::Conversion::date_text);
}

ValueForm TypeModes::time(int digits) const {
  using enum ValueForm::Conversion;
  if (time_mode_ == "connect") return form(schemas_->time(), time_of_day_millis);
  if (time_mode_ == "isostring")
    return form(named(Type::string, "io.debezium.time.IsoTime").schema, time_text);
  if (time_mode_ == "nanoseconds")
    return form(named(Type::int64, "io.debezium.time.NanoTime").schema, time_nanos);
  if (time_mode_ == "adaptive" && digits <= 3)
    return form(named(Type::int32, "io.debezium.time.Time").schema, time_millis);
  return named(Type::int64, "io.debezium.time.MicroTime");
}

ValueForm TypeModes::timestamp(int digits) const {
  using enum ValueForm::Conversion;
  if (time_mode_ == "connect") return form(schemas_->timestamp(), timestamp_millis);
  if (time_mode_ == "isostring")
    return form(named(Type::string, "io.debezium.time.IsoTimestamp").schema, timestamp_text);
  if (time_mode_ == "nanoseconds")
    return form(named(Type::int64, "io.debezium.time.NanoTimestamp").schema, timestamp_nanos);
  if (time_mode_ != "microseconds" && digits <= 3)
    return form(named(Type::int64, "io.debezium.time.Timestamp").schema, timestamp_millis);
  return named(Type::int64, "io.debezium.time.MicroTimestamp");
}

const Schema* TypeModes::field(const Schema* schema, bool is_optional, Value default_value) const {
  if (!default_value.is_null()) {
    Schema copy = schema->non_null();
    copy.default_value = default_value;
    schema = schemas_->add(std::move(copy));
  }
  return schemas_->optional(schema, is_optional);
}

const Schema* TypeModes::structure(std::string name, std::vector<serde::Field> fields,
                                   int32_t version) const {
  Schema schema{.type = Type::record, .name = std::move(name), .fields = std::move(fields)};
  if (version > 0) connect::set_version(schema, version);
  return schemas_->add(std::move(schema));
}

}  // namespace millrace::connectors::cdc
