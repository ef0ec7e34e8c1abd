#include "platform/connectors/jdbc/row_decoder.h"

#include "base/strings/text.h"
#include "base/strings/utf8.h"
#include "platform/connect/api/change_event.h"
#include "platform/connectors/database/infinity.h"
#include "platform/serde/decimal.h"

namespace millrace::connectors::jdbc {
namespace {

using database::SqlType;
using serde::Type;
using serde::Value;

/// What Confluent's connector takes for a NUMERIC without a declared scale.
constexpr int16_t kUndeclaredScale = 127;

std::optional<Value> integer_or_nothing(std::optional<int64_t> number) {
  return number ? std::optional(Value::integer(*number)) : std::nullopt;
}

template <class Real>
std::optional<Value> real_of(std::string_view text) {
  const std::optional<Real> number = parse_real<Real>(text);
  if (!number) return std::nullopt;
  return Value::real(static_cast<double>(*number));
}

/// SQLite's Java driver stores dates and times as milliseconds, but SQLite's own functions give Unix seconds or Julian
/// days. So a small number is refused as a date, unless it is a whole quarter of an hour, as every midnight is.
std::optional<serde::ParsedTime> time_in_cell(std::string_view text, bool with_date) {
  using database::kUnixSecondsMax;
  constexpr int64_t kQuarterHourMs = 900'000;
  if (const auto parsed = serde::parse_timestamp(text)) return parsed;
  if (const auto time = serde::parse_time_of_day(text)) return serde::ParsedTime{*time, false};
  const std::optional<int64_t> ms = parse_integer(text);
  if (!ms) return std::nullopt;
  if (with_date && *ms >= -kUnixSecondsMax && *ms <= kUnixSecondsMax && *ms % kQuarterHourMs != 0)
    return std::nullopt;
  return serde::ParsedTime{serde::Time::of(*ms, 1000), true};
}

bool has_date(const database::Column& column) {
  return column.type == SqlType::date || column.type == SqlType::timestamp;
}

/// MySQL's "0000-00-00 00:00:00". A date such as "2026-00-00" has a year, which NULL would drop.
bool is_zero_date(const database::Column& column, std::string_view text) {
  return has_date(column) && text.starts_with("0000-") && text.find_first_not_of("0-:. ") == text.npos;
}

}  // namespace

RowDecoder::RowDecoder(const std::string& name, std::vector<database::Column> columns,
                       const SourceSettings& settings, bool exact_times, connect::Schemas& schemas)
    : exact_times_(exact_times), columns_(std::move(columns)), settings_(&settings) {
  serde::Schema record{.type = Type::record, .name = name};
  for (database::Column& column : columns_) {
    // The Java connector leaves out the types that it does not know, so only optional fields keep its schemas compatible.
    if (column.type >= SqlType::interval || (has_date(column) && settings.login.address.zero_date_is_null))
      column.nullable = true;
    types_.push_back(schema_of(column, schemas));
    record.fields.push_back(
        {.name = column.name, .schema = schemas.optional(types_.back(), column.nullable)});
  }
  schema_ = schemas.add(std::move(record));
}

/// Whether the column is declared with more digits than Connect's own types have. SQLite declares nothing.
bool RowDecoder::is_fine(const database::Column& column) const {
  return exact_times_ && column.type >= SqlType::time && column.type <= SqlType::zoned_timestamp &&
         column.scale > 3 && !column.has_affinity;
}

/// Whether milliseconds cannot hold the time, and the user has not asked for them.
bool RowDecoder::would_cut(serde::Time time) const {
  return time.nanos % 1'000'000 != 0 && settings_->timestamp_granularity == "exact";
}

std::optional<Value> RowDecoder::fine_time_of(const database::Column& column, std::string_view text,
                                              serde::Arena& arena) const {
  const bool is_zoned = column.type == SqlType::zoned_timestamp;
  if (text.ends_with("infinity")) {
    if (is_zoned) return arena.string(text);
    return Value::integer(text.starts_with('-') ? database::kMinusInfinityMs : database::kInfinityMs);
  }
  const std::optional<serde::ParsedTime> parsed = time_in_cell(text, column.type != SqlType::time);
  if (!parsed) return std::nullopt;
  if (!is_zoned)
    return integer_or_nothing(parsed->time.count(column.scale > 6 ? serde::kSecondNanos : 1'000'000));
  std::string iso;
  serde::append_timestamp(parsed->is_utc ? parsed->time : settings_->login.zone.to_utc(parsed->time), "Z",
                          iso);
  std::ranges::replace(iso, ' ', 'T');
  return arena.string(iso);
}

const serde::Schema* RowDecoder::schema_of(const database::Column& column, connect::Schemas& schemas) const {
  constexpr Type kNumbers[] = {Type::boolean, Type::int8,    Type::int16,  Type::int32,
                               Type::int64,   Type::float32, Type::float64};
  if (column.type <= SqlType::float64) return schemas.primitive(kNumbers[static_cast<size_t>(column.type)]);
  if (column.type == SqlType::binary) return schemas.primitive(Type::bytes);
  if (column.type == SqlType::date) return schemas.date();
  if (is_fine(column)) {
    const bool is_zoned = column.type == SqlType::zoned_timestamp;
    const std::string name = is_zoned
                                 ? std::string(connect::kDebeziumZonedTimestampName)
                                 : fmt::format("io.debezium.time.{}{}", column.scale > 6 ? "Nano" : "Micro",
                                               column.type == SqlType::time ? "Time" : "Timestamp");
    return schemas.add({.type = is_zoned ? Type::string : Type::int64, .name = name});
  }
  if (column.type == SqlType::time) return schemas.time();
  if (column.type == SqlType::timestamp || column.type == SqlType::zoned_timestamp) {
    const std::string& form = settings_->timestamp_granularity;
    if (form == "connect_logical" || form == "exact") return schemas.timestamp();
    return schemas.primitive(form.ends_with("long") ? Type::int64 : Type::string);
  }
  if (column.type != SqlType::decimal) return schemas.primitive(Type::string);

  const std::string& mapping = settings_->numeric_mapping;
  const int digits = column.precision - std::min<int>(column.scale, 0);
  const bool is_short = column.precision > 0 && digits < 19;
  if (mapping != "none" && is_short && column.scale <= 0)
    return schemas.primitive(digits > 9   ? Type::int64
                             : digits > 4 ? Type::int32
                             : digits > 2 ? Type::int16
                                          : Type::int8);
  if ((mapping == "best_fit" && is_short) || mapping == "best_fit_eager_double")
    return schemas.primitive(Type::float64);
  return schemas.decimal(column.precision == 0 ? kUndeclaredScale : column.scale, column.precision);
}

Result<connect::Datum> RowDecoder::decode(std::span<const database::Cell> row, serde::Arena& arena) const {
  const std::span<Value> fields = arena.values(columns_.size());
  for (size_t i = 0; i < fields.size(); ++i) {
    const database::Column& column = columns_[i];
    if (!row[i]) {
      if (!column.nullable)
        return connect::unavailable(fmt::format("the column {} has been changed to allow NULL", column.name));
    } else if (const std::optional<Value> value = value_of(column, *types_[i], *row[i], arena)) {
      fields[i] = *value;
    } else if (!is_zero_date(column, *row[i]) || !settings_->login.address.zero_date_is_null) {
      return Error(
          ErrorCode::invalid_record,
          fmt::format(
              "a value of the column {} does not fit Connect's type {}; correct it, or read it through a "
              "query or a view that casts it{}",
              column.name, types_[i]->name.empty() ? type_name(types_[i]->type) : types_[i]->name,
              is_zero_date(column, *row[i]) ? ", or add zeroDateTimeBehavior=CONVERT_TO_NULL to the URL"
              : column.type >= SqlType::time && column.type <= SqlType::zoned_timestamp
                  ? ". For digits beyond milliseconds, set timestamp.granularity: connect_logical cuts them "
                    "off, and exact "
                    "changes the type of a column that is declared with them"
                  : ""));
    }
  }
  return connect::Datum{schema_, Value::record(fields)};
}

std::optional<Value> RowDecoder::value_of(const database::Column& column, const serde::Schema& schema,
                                          std::string_view text, serde::Arena& arena) const {
  if (is_fine(column)) return fine_time_of(column, text, arena);
  if (column.type == SqlType::timestamp || column.type == SqlType::zoned_timestamp)
    return timestamp_of(schema, text, arena);
  if (column.type == SqlType::date || column.type == SqlType::time) {
    if (text.ends_with("infinity")) return Value::integer(text.starts_with('-') ? INT32_MIN : INT32_MAX);
    const std::optional<serde::ParsedTime> parsed = time_in_cell(text, column.type == SqlType::date);
    if (!parsed || would_cut(parsed->time)) return std::nullopt;
    const int64_t number =
        column.type == SqlType::date ? parsed->time.days() : parsed->time.count(1000).value_or(INT64_MAX);
    return in_range(Type::int32, number) ? std::optional(Value::integer(number)) : std::nullopt;
  }
  if (schema.logical == serde::Logical::decimal) {
    Result<Value> decimal = serde::decimal_from_text(text, arena);
    if (decimal.ok()) decimal = serde::fit_decimal(schema, *decimal, arena);
    return decimal.ok() ? std::optional(*decimal) : std::nullopt;
  }
  switch (schema.type) {
    case Type::boolean:
      if (text == "t" || text == "1" || text == "true") return Value::boolean(true);
      return text == "f" || text == "0" || text == "false" ? std::optional(Value::boolean(false))
                                                           : std::nullopt;
    case Type::float32:
      return real_of<float>(text);
    case Type::float64:
      if (column.has_affinity && parse_integer(text) && serde::real_loses_digits<double>(text))
        return std::nullopt;
      return real_of<double>(text);
    case Type::bytes:
      return arena.bytes(as_bytes(text));
    case Type::string:
      return is_utf8(as_bytes(text)) ? std::optional(arena.string(text)) : std::nullopt;
    default:
      break;
  }
  const std::optional<int64_t> number = parse_integer(text);
  return number && in_range(schema.type, *number) ? integer_or_nothing(number) : std::nullopt;
}

std::optional<Value> RowDecoder::timestamp_of(const serde::Schema& schema, std::string_view text,
                                              serde::Arena& arena) const {
  const bool is_logical = schema.logical != serde::Logical::none;
  if (is_logical && text.ends_with("infinity"))
    return Value::integer(text.starts_with('-') ? database::kMinusInfinityMs : database::kInfinityMs);
  const std::optional<serde::ParsedTime> parsed = time_in_cell(text, true);
  if (!parsed || would_cut(parsed->time)) return std::nullopt;
  const serde::Zone& zone = settings_->login.zone;
  const serde::Time utc = parsed->is_utc ? parsed->time : zone.to_utc(parsed->time);
  if (is_logical) return integer_or_nothing(utc.count(1000));

  const std::string& form = settings_->timestamp_granularity;
  const bool has_nanos = form.starts_with("nanos");
  if (form.ends_with("datetime_string")) {
    std::string iso;
    serde::append_timestamp({zone.to_local(utc).seconds, 0}, "", iso);
    iso[iso.find(' ')] = 'T';
    return arena.string(
        fmt::format("{}.{:0{}}", iso, has_nanos ? utc.nanos : utc.nanos / 1000, has_nanos ? 9 : 6));
  }
  const std::optional<int64_t> count = utc.count(has_nanos ? serde::kSecondNanos : 1'000'000);
  return count && schema.type == Type::string ? arena.string(std::to_string(*count))
                                              : integer_or_nothing(count);
}

}  // namespace millrace::connectors::jdbc
