#include "platform/connectors/database/sql_time.h"

#include "platform/connectors/take_char.h"

namespace millrace::connectors::database {
namespace {

constexpr cctz::civil_day kEpochDay(1970, 1, 1);
constexpr cctz::civil_second kEpochSecond(1970, 1, 1, 0, 0, 0);

/// Takes `least` to `most` digits. -1 if there are fewer.
int64_t take_digits(std::string_view& text, size_t least, size_t most) {
  int64_t number = 0;
  size_t count = 0;
  for (; count < std::min(most, text.size()) && text[count] >= '0' && text[count] <= '9'; ++count)
    number = number * 10 + (text[count] - '0');
  text.remove_prefix(count);
  return count < least ? -1 : number;
}

std::optional<Time> take_time_of_day(std::string_view& text) {
  const int64_t hour = take_digits(text, 2, 2);
  const int64_t minute = take_char(text, ':') ? take_digits(text, 2, 2) : -1;
  const int64_t second = take_char(text, ':') ? take_digits(text, 2, 2) : 0;
  Time time{hour * 3600 + minute * 60 + second, 0};
  if (take_char(text, '.')) {
    const size_t size_before = text.size();
    time.nanos = take_digits(text, 1, 9);
    for (size_t digits = size_before - text.size(); digits < 9; ++digits) time.nanos *= 10;
  }
  if (std::min({hour, minute, second, time.nanos}) < 0 || minute > 59 || second > 59 ||
      time > Time{kDaySeconds, 0})
    return std::nullopt;
  return time;
}

/// The last `width` digits of a number that is not negative.
void append_digits(int64_t number, size_t width, std::string& out) {
  char digits[9];
  for (size_t i = width; i-- > 0; number /= 10) digits[i] = static_cast<char>('0' + number % 10);
  out.append(digits, width);
}

/// True before the year 1.
bool append_day_of_era(int64_t days, std::string& out) {
  const std::chrono::year_month_day near{std::chrono::sys_days(std::chrono::days(days % 146'097))};
  const int64_t year =
      static_cast<int>(near.year()) + days / 146'097 * 400;  // the calendar repeats after 400 years
  const int64_t shown = year < 1 ? 1 - year : year;
  if (shown > 9999) out += std::to_string(shown / 10'000);
  append_digits(shown, 4, out);
  append_digits(static_cast<unsigned>(near.month()), 2, out += '-');
  append_digits(static_cast<unsigned>(near.day()), 2, out += '-');
  return year < 1;
}

}  // namespace

Time Time::of(int64_t count, int64_t per_second) {
  const int64_t rest = count % per_second;
  return {count / per_second - (rest < 0 ? 1 : 0),
          (rest < 0 ? rest + per_second : rest) * (kSecondNanos / per_second)};
}

std::optional<int64_t> Time::count(int64_t per_second) const {
  int64_t result = 0;
  if (__builtin_mul_overflow(seconds, per_second, &result) ||
      __builtin_add_overflow(result, nanos / (kSecondNanos / per_second), &result))
    return std::nullopt;
  return result;
}

[[gnu::flatten]] std::optional<ParsedTime> parse_timestamp(std::string_view text) {
  const bool before_christ = text.ends_with(" BC");
  if (before_christ) text.remove_suffix(3);
  const bool is_negative = !take_char(text, '+') && take_char(text, '-');
  const int64_t year = take_digits(text, 4, 7);
  const int64_t month = take_char(text, '-') ? take_digits(text, 2, 2) : -1;
  const int64_t day = take_char(text, '-') ? take_digits(text, 2, 2) : -1;
  const cctz::civil_day date(before_christ ? 1 - year : is_negative ? -year : year, month, day);
  if (year < 0 || date.month() != month || date.day() != day) return std::nullopt;
  ParsedTime parsed;
  if (take_char(text, ' ') || take_char(text, 'T')) {
    const std::optional<Time> time = take_time_of_day(text);
    if (!time) return std::nullopt;
    parsed.time = *time;
  }
  parsed.time.seconds += (date - kEpochDay) * kDaySeconds;
  take_char(text, ' ');
  const int64_t sign = take_char(text, '+') ? 1 : take_char(text, '-') ? -1 : 0;
  parsed.is_utc = sign != 0 || take_char(text, 'Z');
  for (int64_t unit = 3600; sign != 0 && unit > 0 && (unit == 3600 || !text.empty()); unit /= 60) {
    take_char(text, ':');
    const int64_t part = take_digits(text, 2, 2);
    if (part < 0) return std::nullopt;
    parsed.time.seconds -= sign * part * unit;
  }
  return text.empty() ? std::optional(parsed) : std::nullopt;
}

std::optional<Time> parse_time_of_day(std::string_view text) {
  const std::optional<Time> time = take_time_of_day(text);
  return text.empty() ? time : std::nullopt;
}

void append_date(int64_t days, std::string& out) {
  if (append_day_of_era(days, out)) out += " BC";
}

void append_time_of_day(Time time, std::string& out) {
  append_digits(time.seconds / 3600, time.seconds < 360'000 ? 2 : 3, out);
  append_digits(time.seconds / 60 % 60, 2, out += ':');
  append_digits(time.seconds % 60, 2, out += ':');
  if (time.nanos == 0) return;
  size_t width = 9;
  for (; time.nanos % 1000 == 0; width -= 3) time.nanos /= 1000;
  append_digits(time.nanos, width, out += '.');
}

void append_timestamp(Time time, std::string_view offset, std::string& out) {
  const bool before_christ = append_day_of_era(time.days(), out);
  append_time_of_day({time.seconds - time.days() * kDaySeconds, time.nanos}, out += ' ');
  out += offset;
  if (before_christ) out += " BC";
}

Result<Zone> Zone::named(const std::string& name) {
  Zone result;
  if (name == "UTC") return result;
  // cctz opens the name as a path.
  const bool is_path = name.starts_with('/') || name.find_first_of(".:") != name.npos;
  if (is_path || !cctz::load_time_zone(name, &result.zone_.emplace()))
    return Error(ErrorCode::invalid_config, "expected the name of a time zone, such as UTC or Europe/London");
  return result;
}

Time Zone::to_utc(Time local) const {
  if (zone_) local.seconds = zone_->lookup(kEpochSecond + local.seconds).pre.time_since_epoch().count();
  return local;
}

Time Zone::to_local(Time utc) const {
  if (zone_) utc.seconds += zone_->lookup(cctz::time_point<cctz::seconds>(cctz::seconds(utc.seconds))).offset;
  return utc;
}

}  // namespace millrace::connectors::database
