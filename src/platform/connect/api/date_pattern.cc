#include "platform/connect/api/date_pattern.h"

#include <span>

#include <fmt/format.h>

#include "base/floor_division.h"
#include "base/strings/text.h"

namespace millrace::connect {
namespace {

using serde::kDayNames;
using serde::kEraNames;
using serde::kHalfDayNames;
using serde::kMonthNames;

void append_padded(int64_t number, size_t width, std::string& out) {
  if (number < 0) out += '-';
  const fmt::format_int digits(std::abs(number));
  if (digits.size() < width) out.append(width - digits.size(), '0');
  out.append(digits.data(), digits.size());
}

/// `digits` is 1 for "+01", 2 for "+0130" and 3 for "+01:30".
void append_zone_offset(int seconds, size_t digits, std::string& out) {
  out += seconds < 0 ? '-' : '+';
  append_padded(std::abs(seconds) / 3600, 2, out);
  if (digits > 2) out += ':';
  if (digits > 1) append_padded(std::abs(seconds) / 60 % 60, 2, out);
}

/// Removes a full name, or its first three letters, in any case.
std::optional<int64_t> take_name(std::string_view& text, std::span<const std::string_view> names) {
  for (const size_t length : {std::string_view::npos, size_t{3}}) {
    for (size_t i = 0; i < names.size(); ++i) {
      const std::string_view name = names[i].substr(0, length);
      if (lower_case(text.substr(0, name.size())) != lower_case(name)) continue;
      text.remove_prefix(name.size());
      return static_cast<int64_t>(i);
    }
  }
  return std::nullopt;
}

std::optional<int64_t> take_digits(std::string_view& text, size_t least, size_t most) {
  const std::string_view digits = text.substr(0, std::min(most, text.find_first_not_of("0123456789")));
  text.remove_prefix(digits.size());
  return digits.size() < least ? std::nullopt : parse_integer<int64_t>(digits, 0, 999'999);
}

/// Minutes east of UTC. Any spelling is taken for any letter. Abbreviations such as CST are ambiguous, and refused.
std::optional<int64_t> take_zone_offset(std::string_view& text) {
  const bool named = take_prefix(text, "GMT") || take_prefix(text, "UTC") || take_prefix(text, "Z");
  const bool west = take_prefix(text, "-");
  if (!west && !take_prefix(text, "+")) return named ? std::optional<int64_t>(0) : std::nullopt;
  const auto hours = take_digits(text, 1, 2);
  const bool has_minutes = take_prefix(text, ":") || (!text.empty() && text[0] >= '0' && text[0] <= '9');
  const auto minutes = has_minutes ? take_digits(text, 2, 2) : 0;
  if (!hours || !minutes || *hours > 23 || *minutes > 59) return std::nullopt;
  return (*hours * 60 + *minutes) * (west ? -1 : 1);
}

}  // namespace

Result<DatePattern> DatePattern::compile(std::string_view pattern, Dialect dialect) {
  const std::string_view letters =
      dialect == Dialect::joda ? "GYyxMwDdEeaHkKhmsSzZ" : serde::kSimpleDateFormatLetters;
  DatePattern out;
  out.dialect_ = dialect;
  TRY_ASSIGN(out.parts_, serde::parse_date_pattern(pattern, letters, "'"));
  return out;
}

std::string DatePattern::format(int64_t unix_ms, const cctz::time_zone& zone) const {
  std::string out;
  append(unix_ms, zone, out);
  return out;
}

void DatePattern::append(int64_t unix_ms, const cctz::time_zone& zone, std::string& out) const {
  const bool joda = dialect_ == Dialect::joda;
  const int64_t seconds = floor_div(unix_ms, 1000), millis = floor_mod(unix_ms, 1000);
  const auto local = zone.lookup(cctz::time_point<cctz::seconds>(cctz::seconds(seconds)));
  const cctz::civil_second time = local.cs;
  const cctz::civil_day day(time);
  const int weekday = static_cast<int>(cctz::get_weekday(day));  // Monday is 0
  // A week belongs to the year of its Thursday (ISO 8601), or of its Saturday (United States).
  const auto week_anchor = [&] { return day + (joda ? 3 - weekday : 6 - (weekday + 1) % 7); };
  for (const Part& part : parts_) {
    const auto number = [&](int64_t value) { append_padded(value, part.count, out); };
    const auto name = [&](std::string_view full) { out += part.count < 4 ? full.substr(0, 3) : full; };
    const auto year = [&](int64_t value) {
      const int64_t of_era = value > 0 ? value : 1 - value;
      number(part.count == 2 ? of_era % 100 : of_era);
    };
    // clang-format off
    switch (part.letter) {
      case 'G': out += kEraNames[time.year() > 0]; break;
      case 'y': year(time.year()); break;
      case 'Y': year(joda ? time.year() : week_anchor().year()); break;
      case 'x': year(week_anchor().year()); break;
      case 'L':
      case 'M': part.count < 3 ? number(time.month()) : name(kMonthNames[time.month() - 1]); break;
      case 'w': number((cctz::get_yearday(week_anchor()) + 6) / 7); break;
      case 'W': number((time.day() + 12 - (weekday + 1) % 7) / 7); break;
      case 'D': number(cctz::get_yearday(day)); break;
      case 'd': number(time.day()); break;
      case 'F': number((time.day() + 6) / 7); break;
      case 'E': name(kDayNames[(weekday + 1) % 7]); break;
      case 'e':
      case 'u': number(weekday + 1); break;
      case 'a': out += kHalfDayNames[time.hour() / 12]; break;
      case 'H': number(time.hour()); break;
      case 'k': number((time.hour() + 23) % 24 + 1); break;
      case 'K': number(time.hour() % 12); break;
      case 'h': number((time.hour() + 11) % 12 + 1); break;
      case 'm': number(time.minute()); break;
      case 's': number(time.second()); break;
      case 'S':
        if (!joda) { number(millis); break; }
        append_padded(millis, 3, out);
        out.resize(out.size() - 3 + part.count, '0');
        break;
      case 'z': out += part.count > 3 && local.abbr == std::string_view("UTC") ? "Coordinated Universal Time" : local.abbr; break;
      case 'Z':
        if (joda && part.count > 2) { out += zone.name(); break; }
        append_zone_offset(local.offset, joda ? part.count + 1 : 2, out);
        break;
      case 'X': local.offset == 0 ? out.push_back('Z') : append_zone_offset(local.offset, part.count, out); break;
      default: out += part.text;
    }
    // clang-format on
  }
}

struct DatePattern::Fields {
  int64_t era = 1, year = 1970, month = 1, day = 1, day_of_year = 0, weekday = 0;
  int64_t hour = -1, half_day = -1, half_day_hour = 0, minute = 0, second = 0, millis = 0;
  std::optional<int64_t> offset_minutes;
  bool short_year = false;
};

bool DatePattern::take(size_t index, std::string_view& text, Fields& fields) const {
  const Part& part = parts_[index];
  if (part.letter == 0) return take_prefix(text, part.text);
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(" \t")));
  // The number of letters limits the digits only where another number follows directly.
  const bool abuts = index + 1 < parts_.size() && parts_[index + 1].is_number();
  const auto set = [](int64_t& field, std::optional<int64_t> value, int64_t plus = 0) {
    field = value.value_or(0) + plus;
    return value.has_value();
  };
  const auto number = [&](int64_t& field, int64_t least, int64_t most) {
    return set(field, take_digits(text, 1, abuts ? part.count : text.size())) && field >= least &&
           field <= most;
  };
  const size_t size_before = text.size();
  // clang-format off
  switch (part.letter) {
    case 'G': return set(fields.era, take_name(text, kEraNames));
    case 'y':
      if (!number(fields.year, 0, 999'999)) return false;
      fields.short_year = part.count <= 2 && size_before - text.size() == 2;
      return true;
    case 'L':
    case 'M': return part.count < 3 ? number(fields.month, 1, 12) : set(fields.month, take_name(text, kMonthNames), 1);
    case 'D': return number(fields.day_of_year, 1, 366);
    case 'd': return number(fields.day, 1, 31);
    case 'E': return set(fields.weekday, take_name(text, kDayNames));
    case 'u': return number(fields.weekday, 1, 7);
    case 'a': return set(fields.half_day, take_name(text, kHalfDayNames));
    case 'H': return number(fields.hour, 0, 23);
    case 'k': return number(fields.hour, 1, 24);
    case 'K': return number(fields.half_day_hour, 0, 11);
    case 'h': return number(fields.half_day_hour, 0, 12);
    case 'm': return number(fields.minute, 0, 59);
    case 's': return number(fields.second, 0, 60);
    case 'S': return number(fields.millis, 0, 999);
    case 'z':
    case 'Z':
    case 'X': return set(fields.offset_minutes.emplace(), take_zone_offset(text));
    default: return false;
  }
  // clang-format on
}

Result<int64_t> DatePattern::parse(std::string_view text, int64_t now_ms) const {
  TRY_ASSIGN(const serde::ParsedTime parsed, read(text, now_ms, Rest::ignored));
  return parsed.time.count(1000).value_or(0);  // a year has at most six digits
}

Result<serde::ParsedTime> DatePattern::read(std::string_view text, int64_t now_ms, Rest policy) const {
  const auto refuse = [&](std::string_view why) {
    return Error(ErrorCode::invalid_record, fmt::format("'{}' is not a date: {}", bounded_text(text), why));
  };
  Fields fields;
  std::string_view rest = text;
  for (size_t i = 0; i < parts_.size(); ++i) {
    const Part& part = parts_[i];
    const std::string_view before = text.substr(0, text.size() - rest.size());
    const bool fits = take(i, rest, fields);
    // Java reads ".5" as 5 ms and ".000123" as 123 ms, but most writers of such a text mean a fraction.
    const bool is_fraction =
        part.letter == 'S' && (part.count > 3 || before.ends_with('.') || before.ends_with(','));
    if (is_fraction && fields.millis != 0 && text.size() - rest.size() - before.size() != 3)
      return refuse("S counts milliseconds, so the fraction of a second must have three digits");
    // Java reads "01/02/24" with yyyy as a day in the year 24.
    if (policy == Rest::refused && part.letter == 'y' && part.count > 2 &&
        text.size() - rest.size() - before.size() <= 2)
      return refuse("a year of two digits needs yy");
    if (fits) continue;
    if (part.letter == 'Y') return refuse("Y is the year of the week; write y");
    return refuse(
        fmt::format("it does not fit '{}' of the format", part.text + std::string(part.count, part.letter)));
  }
  if (policy == Rest::refused && !rest.empty()) return refuse("it is longer than the format");
  const cctz::civil_second epoch(1970);
  if (fields.short_year) {
    const cctz::civil_second now = epoch + now_ms / 1000;
    const cctz::civil_day first(now.year() - 80, now.month(), now.day());
    fields.year += first.year() / 100 * 100;
    if (cctz::civil_day(fields.year, fields.month, fields.day) < first) fields.year += 100;
  }
  if (fields.era == 0) fields.year = 1 - fields.year;
  const bool by_day_of_year = fields.day_of_year > 0;
  const cctz::civil_day day(fields.year, by_day_of_year ? 1 : fields.month,
                            by_day_of_year ? fields.day_of_year : fields.day);
  if (by_day_of_year ? day.year() != fields.year : day.day() != fields.day)
    return refuse("there is no such day");
  if (fields.hour < 0 && fields.half_day < 0 && fields.half_day_hour == 12)
    return refuse("h needs AM or PM, without which 12 would be midnight; write H");
  if (fields.hour >= 0 && fields.half_day >= 0 && fields.hour % 24 / 12 != fields.half_day)
    return refuse("H counts to 23, and does not agree with AM or PM; write h");
  const int64_t hour =
      fields.hour >= 0 ? fields.hour % 24 : (fields.half_day == 1 ? 12 : 0) + fields.half_day_hour % 12;
  const int64_t offset = fields.offset_minutes.value_or(0) * 60;
  const int64_t seconds =
      cctz::civil_second(day) - epoch + hour * 3600 + fields.minute * 60 + fields.second - offset;
  return serde::ParsedTime{{seconds, fields.millis * 1'000'000}, fields.offset_minutes.has_value(), offset};
}

}  // namespace millrace::connect
