#include "platform/connectors/jdbc/field_encoder.h"

#include <fmt/compile.h>

#include <algorithm>
#include <cmath>

#include "base/strings/text.h"
#include "platform/connect/api/change_event.h"
#include "platform/connect/api/schemas.h"
#include "platform/connectors/database/infinity.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/codec.h"
#include "security/crypto.h"

namespace millrace::connectors::jdbc {
namespace {

using database::Parameter;
using database::SqlType;

struct NamedType {
  std::string_view name;  // after "io.debezium."
  SqlType type;
};

constexpr NamedType kDebeziumTypes[] = {
    {"time.Date", SqlType::date},
    {"time.ZonedTimestamp", SqlType::zoned_timestamp},
    {"time.MicroDuration", SqlType::interval},
    {"time.Interval", SqlType::interval},
    {"data.Json", SqlType::json},
    {"data.Uuid", SqlType::uuid},
    {"data.VariableScaleDecimal", SqlType::decimal},
};

constexpr int64_t kTimeSecondsMax = int64_t{839} * 3600;
constexpr int kArrayDepthMax = 6;  // PostgreSQL's

SqlType plain_type(const serde::Schema& schema) {
  using serde::Logical;
  using serde::Type;
  if (schema.logical == Logical::decimal || schema.name == "io.debezium.data.VariableScaleDecimal")
    return SqlType::decimal;
  if (schema.logical == Logical::date) return SqlType::date;
  if (const std::optional<connect::TimeType> time = connect::time_type_of(&schema))
    return time->kind == connect::TimeType::Kind::time_of_day ? SqlType::time : SqlType::timestamp;
  constexpr std::pair<Type, SqlType> kTypes[] = {
      {Type::boolean, SqlType::boolean}, {Type::int8, SqlType::int8},   {Type::int16, SqlType::int16},
      {Type::int32, SqlType::int32},     {Type::int64, SqlType::int64}, {Type::float32, SqlType::float32},
      {Type::float64, SqlType::float64}, {Type::string, SqlType::text}, {Type::bytes, SqlType::binary}};
  for (const auto& [type, sql_type] : kTypes) {
    if (schema.type == type) return sql_type;
  }
  return SqlType::json;
}

/// Whether `predicate` holds for `value`, or for one of its items if it is an array for the column `target`.
bool any_scalar(serde::Value value, const database::Column& target, const auto& predicate) {
  if (value.kind() != serde::Kind::array) return predicate(value);
  return target.is_array && std::ranges::any_of(value.items(), predicate);
}

bool is_temporal(SqlType type) {
  return type >= SqlType::date && type <= SqlType::zoned_timestamp;
}

}  // namespace

FieldType FieldType::of(std::string_view name, const serde::Schema* schema, const SinkSettings& settings) {
  FieldType result{.column = {.name = std::string(name)}};
  if (schema == nullptr && !std::ranges::contains(settings.timestamp_fields, name)) return result;
  database::Column& column = result.column;
  if (schema != nullptr) {
    const serde::Schema* type = &schema->non_null();
    column.nullable = schema->nullable() || type->default_value.has_value();
    column.is_array =
        type->type == serde::Type::array && plain_type(type->element->non_null()) != SqlType::json;
    if (column.is_array) type = &type->element->non_null();
    column.type = plain_type(*type);
    column.precision = type->precision;
    column.scale = type->scale.value_or(0);
    if (const std::optional<connect::TimeType> time = connect::field_time_type(*type)) {
      column.type = time->kind == connect::TimeType::Kind::time_of_day ? SqlType::time : SqlType::timestamp;
      result.per_second = time->per_second;
      result.is_local = time->kind == connect::TimeType::Kind::local_timestamp;
    }
    std::string_view logical = type->name;
    result.is_bits = logical == "io.debezium.data.Bits";
    for (const NamedType& known :
         take_prefix(logical, "io.debezium.") ? std::span(kDebeziumTypes) : std::span<const NamedType>()) {
      if (known.name != logical) continue;
      // Other products keep an interval as a number of microseconds, and this one is a text.
      if (logical == "time.Interval" && settings.login.address.product != database::Product::postgresql)
        continue;
      column.type = known.type;
      column.scale = 30;  // for VariableScaleDecimal, where a column needs one
      result.per_second = 1'000'000;
      result.is_local = true;
    }
  }
  if (!is_temporal(column.type) && std::ranges::contains(settings.timestamp_fields, name)) {
    column.type = SqlType::timestamp;
    result.per_second = settings.timestamp_per_second;
    result.is_listed = true;
  }
  if (is_temporal(column.type)) column.scale = result.per_second == 1000 ? 3 : 6;
  return result;
}

bool FieldType::guesses_unit(serde::Value value, const database::Column& target) const {
  if (holds_times(column) || !holds_times(target)) return false;
  return any_scalar(value, target, [&](serde::Value item) {
    if (item.kind() != serde::Kind::integer)
      return item.kind() == serde::Kind::real || item.kind() == serde::Kind::decimal;
    // Only days give a date in this range, which ends after the year 9999.
    constexpr int64_t kDaysMax = 3'000'000;
    const int64_t number = item.as_integer();
    return target.type != SqlType::date || number < -kDaysMax || number > kDaysMax;
  });
}

bool may_be_base64_decimal(serde::Value value, const database::Column& target) {
  if (target.type < SqlType::float32 || target.type > SqlType::decimal) return false;
  return any_scalar(value, target, [](serde::Value item) {
    return item.kind() == serde::Kind::string && item.as_string().size() % 4 == 0 &&
           item.as_string() != "Infinity" && security::from_base64(item.as_string()).has_value();
  });
}

bool FieldEncoder::guesses_zone(serde::Value value, const database::Column& target) const {
  if (target.type != SqlType::timestamp) return false;
  const auto is_shifted = [this](serde::Time utc) { return zone_.to_local(utc).seconds != utc.seconds; };
  return any_scalar(value, target, [&](serde::Value item) {
    if (item.kind() != serde::Kind::string || !item.as_string().ends_with('Z')) return false;
    const std::optional<serde::ParsedTime> parsed = serde::parse_timestamp(item.as_string());
    return parsed && is_shifted(parsed->time);
  });
}

Result<Parameter> FieldEncoder::encode(connect::Datum datum, const FieldType& type,
                                       const database::Column& column, serde::Arena& arena) {
  if (datum.value.is_null()) return Parameter();
  if (column.is_array) {
    // A string is taken for a literal, as the source writes it.
    if (datum.value.kind() == serde::Kind::string)
      return Parameter{Parameter::Kind::text, datum.value.as_string()};
    std::string literal;
    TRY(append_array(datum, type, column, 0, literal));
    return Parameter{Parameter::Kind::text, arena.string(literal).as_string()};
  }
  text_.clear();
  Result<Parameter> parameter = scalar(datum, type, column);
  if (!parameter.ok()) return parameter;
  if (!text_.empty()) parameter->data = arena.string(text_).as_string();
  // MySQL compares a number and a text as two doubles, so the key 0 would match every word.
  const bool is_number = parameter->kind == Parameter::Kind::number;
  if (is_number && column.type >= SqlType::text && column.type <= SqlType::binary)
    parameter->kind = Parameter::Kind::text;
  if (datum.value.kind() != serde::Kind::integer && column.type >= SqlType::int8 &&
      column.type <= SqlType::int64) {
    // MySQL would round 1.5, and PostgreSQL would refuse 2.00 and 1e+16.
    if (is_number) {
      TRY_ASSIGN(serde::Value whole, serde::decimal_from_text(parameter->data, arena));
      TRY_ASSIGN(whole,
                 serde::fit_decimal({.type = serde::Type::bytes, .precision = 20, .scale = 0}, whole, arena));
      parameter->data = arena.string(serde::decimal_to_text(whole)).as_string();
    }
    if (!parse_integer(parameter->data) && !parse_integer<uint64_t>(parameter->data))
      return Error(ErrorCode::invalid_record, "expected an integer");
    parameter->kind = Parameter::Kind::number;
  }
  if (column.type <= SqlType::int64 && column.native_type == "year" && parse_integer(parameter->data, 1, 99))
    return Error(ErrorCode::invalid_record, "expected a year with four digits; MySQL would add a century");
  return parameter;
}

Result<Parameter> FieldEncoder::scalar(connect::Datum datum, const FieldType& type,
                                       const database::Column& column) {
  const serde::Value value = datum.value;
  switch (value.kind()) {
    case serde::Kind::integer:
      return integer(value.as_integer(), type, column);
    case serde::Kind::string:
      return string(datum, column);
    case serde::Kind::bytes:
      if (type.is_bits && column.type == SqlType::binary && column.native_type == "bit") {
        const std::string_view bits = value.as_string();
        text_.append(bits.rbegin(), bits.rend());  // MySQL's BIT is big-endian
        return Parameter{Parameter::Kind::binary, ""};
      }
      // PostgreSQL refuses other bytes itself. The source writes no bytes for any number of zeros.
      if (type.is_bits && column.native_type == "bit varying")
        return Error(ErrorCode::invalid_record,
                     "bit strings cannot be written; list the column in field.exclude.list");
      return Parameter{Parameter::Kind::binary, value.as_string()};
    case serde::Kind::boolean:
      if (column.type <= SqlType::decimal)
        return Parameter{Parameter::Kind::number, value.as_boolean() ? "1" : "0"};
      return Parameter{Parameter::Kind::text, value.as_boolean() ? "true" : "false"};
    case serde::Kind::real: {
      const double real = value.as_real();
      if (!std::isfinite(real))
        return Parameter{Parameter::Kind::text, std::isnan(real) ? "NaN"
                                                : real > 0       ? "Infinity"
                                                                 : "-Infinity"};
      char digits[32];
      const auto end = type.column.type == SqlType::float32
                           ? fmt::format_to(digits, FMT_COMPILE("{}"), static_cast<float>(real))
                           : fmt::format_to(digits, FMT_COMPILE("{}"), real);
      text_.append(digits, end);
      return Parameter{Parameter::Kind::number};
    }
    case serde::Kind::decimal:
      text_ = serde::decimal_to_text(value);
      // A source has padded a NUMERIC without a scale to 127 digits.
      if (value.scale() > 38) text_.resize(std::max(text_.find_last_not_of('0') + 1, text_.find('.') + 2));
      return Parameter{Parameter::Kind::number};
    default:
      return nested(datum, type);
  }
}

Result<Parameter> FieldEncoder::integer(int64_t number, const FieldType& type,
                                        const database::Column& column) {
  const SqlType given = type.column.type;
  SqlType meaning = is_temporal(given) ? given : column.type;
  // timestamp.fields.list also gives the unit of a time of day.
  if (type.is_listed && column.type == SqlType::time) meaning = SqlType::time;
  if (!is_temporal(meaning) || (column.type >= SqlType::int8 && column.type <= SqlType::decimal)) {
    const fmt::format_int digits(number);
    text_.append(digits.data(), digits.size());
    if (column.type != SqlType::interval || given != SqlType::interval)
      return Parameter{Parameter::Kind::number};
    text_ += " microseconds";
    if (number == INT64_MAX) text_ = "infinity";
    if (number == INT64_MIN) text_ = "-infinity";
    return Parameter{Parameter::Kind::text};
  }
  const serde::Time time = serde::Time::of(number, type.per_second);
  if (meaning == SqlType::date) {
    if (!in_range(serde::Type::int32, number))
      return Error(ErrorCode::invalid_record, "a date must be a number of days");
    if (std::abs(number) >= database::kInfinityDays)
      return Parameter{Parameter::Kind::text, number > 0 ? "infinity" : "-infinity"};
    serde::append_date(number, text_);
  } else if (meaning == SqlType::time) {
    // MySQL's TIME is a duration. PostgreSQL refuses what is no time of day.
    if (time.seconds < -kTimeSecondsMax || time.seconds >= kTimeSecondsMax)
      return Error(ErrorCode::invalid_record, "a time must have less than 839 hours");
    if (number < 0) text_ += '-';
    serde::append_time_of_day(serde::Time::of(std::abs(number), type.per_second), text_);
  } else if (number >= database::kInfinityMs || number <= database::kMinusInfinityMs) {
    return Parameter{Parameter::Kind::text, number > 0 ? "infinity" : "-infinity"};
  } else if (!is_temporal(given)) {
    return Error(ErrorCode::invalid_record,
                 "the number has no unit: name the field in timestamp.fields.list");
  } else if (type.is_local) {
    serde::append_timestamp(time, column.type == SqlType::zoned_timestamp ? "+00:00" : "", text_);
  } else {
    append_instant(time, column);
  }
  return Parameter{Parameter::Kind::text};
}

Result<Parameter> FieldEncoder::string(connect::Datum datum, const database::Column& column) {
  const std::string_view text = datum.value.as_string();
  if (column.type == SqlType::zoned_timestamp && (text.starts_with('+') || text.starts_with('-'))) {
    // PostgreSQL does not read ISO 8601's years with a sign.
    if (const auto parsed = serde::parse_timestamp(text); parsed && parsed->is_utc)
      append_instant(parsed->time, column);
  } else if (column.type == SqlType::timestamp) {
    // PostgreSQL would ignore the offset, and MySQL would refuse it.
    const std::optional<serde::ParsedTime> parsed = serde::parse_timestamp(text);
    if (parsed && datum.schema != nullptr &&
        datum.schema->non_null().name == connect::kDebeziumIsoTimestampName) {
      serde::append_timestamp(parsed->time, "", text_);
    } else if (parsed && parsed->is_utc) {
      append_instant(parsed->time, column);
    }
  } else if (column.type == SqlType::binary && datum.schema == nullptr) {
    const std::optional<Bytes> decoded = security::from_base64(text);
    if (!decoded)
      return Error(ErrorCode::invalid_record, "a string without a schema must be base64 for a binary column");
    text_ = as_text(*decoded);
    return Parameter{Parameter::Kind::binary};
  }
  return Parameter{Parameter::Kind::text, text};
}

Result<Parameter> FieldEncoder::nested(connect::Datum datum, const FieldType& type) {
  const serde::Value value = datum.value;
  if (type.column.type == SqlType::decimal && value.kind() == serde::Kind::record) {  // VariableScaleDecimal
    if (value.items().size() != 2 || value[0].kind() != serde::Kind::integer ||
        value[1].kind() != serde::Kind::bytes || !in_range(serde::Type::int16, value[0].as_integer()))
      return Error(ErrorCode::invalid_record, "expected a struct of scale and value");
    TRY_ASSIGN(const serde::Value decimal,
               serde::decimal_from_bytes(value[1].as_bytes(), static_cast<int16_t>(value[0].as_integer())));
    text_ = serde::decimal_to_text(decimal);
    return Parameter{Parameter::Kind::number};
  }
  TRY(datum.schema == nullptr ? serde::append_json(value, text_)
                              : serde::append_json(*datum.schema, value, text_));
  return Parameter{Parameter::Kind::text};
}

Status FieldEncoder::append_array(connect::Datum datum, const FieldType& type, const database::Column& column,
                                  int depth, std::string& out) {
  if (datum.value.kind() != serde::Kind::array || depth == kArrayDepthMax)
    return Error(ErrorCode::invalid_record, "expected an array of at most 6 dimensions");
  const serde::Schema* element = datum.schema == nullptr ? nullptr : datum.schema->non_null().element;
  out += '{';
  for (const serde::Value item : datum.value.items()) {
    if (out.back() != '{') out += ',';
    if (item.is_null()) {
      out += "NULL";
    } else if (item.kind() == serde::Kind::array && column.type != SqlType::json) {
      TRY(append_array({element, item}, type, column, depth + 1, out));
    } else {
      text_.clear();
      TRY_ASSIGN(const Parameter parameter, scalar({element, item}, type, column));
      const bool is_binary = parameter.kind == Parameter::Kind::binary;
      out += is_binary ? R"("\\x)" : "\"";
      for (const char c : text_.empty() ? parameter.data : text_) {
        if (is_binary) {
          out += fmt::format("{:02x}", static_cast<uint8_t>(c));
        } else {
          out.append(c == '"' || c == '\\' ? 1 : 0, '\\') += c;
        }
      }
      out += '"';
    }
  }
  out += '}';
  return {};
}

void FieldEncoder::append_instant(serde::Time utc, const database::Column& column) {
  const bool is_zoned = column.type == SqlType::zoned_timestamp;
  serde::append_timestamp(is_zoned ? utc : zone_.to_local(utc), is_zoned ? "+00:00" : "", text_);
}

}  // namespace millrace::connectors::jdbc
