#include "platform/connectors/jdbc/comparable.h"

#include <charconv>
#include <nlohmann/json.hpp>

#include "base/contains.h"
#include "base/text.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json_document.h"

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
  if (digits.find('.') == std::string::npos) digits += '.';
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
  Real number = 0;
  if (std::from_chars(text.begin(), text.end(), number).ptr != text.end()) return std::nullopt;
  return fmt::format(fmt::runtime(pattern), number == 0 ? 0 : number);
}

database::Time in_precision(database::Time time, int digits, bool rounds) {
  int64_t unit = 1;
  for (int i = std::clamp(digits, 0, 9); i < 9; ++i) unit *= 10;
  const int64_t nanos = (time.nanos + (rounds ? unit / 2 : 0)) / unit * unit;
  return {time.seconds + nanos / database::kSecondNanos, nanos % database::kSecondNanos};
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

}  // namespace

bool is_comparable(const database::Column& column) {
  return !column.is_array && column.type != database::SqlType::interval &&
         column.type != database::SqlType::other && !column.rewrites_values;
}

std::string comparable_text(std::string_view given, const database::Column& column, bool rounds_times) {
  using enum database::SqlType;
  std::optional<std::string> out;
  switch (column.type) {
    case boolean:
      return contains(split_list("1,t,true,y,yes,on"), lower_case(trim(given))) ? "true" : "false";
    case int8:
    case int16:
    case int32:
    case int64:
      if (given.starts_with('0') || given.starts_with('+') || given.starts_with("-0"))
        out = comparable_decimal(given, 0);
      break;
    case float32:
      out = comparable_real<float>(given, "{:.6g}");  // MySQL returns no more digits
      break;
    case float64:
      out = comparable_real<double>(given, "{:.15g}");  // nor does SQLite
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
      if (const auto parsed = database::parse_timestamp(given))
        database::append_date(parsed->time.days(), out.emplace());
      break;
    case time:
      if (const auto parsed = database::parse_time_of_day(given))
        database::append_time_of_day(in_precision(*parsed, column.scale, rounds_times), out.emplace());
      break;
    case timestamp:
    case zoned_timestamp:
      if (const auto parsed = database::parse_timestamp(given))
        database::append_timestamp(in_precision(parsed->time, column.scale, rounds_times), "", out.emplace());
      break;
    default:
      break;
  }
  return out ? std::move(*out) : std::string(given);
}

}  // namespace millrace::connectors::jdbc
