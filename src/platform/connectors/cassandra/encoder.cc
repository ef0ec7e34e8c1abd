#include "platform/connectors/cassandra/encoder.h"

#include <arpa/inet.h>

#include "base/binary/endian.h"
#include "base/floor_division.h"
#include "base/strings/hex.h"
#include "base/strings/text.h"
#include "base/strings/utf8.h"
#include "platform/connect/api/change_event.h"
#include "platform/connect/api/members.h"
#include "platform/connect/converters/json_data.h"
#include "platform/connectors/ambiguous_decimal.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/scalar_text.h"

namespace millrace::connectors::cassandra {
namespace {

using connect::Datum;
using connect::converters::bad_record;
using serde::Kind;
using serde::Type;
using serde::Value;

constexpr int64_t kMilliNanos = 1'000'000;
constexpr int64_t kDayNanos = serde::kDaySeconds * serde::kSecondNanos;
/// A node closes the connection after a frame of 16 MiB.
constexpr size_t kRowBytesMax = 15 << 20;

/// Strings and bytes are their own text; all else is JSON.
Result<std::string> text_of(Datum datum) {
  if (datum.value.kind() == Kind::string || datum.value.kind() == Kind::bytes)
    return std::string(datum.value.as_string());
  std::string json;
  TRY(connect::converters::append_json_value(datum.schema, datum.value, {.numeric_decimals = true}, json));
  return json;
}

/// The items of an array; the keys and values, in turn, of a map or a struct.
std::vector<Datum> items_of(Datum whole) {
  const serde::Schema* schema = whole.schema != nullptr ? &whole.schema->non_null() : nullptr;
  std::vector<Datum> items;
  for (const Value value : whole.value.items()) {
    if (whole.value.kind() == Kind::record) {
      const serde::Field& field = schema->fields[items.size() / 2];
      items.insert(items.end(), {{nullptr, Value::string(field.name)}, {field.schema, value}});
    } else {
      items.push_back({connect::item_schema(schema, whole.value.kind(), items.size()), value});
    }
  }
  return items;
}

bool is_object(Datum datum) {
  return datum.value.kind() == Kind::map || datum.value.kind() == Kind::record;
}

std::optional<std::string> uuid_bytes(std::string_view text) {
  const std::optional<Uuid> uuid = uuid_of_text(text);
  if (!uuid) return std::nullopt;
  return std::string(as_text(uuid->bytes));
}

}  // namespace

bool can_encode(const Column& column) {
  if (column.type == TypeId::custom) return column.dimensions > 0;
  if (column.parts.empty()) return column.type != TypeId::counter && column.type <= TypeId::tinyint;
  return std::ranges::all_of(column.parts, can_encode);
}

std::optional<int64_t> unit_ns_of(const serde::Schema* schema) {
  if (schema == nullptr) return std::nullopt;
  const serde::Schema& type = schema->non_null();
  if (type.name == connect::kDateName || type.name == connect::kDebeziumDateName) return kDayNanos;
  const std::optional<connect::TimeType> time = connect::field_time_type(type);
  if (!time) return std::nullopt;
  return serde::kSecondNanos / time->per_second;
}

Result<int64_t> in_unit(int64_t count, int64_t from_ns, int64_t to_ns) {
  if (from_ns < to_ns) return floor_div(count, to_ns / from_ns);
  if (int64_t product = 0; !__builtin_mul_overflow(count, from_ns / to_ns, &product)) return product;
  return bad_record("the time {} is out of range", count);
}

Encoder::Encoder(const TimeRules& times) : times_(times), json_(serde::schemaless_json_decoder()) {}

Result<Datum> Encoder::structured(Datum datum) {
  if (datum.value.kind() != Kind::string) return datum;
  const Result<Value> value = json_->decode(datum.value.as_bytes(), arena_);
  if (!value.ok()) return bad_record("the string is not valid JSON: {}", value.error().message);
  return Datum{nullptr, *value};
}

Result<Value> Encoder::scalar(Type type, Datum datum) {
  const serde::Schema wanted{.type = type};
  const Kind kind = datum.value.kind();
  if (kind == wanted.kind() &&
      (kind == Kind::integer ? serde::in_range(type, datum.value.as_integer()) : type != Type::float32))
    return datum.value;
  TRY_ASSIGN(const std::string text,
             kind == Kind::real ? fmt::to_string(datum.value.as_real()) : text_of(datum));
  return serde::scalar_from_text(wanted, text, arena_);
}

Status Encoder::put(const Column& column, Datum datum, std::string& out) {
  put_number(kNull, 4, out);
  if (datum.value.is_null()) return {};
  const size_t start = out.size();
  TRY(put_content(column, datum, out));
  if (out.size() > kRowBytesMax) return bad_record("the row has more than {} bytes", kRowBytesMax);
  store_be(reinterpret_cast<uint8_t*>(out.data() + start - 4), static_cast<int32_t>(out.size() - start));
  return {};
}

Status Encoder::put_content(const Column& column, Datum datum, std::string& out) {
  switch (column.type) {
    case TypeId::boolean:
      return put_fixed(Type::boolean, 1, datum, out);
    case TypeId::tinyint:
      return put_fixed(Type::int8, 1, datum, out);
    case TypeId::smallint:
      return put_fixed(Type::int16, 2, datum, out);
    case TypeId::int32:
      return put_fixed(Type::int32, 4, datum, out);
    case TypeId::bigint:
      return put_fixed(Type::int64, 8, datum, out);
    case TypeId::float32:
      return put_fixed(Type::float32, 4, datum, out);
    case TypeId::float64:
      return put_fixed(Type::float64, 8, datum, out);
    case TypeId::timestamp:
    case TypeId::date:
    case TypeId::time:
      return put_time(column.type, datum, out);
    case TypeId::blob: {
      if (datum.value.kind() != Kind::bytes && datum.value.kind() != Kind::string)
        return bad_record("a blob needs bytes or base64");
      TRY_ASSIGN(const Value bytes, scalar(Type::bytes, datum));
      out += bytes.as_string();
      return {};
    }
    default:
      break;
  }
  if (column.parts.empty() && column.dimensions == 0) {
    if (column.type == TypeId::decimal || column.type == TypeId::varint) TRY(check_not_base64_decimal(datum));
    TRY_ASSIGN(const std::string text, text_of(datum));
    return put_from_text(column.type, text, out);
  }
  TRY_ASSIGN(datum, structured(datum));
  const bool needs_object = column.type == TypeId::map || column.type == TypeId::udt;
  if (needs_object ? !is_object(datum) : datum.value.kind() != Kind::array)
    return bad_record("it needs {}, not {}", needs_object ? "a struct or a map" : "an array",
                      serde::kind_name(datum.value.kind()));
  const bool is_collection = column.type >= TypeId::list && column.type <= TypeId::set;
  return is_collection ? put_collection(column, datum, out) : put_fields(column, datum, out);
}

Status Encoder::put_fixed(Type type, size_t width, Datum datum, std::string& out) {
  TRY_ASSIGN(const Value value, scalar(type, datum));
  put_number(type == Type::boolean   ? int64_t{value.as_boolean()}
             : type == Type::float32 ? std::bit_cast<int32_t>(static_cast<float>(value.as_real()))
             : type == Type::float64 ? std::bit_cast<int64_t>(value.as_real())
                                     : value.as_integer(),
             width, out);
  return {};
}

Status Encoder::put_from_text(TypeId type, std::string_view text, std::string& out) {
  if (type == TypeId::decimal || type == TypeId::varint) {
    TRY_ASSIGN(Value number, serde::decimal_from_text(text, arena_));
    if (type == TypeId::decimal) {
      put_number(number.scale(), 4, out);
    } else {
      TRY_ASSIGN(number, serde::fit_decimal({.scale = int16_t{0}}, number, arena_));
    }
    out += as_text(serde::decimal_to_bytes(number, arena_));
  } else if (type == TypeId::uuid || type == TypeId::timeuuid) {
    const std::optional<std::string> bytes = uuid_bytes(text);
    if (!bytes || (type == TypeId::timeuuid && text[14] != '1'))
      return bad_record("'{}' is not a valid {}", bounded_text(text),
                        type == TypeId::uuid ? "uuid" : "timeuuid");
    out += *bytes;
  } else if (type == TypeId::inet) {
    const bool is_v6 = text.contains(':');
    char address[16];
    if (::inet_pton(is_v6 ? AF_INET6 : AF_INET, std::string(text).c_str(), address) != 1)
      return bad_record("'{}' is not an IP address", bounded_text(text));
    out.append(address, is_v6 ? 16 : 4);
  } else {
    if (type == TypeId::ascii && std::ranges::any_of(as_bytes(text), [](uint8_t byte) { return byte > 127; }))
      return bad_record("the text is not ASCII");
    if (!is_utf8(as_bytes(text))) return bad_record("the text is not UTF-8");
    out += text;
  }
  return {};
}

Status Encoder::put_time(TypeId type, Datum datum, std::string& out) {
  std::optional<int64_t> count, unit = unit_ns_of(datum.schema);
  bool is_cut = false;
  if (datum.value.kind() == Kind::string && !parse_integer(datum.value.as_string())) {
    const std::string_view text = datum.value.as_string();
    unit = type == TypeId::time ? 1 : kMilliNanos;
    if (type == TypeId::time) {
      if (const auto time = serde::parse_time_of_day(text)) count = time->count(serde::kSecondNanos);
    } else if (const auto parsed = serde::parse_timestamp(text)) {
      count = (parsed->is_utc || type == TypeId::date ? parsed->time : times_.zone.to_utc(parsed->time))
                  .count(1000);
      is_cut = parsed->time.nanos % kMilliNanos != 0;
    }
    if (!count) return bad_record("'{}' is not ISO 8601", bounded_text(text));
  } else {
    TRY_ASSIGN(const Value number, scalar(Type::int64, datum));
    count = number.as_integer();
    if (!unit) unit = times_.unit_ns;
    if (!unit) return bad_record("the unit of the time {} is unknown; set topic.TOPIC.codec.unit", *count);
  }
  const int64_t column_ns = type == TypeId::date ? kDayNanos : type == TypeId::time ? 1 : kMilliNanos;
  if (!times_.truncates && (is_cut || (*unit < column_ns && *count % (column_ns / *unit) != 0)))
    return bad_record(
        "the column cannot hold all digits of the time; topic.TOPIC.codec.truncate=true drops them");
  TRY_ASSIGN(const int64_t number, in_unit(*count, *unit, column_ns));
  if (type == TypeId::time ? number < 0 || number >= kDayNanos
                           : type == TypeId::date && !serde::in_range(Type::int32, number))
    return bad_record("the time {} is out of range", *count);
  // The day 2^31 is 1970-01-01.
  type == TypeId::date ? put_number(number - INT32_MIN, 4, out) : put_number(number, 8, out);
  return {};
}

Status Encoder::put_collection(const Column& column, Datum datum, std::string& out) {
  const std::vector<Datum> items = items_of(datum);
  if (std::ranges::any_of(items, [](Datum item) { return item.value.is_null(); }))
    return bad_record("a collection cannot hold null");
  put_number(std::ssize(items) / std::ssize(column.parts), 4, out);  // the node sorts sets and maps
  for (size_t i = 0; i < items.size(); ++i) TRY(put(column.parts[i % column.parts.size()], items[i], out));
  return {};
}

Status Encoder::put_fields(const Column& column, Datum datum, std::string& out) {
  const std::vector<Datum> items = items_of(datum);
  if (column.type != TypeId::udt) {
    const size_t count = column.dimensions + column.parts.size();
    if (items.size() != count) return bad_record("it needs {} elements, not {}", count, items.size());
    for (size_t i = 0; i < count; ++i)
      TRY(column.type == TypeId::tuple ? put(column.parts[i], items[i], out)
                                       : put_fixed(Type::float32, 4, items[i], out));
    return {};
  }
  for (size_t i = 0; i < items.size(); i += 2) {
    TRY_ASSIGN(const std::string name, text_of(items[i]));
    if (std::ranges::count(column.parts, name, &Column::name) == 0)
      return bad_record("its type has no field '{}'", bounded_text(name));
  }
  for (const Column& field : column.parts)
    TRY(put(field, connect::member_of(datum, field.name).value_or(Datum()), out));
  return {};
}

}  // namespace millrace::connectors::cassandra
