#include "platform/connectors/cdc/postgres/text_format.h"

#include <cmath>

#include "base/strings/hex.h"
#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "platform/connectors/database/infinity.h"
#include "platform/serde/decimal.h"
#include "platform/serde/time/time.h"

namespace millrace::connectors::cdc::postgres {
namespace {

using serde::kDaySeconds;
using serde::Time;

constexpr int64_t kSecondMicros = 1'000'000;
/// What Debezium has for the dates `infinity` and `-infinity`. No finite date has these numbers.
constexpr int64_t kInfiniteDays = database::kInfinityDays, kMinusInfiniteDays = -2'147'472'691;

Error malformed_text() {
  return {ErrorCode::invalid_record, "the server's text of the value is not understood"};
}

Result<Value> or_malformed(std::optional<Value> value) {
  return value ? Result<Value>(*value) : malformed_text();
}

bool is_digit(char c) {
  return c >= '0' && c <= '9';
}

/// 1 or -1 for the infinities, otherwise 0.
int infinity_sign(std::string_view text) {
  return text == "infinity" ? 1 : text == "-infinity" ? -1 : 0;
}

template <class Real>
Result<Value> real_of(std::string_view text) {
  const std::optional<Real> number = parse_real<Real>(text);
  if (!number) return malformed_text();
  return Value::real(static_cast<double>(*number));
}

Result<Value> in_scale(Value decimal, std::optional<int16_t> scale, Arena& arena) {
  if (!scale || decimal.scale() == *scale) return decimal;
  return serde::fit_decimal({.scale = scale}, decimal, arena);
}

Result<Value> numeric_of(std::string_view text, std::optional<int16_t> scale, Arena& arena) {
  if (text == "NaN" || text.ends_with("Infinity")) return real_of<double>(text);
  const bool is_negative = text.starts_with('-');
  int64_t unscaled = 0;
  size_t point = 0, at = is_negative ? 1 : 0;
  for (; text.size() <= 18 && at < text.size(); ++at) {
    if (is_digit(text[at]))
      unscaled = unscaled * 10 + (text[at] - '0');
    else if (text[at] == '.' && point == 0)
      point = at + 1;
    else
      break;
  }
  if (at == text.size() && !text.empty())
    return in_scale(
        Value::decimal(is_negative ? -unscaled : unscaled, static_cast<int16_t>(point == 0 ? 0 : at - point)),
        scale, arena);
  TRY_ASSIGN(const Value wide, serde::decimal_from_text(text, arena));
  return in_scale(wide, scale, arena);
}

/// Symbols and separators depend on lc_monetary, but the digits are always those of the stored integer.
Result<Value> money_of(std::string_view text, const TextFormat& format, Arena& arena) {
  uint64_t units = 0;
  for (const char c : text) {
    if (is_digit(c)) units = units * 10 + static_cast<uint64_t>(c - '0');
  }
  if (text.find_first_of("-(") != text.npos) units = 0 - units;
  Result<Value> scaled =
      in_scale(Value::decimal(static_cast<int64_t>(units), format.money_digits), format.digits, arena);
  if (scaled.ok()) return scaled;
  return Error(ErrorCode::invalid_record,
               fmt::format("the amount would be rounded. Set money.fraction.digits={}", format.money_digits));
}

/// Little-endian, without high bytes that are zero.
Value bits_of(std::string_view text, Arena& arena) {
  text.remove_prefix(std::min(text.find('1'), text.size()));
  const MutableByteView bytes = arena.allocate((text.size() + 7) / 8);
  std::ranges::fill(bytes, 0);
  for (size_t bit = 0; bit < text.size(); ++bit) {
    if (text[text.size() - 1 - bit] == '1') bytes[bit / 8] |= static_cast<uint8_t>(1 << (bit % 8));
  }
  return Value::bytes(bytes);
}

Result<Value> date_of(std::string_view text) {
  if (const int sign = infinity_sign(text))
    return Value::integer(sign > 0 ? kInfiniteDays : kMinusInfiniteDays);
  const auto parsed = serde::parse_timestamp(text);
  if (!parsed || !serde::in_range(serde::Type::int32, parsed->time.days())) return malformed_text();
  return Value::integer(parsed->time.days());
}

Result<Value> timestamp_of(std::string_view text) {
  if (const int sign = infinity_sign(text))
    return Value::integer(sign > 0 ? kInfiniteMicros : kMinusInfiniteMicros);
  const auto parsed = serde::parse_timestamp(text);
  if (!parsed) return malformed_text();
  if (const auto micros = parsed->time.count(kSecondMicros)) return Value::integer(*micros);
  return Error(ErrorCode::invalid_record,
               "a timestamp after the year 294246 does not fit 64 bits of microseconds");
}

/// Appends ".5" for half a second, and nothing for 0.
void append_fraction(int64_t micros, fmt::memory_buffer& out) {
  if (micros == 0) return;
  fmt::format_to(fmt::appender(out), ".{:06}", micros);
  while (out[out.size() - 1] == '0') out.resize(out.size() - 1);
}

/// "21:32:03.5+02" becomes "19:32:03.5Z".
Result<Value> zoned_time_of(std::string_view text, Arena& arena) {
  if (text == "24:00:00+00") return Value::string("24:00:00Z");
  fmt::memory_buffer out;
  fmt::format_to(fmt::appender(out), "1970-01-01 {}", text);
  const auto parsed = serde::parse_timestamp({out.data(), out.size()});
  if (!parsed) return malformed_text();
  const int64_t second = parsed->time.seconds - parsed->time.days() * kDaySeconds;
  out.clear();
  fmt::format_to(fmt::appender(out), "{:02}:{:02}:{:02}", second / 3600, second / 60 % 60, second % 60);
  append_fraction(parsed->time.nanos / 1000, out);
  out.push_back('Z');
  return arena.string({out.data(), out.size()});
}

struct Interval {
  int64_t years = 0, months = 0, days = 0, hours = 0, minutes = 0;
  int64_t micros = 0;  // of the seconds
};

/// "P1Y-2M3DT4H5M-6.5S". Parts that are zero are missing.
std::optional<Interval> parse_interval(std::string_view text) {
  if (!take_prefix(text, "P")) return std::nullopt;
  Interval parts;
  for (bool in_time = false; !text.empty();) {
    in_time |= take_prefix(text, "T");
    const size_t end = text.find_first_of("YMDHS");
    if (end == text.npos) return std::nullopt;
    std::string_view fraction = text.substr(0, end);
    const auto whole = parse_integer(take_until(fraction, '.'), -(int64_t{1} << 40), int64_t{1} << 40);
    auto micros = fraction.empty() ? 0 : parse_integer(fraction, 0, kSecondMicros - 1);
    if (!whole || !micros || fraction.size() > 6) return std::nullopt;
    for (size_t digits = fraction.size(); digits < 6; ++digits) *micros *= 10;
    switch (text[end]) {
      case 'Y':
        parts.years = *whole;
        break;
      case 'M':
        (in_time ? parts.minutes : parts.months) = *whole;
        break;
      case 'D':
        parts.days = *whole;
        break;
      case 'H':
        parts.hours = *whole;
        break;
      default:
        parts.micros = *whole * kSecondMicros + (text.starts_with('-') ? -*micros : *micros);
    }
    text.remove_prefix(end + 1);
  }
  return parts;
}

/// A month has 30.4375 days. The infinities are the limits of 64 bits.
Result<Value> interval_micros_of(std::string_view text, const ValueForm& form) {
  if (const int sign = infinity_sign(text)) return Value::integer(sign > 0 ? INT64_MAX : INT64_MIN);
  const auto parts = parse_interval(text);
  if (!parts) return malformed_text();
  if (parts->years != 0 || parts->months != 0)
    TRY(form.lose("an interval with months", "set interval.handling.mode=string, or "));
  int64_t micros = 0;
  if (__builtin_mul_overflow(parts->years * 12 + parts->months, 2'629'800, &micros) ||
      __builtin_add_overflow(micros, parts->days * kDaySeconds + parts->hours * 3600 + parts->minutes * 60,
                             &micros) ||
      __builtin_mul_overflow(micros, kSecondMicros, &micros) ||
      __builtin_add_overflow(micros, parts->micros, &micros))
    return Error(ErrorCode::invalid_record,
                 "the interval does not fit 64 bits of microseconds. Set interval.handling.mode=string");
  return Value::integer(micros);
}

Result<Value> interval_text_of(std::string_view text, Arena& arena) {
  if (infinity_sign(text) != 0) return arena.string(text);
  const auto parts = parse_interval(text);
  if (!parts) return malformed_text();
  fmt::memory_buffer out;
  fmt::format_to(fmt::appender(out), "P{}Y{}M{}DT{}H{}M{}{}", parts->years, parts->months, parts->days,
                 parts->hours, parts->minutes, parts->micros < 0 ? "-" : "",
                 std::abs(parts->micros) / kSecondMicros);
  append_fraction(std::abs(parts->micros) % kSecondMicros, out);
  out.push_back('S');
  return arena.string({out.data(), out.size()});
}

/// Takes a text in double quotes, in which a backslash protects the next character. The result is in `text` or `arena`.
std::optional<std::string_view> take_quoted(std::string_view& text, Arena& arena) {
  if (!take_prefix(text, "\"")) return std::nullopt;
  size_t end = 0, escapes = 0;
  for (; end < text.size() && text[end] != '"'; ++end) {
    if (text[end] == '\\') ++end, ++escapes;
  }
  if (end >= text.size()) return std::nullopt;
  const std::string_view quoted = std::exchange(text, text.substr(end + 1)).substr(0, end);
  if (escapes == 0) return quoted;
  const MutableByteView plain = arena.allocate(end - escapes);
  for (size_t from = 0, to = 0; from < end; ++from, ++to)
    plain[to] = static_cast<uint8_t>(quoted[quoted[from] == '\\' ? ++from : from]);
  return as_text(plain);
}

/// `"a"=>"1", "b"=>NULL`
Result<Value> hstore_of(std::string_view text, Arena& arena) {
  const std::span<Value> items = arena.values(2 * static_cast<size_t>(std::ranges::count(text, '>')));
  size_t count = 0;
  for (; !text.empty(); count += 2) {
    const auto key = take_quoted(text, arena);
    if (!key || !take_prefix(text, "=>")) return malformed_text();
    items[count] = arena.string(*key);
    if (const auto value = take_quoted(text, arena))
      items[count + 1] = arena.string(*value);
    else if (!take_prefix(text, "NULL"))
      return malformed_text();
    take_prefix(text, ", ");
  }
  return Value::map(items.first(count));
}

Value json_object_of(Value map, Arena& arena) {
  std::string json = "{";
  for (size_t i = 0; i < map.items().size(); ++i) {
    if (i > 0) json += i % 2 == 0 ? ',' : ':';
    if (map[i].is_null())
      json += "null";
    else
      append_json_string(map[i].as_string(), json);
  }
  return arena.string(json += '}');
}

Result<Value> canonical_of(const TextFormat& format, std::string_view text, Arena& arena) {
  switch (format.syntax) {
    case Syntax::text:
      return arena.string(text);
    case Syntax::text_as_bytes:
      return arena.bytes(as_bytes(text));
    case Syntax::boolean:  // also bit(1)
      return Value::boolean(text.starts_with('t') || text == "1");
    case Syntax::integer:
      if (const auto number = parse_integer(text)) return Value::integer(*number);
      return malformed_text();
    case Syntax::float32:
      return real_of<float>(text);
    case Syntax::float64:
      return real_of<double>(text);
    case Syntax::numeric:
      return numeric_of(text, format.digits, arena);
    case Syntax::money:
      return money_of(text, format, arena);
    case Syntax::bytea:
      return or_malformed(take_prefix(text, "\\x") ? value_of_hex(text, arena) : std::nullopt);
    case Syntax::bits:
      return bits_of(text, arena);
    case Syntax::date:
      return date_of(text);
    case Syntax::time:
      if (const auto time = serde::parse_time_of_day(text))
        return Value::integer(time->seconds * kSecondMicros + time->nanos / 1000);
      return malformed_text();
    case Syntax::zoned_time:
      return zoned_time_of(text, arena);
    case Syntax::timestamp:
      return timestamp_of(text);
    case Syntax::zoned_timestamp: {
      if (infinity_sign(text) != 0) return arena.string(text);
      TRY_ASSIGN(const Value micros, timestamp_of(text));
      return zoned_timestamp(micros.as_integer(), format.digits.value_or(6), arena);
    }
    case Syntax::interval_micros:
      return interval_micros_of(text, format.form);
    case Syntax::interval_text:
      return interval_text_of(text, arena);
    case Syntax::hstore_map:
      return hstore_of(text, arena);
    case Syntax::hstore_json: {
      TRY_ASSIGN(const Value map, hstore_of(text, arena));
      return json_object_of(map, arena);
    }
    default:
      return or_malformed(decode_geometry(format.syntax, text, arena));
  }
}

Result<Value> scalar_of(const TextFormat& format, std::string_view text, Arena& arena) {
  Result<Value> canonical = canonical_of(format, text, arena);
  if (!canonical.ok() || format.form.conversion == ValueForm::Conversion::none) return canonical;
  return format.form.convert(*canonical, arena);
}

/// `{1,NULL}`, `{{"a b"},{c}}` or `[0:1]={1,2}`
Result<Value> array_of(const TextFormat& format, std::string_view text, Arena& arena) {
  if (text.starts_with('[') || text.starts_with("{{"))
    TRY(format.form.lose("an array with several dimensions or with its own bounds",
                         "exclude the column, or "));
  if (text.starts_with('[')) take_until(text, '=');
  if (!text.starts_with('{') || !text.ends_with('}')) return malformed_text();
  const std::span<Value> items =
      arena.values(static_cast<size_t>(std::ranges::count(text, format.delimiter)) + 1);
  const auto is_punctuation = [&](char c) { return c == '{' || c == '}' || c == format.delimiter; };
  size_t count = 0;
  while (!text.empty()) {
    if (is_punctuation(text.front())) {
      text.remove_prefix(1);
      continue;
    }
    const bool is_quoted = text.starts_with('"');
    std::optional<std::string_view> item;
    if (is_quoted) {
      item = take_quoted(text, arena);
    } else {
      item = std::string_view(text.begin(), std::ranges::find_if(text, is_punctuation));
      text.remove_prefix(item->size());
    }
    if (!item || count == items.size()) return malformed_text();
    if (is_quoted || *item != "NULL") {
      TRY_ASSIGN(items[count], scalar_of(format, *item, arena));
    }
    ++count;
  }
  return Value::array(items.first(count));
}

}  // namespace

std::optional<Value> value_of_hex(std::string_view digits, Arena& arena) {
  const MutableByteView bytes = arena.allocate(digits.size() / 2);
  if (!decode_hex(digits, bytes)) return std::nullopt;
  return Value::bytes(bytes);
}

Result<Value> decode_text(const TextFormat& format, std::string_view text, Arena& arena) {
  return format.is_array ? array_of(format, text, arena) : scalar_of(format, text, arena);
}

}  // namespace millrace::connectors::cdc::postgres
