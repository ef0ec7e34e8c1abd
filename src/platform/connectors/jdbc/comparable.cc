#include "platform/connectors/jdbc/comparable.h"

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/document.h"

namespace millrace::connectors::jdbc {
namespace {

/// Without trailing zeros, and rounded half away from zero if there is a `scale`.
std::optional<std::string> comparable_decimal(std::string_view text, std::optional<int> scale) {
  serde::Arena arena;
  const Result<serde::Value> number = serde::decimal_from_text(text, arena);
  if (!number.ok()) return std::nullopt;
  std::string digits = serde::decimal_to_text(*number);
  const bool is_negative = digits.starts_with('-');
  digits.replace(0, is_negative ? 1 : 0, "0");  // room for a carry
  if (!digits.contains('.')) digits += '.';
  if (const size_t end = digits.find('.') + 1 + static_cast<size_t>(scale.value_or(0));
      scale && end < digits.size()) {
    bool carries = digits[end] >= '5';
    digits.resize(end);
    for (auto digit = digits.rbegin(); carries; ++digit) {
      if (*digit == '.') continue;
      carries = *digit == '9';
      *digit = carries ? '0' : static_cast<char>(*digit + 1);
    }
  }
  digits.erase(digits.find_last_not_of('0') + 1).erase(0, digits.find_first_not_of('0'));
  if (digits.ends_with('.')) digits.pop_back();
  if (digits.empty()) return "0";
  return (is_negative ? "-" : "") + std::string(digits.starts_with('.') ? "0" : "") + digits;
}

template <class Real>
std::optional<std::string> comparable_real(std::string_view text, const char* pattern) {
  const std::optional<Real> number = parse_real<Real>(text);
  if (!number) return std::nullopt;
  return fmt::format(fmt::runtime(pattern), *number == 0 ? 0 : *number);
}

serde::Time in_precision(serde::Time time, int digits, bool rounds) {
  int64_t unit = 1;
  for (int i = std::clamp(digits, 0, 9); i < 9; ++i) unit *= 10;
  const int64_t nanos = (time.nanos + (rounds ? unit / 2 : 0)) / unit * unit;
  return {time.seconds + nanos / serde::kSecondNanos, nanos % serde::kSecondNanos};
}

/// A database may reorder the members of objects, and print numbers in another way.
void append_sorted_json(const serde::Json& json, std::string& out) {
  if (json.is_number_float()) {
    out += fmt::format("{}", json.get<double>());
  } else if (!json.is_structured()) {
    out += serde::dump_json(json);
  } else {
    std::map<std::string, const serde::Json*> members;
    for (const auto& member : json.items()) members[member.key()] = &member.value();
    out += json.is_array() ? '[' : '{';
    for (const auto& [name, value] : members) append_sorted_json(*value, out += serde::dump_json(name));
    out += '}';
  }
}

/// PostgreSQL's literal, with each element in its comparable form and in quotes.
std::string comparable_array(std::string_view literal, database::Column column, bool rounds_times,
                             bool has_all_digits) {
  column.is_array = false;
  std::string out;
  while (!literal.empty()) {
    const size_t size = std::min(literal.find_first_of("{,}"), literal.size());
    if (size == 0) {
      out += literal.front();
      literal.remove_prefix(1);
      continue;
    }
    std::string element;
    if (take_prefix(literal, "\"")) {
      for (; !literal.empty() && !take_prefix(literal, "\""); literal.remove_prefix(1)) {
        if (literal.size() > 1) take_prefix(literal, "\\");
        element += literal.front();
      }
    } else {
      element = literal.substr(0, size);
      literal.remove_prefix(size);
      if (element == "NULL") {
        out += element;
        continue;
      }
    }
    append_json_string(comparable_text(element, column, rounds_times, has_all_digits), out);
  }
  return out;
}

__extension__ using Wide = __int128;
constexpr int64_t kMillion = 1'000'000;

/// Each part is in millionths.
struct Interval {
  Wide months = 0;
  Wide days = 0;
  Wide seconds = 0;
};

/// Reads "P1Y2M3DT4H5M6.5S", "1 year 2 mons 3 days -04:05:06.5", "2 hours 5 minutes" and "7 microseconds".
std::optional<Interval> parse_interval(std::string_view text) {
  Interval parts;
  const bool is_iso = take_prefix(text, "P");
  for (bool in_time = false, is_negative = false; !(text = trim(text)).empty();) {
    in_time = (is_iso && take_prefix(text, "T")) || in_time;
    // The sign of a clock's hours also holds for its other parts.
    if (is_iso || !in_time) is_negative = text.starts_with('-');
    if (!take_prefix(text, "-")) take_prefix(text, "+");
    std::string_view fraction = text.substr(0, text.find_first_not_of("0123456789."));
    text = trim(text.substr(fraction.size()));
    const auto whole = parse_integer<uint64_t>(take_until(fraction, '.'));
    const auto part = parse_integer<uint64_t>((std::string(fraction) + "000000").substr(0, 6));
    if (!whole || !part) return std::nullopt;
    const Wide number = (Wide{*whole} * kMillion + *part) * (is_negative ? -1 : 1);
    std::string_view unit = text.substr(0, is_iso || text.starts_with(':') ? 1 : text.find(' '));
    text.remove_prefix(unit.size());
    if (unit == ":") unit = std::exchange(in_time, true) ? "M" : "H";
    if (unit == "Y" || unit.starts_with("year")) {
      parts.months += number * 12;
    } else if ((unit == "M" && !in_time) || unit.starts_with("mon")) {
      parts.months += number;
    } else if (unit == "W" || unit.starts_with("week")) {
      parts.days += number * 7;
    } else if (unit == "D" || unit.starts_with("day")) {
      parts.days += number;
    } else if (unit == "H" || unit.starts_with("hour")) {
      parts.seconds += number * 3600;
    } else if (unit == "M" || unit.starts_with("min")) {
      parts.seconds += number * 60;
    } else if (unit == "S" || unit.starts_with("sec") || unit.empty()) {
      parts.seconds += number;
    } else if (unit == "microseconds") {
      parts.seconds += number / kMillion;
    } else {
      return std::nullopt;
    }
  }
  return parts;
}

std::optional<std::string> comparable_interval(std::string_view text) {
  return parse_interval(text).transform([](const Interval& parts) {
    return fmt::format("{} mons {} days {} microseconds", parts.months / kMillion, parts.days / kMillion,
                       parts.seconds);
  });
}

bool decimal_loses_digits(std::string_view number, int scale) {
  // Most numbers have no exponent and no more places than the column.
  const size_t places = number.size() - std::min(number.find('.'), number.size() - 1) - 1;
  if (std::cmp_less_equal(places, scale) && !number.contains('e') && !number.contains('E')) return false;
  const serde::Digits digits = serde::significant_digits(number);
  return !digits.text.empty() && digits.places > scale;
}

template <class Real>
bool real_loses_precision(std::string_view given, const database::Column& column) {
  if (serde::real_loses_digits<Real>(given, serde::Printed::in_any_length)) return true;
  if (column.rounds_like != database::SqlType::decimal) return false;
  // MySQL rounds the distance to the next lower integer. So a DOUBLE(5,2) holds 1.14 as 1.1400000000000001, and a
  // DOUBLE(30,25) holds -1e-20 as 0. A value is kept if it equals what the column holds, or what it shows.
  const double number = parse_real<double>(given).value_or(0);
  const double whole = std::floor(number);
  const double steps = std::pow(10.0, column.scale);
  const auto stored = static_cast<Real>(whole + std::rint((number - whole) * steps) / steps);
  return stored != static_cast<Real>(number) &&
         parse_real<double>(fmt::format("{:.{}f}", stored, column.scale)) != number;
}

/// Whether the digits, colons and points at the start of `text` have a digit other than 0 after the first `skipped`.
bool has_digit_after(std::string_view text, size_t skipped) {
  for (size_t i = 0; i < text.size() && (text[i] == '.' || (text[i] >= '0' && text[i] <= ':')); ++i) {
    if (i >= skipped && text[i] >= '1' && text[i] <= '9') return true;
  }
  return false;
}

/// A database reads many spellings of a time, and drops the parts that the column lacks, such as a zone or a date.
bool may_lose_part_of_time(std::string_view given, const database::Column& column) {
  using enum database::SqlType;
  const database::SqlType type = column.type == other ? column.rounds_like : column.type;
  if (type < date || type > timestamp || (type != time && serde::parse_timestamp(given))) return false;
  const size_t colon = given.find(':');
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  if (colon == given.npos)  // as in "20260101T123000+02"
    return std::ranges::count_if(given, is_digit) > (type == timestamp ? 14 : 8);
  const std::string rest =
      upper_case(trim(given.substr(std::min(given.find_first_not_of("0123456789:.", colon), given.size()))));
  // MySQL's TIME is a duration, such as "-1 02:00".
  if (type == time && given.find_first_not_of("0123456789 ", 1) < colon) return true;
  const bool keeps_zone = column.rounds_like == time;
  return !keeps_zone && !rest.empty() &&
         !std::ranges::contains(split_list(type == time ? "AM,PM,Z,+00,+00:00" : "AM,PM"), rest);
}

/// PostgreSQL rounds the seconds, and cuts off the fields that the column lacks. A spelling that is not understood may have them.
bool interval_loses_precision(std::string_view given, const database::Column& column) {
  using enum database::TimeStep;
  if (const size_t point = given.rfind('.');
      point != given.npos && has_digit_after(given.substr(point + 1), 6))
    return true;
  if ((column.step == fraction && column.scale >= 6) || given.ends_with("infinity")) return false;
  const std::optional<Interval> parts = parse_interval(given);
  if (!parts || parts->months % (column.step == year ? 12 * kMillion : kMillion) != 0) return true;
  const Wide micros = parts->seconds + parts->days % kMillion * serde::kDaySeconds;
  if (column.step >= day) return micros != 0 || (column.step > day && parts->days != 0);
  int64_t unit = kMillion * (column.step == hour ? 3600 : column.step == minute ? 60 : 1);
  for (int digits = 0; column.step == fraction && digits < column.scale; ++digits) unit /= 10;
  return micros % unit != 0;
}

/// SQL Server's SMALLDATETIME counts minutes. Its DATETIME counts in 1/300 s, and shows these as .000, .003 and .007.
bool misses_step(std::string_view given, database::TimeStep step) {
  const std::optional<serde::ParsedTime> parsed = serde::parse_timestamp(given);
  if (!parsed) return false;
  if (step == database::TimeStep::minute) return parsed->time.seconds % 60 != 0;
  const int64_t last_digit = parsed->time.nanos / kMillion % 10;
  return last_digit != 0 && last_digit != 3 && last_digit != 7;
}

bool scalar_loses_precision(std::string_view given, const database::Column& column) {
  using enum database::SqlType;
  if (column.type == interval || column.rounds_like == interval)
    return interval_loses_precision(given, column);
  if (column.step != database::TimeStep::fraction && misses_step(given, column.step)) return true;
  if (column.type == float32) return real_loses_precision<float>(given, column);
  if (column.type == float64) return real_loses_precision<double>(given, column);
  if (column.has_affinity && !parse_integer(given) && serde::real_loses_digits<double>(given)) return true;
  if (column.type == decimal) return decimal_loses_digits(given, column.scale);
  if (column.rounds_like == decimal)
    return given.find(',', given.find('.')) == given.npos && decimal_loses_digits(given, column.scale);
  if (!column.has_affinity && may_lose_part_of_time(given, column)) return true;
  const size_t colon = given.find(':');
  if (colon == given.npos || (column.has_affinity && column.type != date)) return false;
  if (column.type == date) {
    const size_t separator = given.find_last_of(" T", colon);
    return separator != given.npos && has_digit_after(given.substr(separator + 1), 0);
  }
  const size_t point = given.find('.', colon);
  return point != given.npos &&
         has_digit_after(given.substr(point + 1), static_cast<size_t>(std::max<int>(column.scale, 0)));
}

}  // namespace

bool can_lose_precision(database::SqlType given, const database::Column& column) {
  using enum database::SqlType;
  if (column.rounds_like != other) return true;
  if (column.type == float32 || column.type == float64) return given != float32 && given != column.type;
  if (column.has_affinity) return true;
  if (column.type == decimal) return column.precision > 0;
  return column.type >= date && column.type <= interval;
}

bool loses_precision(std::string_view given, const database::Column& column) {
  if (given.empty()) return false;
  if (!column.is_array) return scalar_loses_precision(given, column);
  // The elements are numbers or times, so they contain neither commas nor escapes.
  std::string elements(given);
  std::erase_if(elements, [](char c) { return c == '{' || c == '}' || c == '"'; });
  return std::ranges::any_of(split_list(elements), [&](std::string_view element) {
    return scalar_loses_precision(element, column);
  });
}

bool is_comparable(const database::Column& column) {
  return column.type != database::SqlType::other && !column.rewrites_values;
}

std::string comparable_text(std::string_view given, const database::Column& column, bool rounds_times,
                            bool has_all_digits) {
  using enum database::SqlType;
  if (column.is_array) return comparable_array(given, column, rounds_times, has_all_digits);
  std::optional<std::string> out;
  switch (column.type) {
    case boolean:
      return std::ranges::contains(split_list("1,t,true,y,yes,on"), lower_case(trim(given))) ? "true"
                                                                                             : "false";
    case int8:
    case int16:
    case int32:
    case int64:
      if (given.starts_with('0') || given.starts_with('+') || given.starts_with("-0"))
        out = comparable_decimal(given, 0);
      break;
    case float32:
      out = comparable_real<float>(given, has_all_digits ? "{}" : "{:.6g}");
      break;
    case float64:
      out = comparable_real<double>(given, has_all_digits ? "{}" : "{:.15g}");
      break;
    case interval:
      out = comparable_interval(given);
      break;
    case decimal:
      out = comparable_decimal(
          given, column.precision > 0 ? std::optional(std::max<int>(column.scale, 0)) : std::nullopt);
      break;
    case text:
      if (column.is_padded) given = given.substr(0, given.find_last_not_of(' ') + 1);
      break;
    case json:
      if (const Result<serde::Json> parsed = serde::parse_json(given))
        append_sorted_json(*parsed, out.emplace());
      break;
    case uuid:
      out = lower_case(given);
      std::erase_if(*out, [](char c) { return c == '-' || c == '{' || c == '}'; });
      break;
    case date:
      if (const auto parsed = serde::parse_timestamp(given))
        serde::append_date(parsed->time.days(), out.emplace());
      break;
    case time:
      if (const auto parsed = serde::parse_time_of_day(given))
        serde::append_time_of_day(in_precision(*parsed, column.scale, rounds_times), out.emplace());
      if (!out && given.contains('.')) {  // MySQL's TIME can be negative, or more than a day
        given = given.substr(0, given.find_last_not_of('0') + 1);
        if (given.ends_with('.')) given.remove_suffix(1);
      }
      break;
    case timestamp:
    case zoned_timestamp:
      if (const auto parsed = serde::parse_timestamp(given))
        serde::append_timestamp(in_precision(parsed->time, column.scale, rounds_times), "", out.emplace());
      break;
    default:
      break;
  }
  return out ? std::move(*out) : std::string(given);
}

}  // namespace millrace::connectors::jdbc
