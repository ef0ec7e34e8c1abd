// time.h and iso_time.h, whose texts consist of the same parts.
#include "platform/serde/time/time.h"

#include <algorithm>
#include <chrono>

#include "base/strings/take_char.h"
#include "base/strings/text.h"
#include "platform/serde/time/iso_time.h"

namespace millrace::serde {
namespace {

// The calendar repeats after 400 years. That extends std::chrono, whose years end at 32767.
constexpr int64_t kCycleYears = 400;
constexpr int64_t kCycleDays = 146'097;

struct CivilDate {
  int64_t year;
  unsigned month, day;
};

CivilDate date_of_days(int64_t days) {
  const std::chrono::year_month_day near{std::chrono::sys_days(std::chrono::days(days % kCycleDays))};
  return {static_cast<int>(near.year()) + days / kCycleDays * kCycleYears,
          static_cast<unsigned>(near.month()), static_cast<unsigned>(near.day())};
}

/// Takes `least` to `most` digits. -1 if there are fewer.
int64_t take_digits(std::string_view& text, size_t least, size_t most) {
  int64_t number = 0;
  size_t count = 0;
  for (; count < std::min(most, text.size()) && text[count] >= '0' && text[count] <= '9'; ++count)
    number = number * 10 + (text[count] - '0');
  text.remove_prefix(count);
  return count < least ? -1 : number;
}

/// "-11-21", after the year.
std::optional<int64_t> take_month_and_day(std::string_view& text, int64_t year) {
  const int64_t month = take_char(text, '-') ? take_digits(text, 2, 2) : -1;
  const int64_t day = take_char(text, '-') ? take_digits(text, 2, 2) : -1;
  return days_of_date(year, month, day);
}

std::optional<Time> take_time_of_day(std::string_view& text) {
  const int64_t hour = take_digits(text, 2, 2);
  const int64_t minute = take_char(text, ':') ? take_digits(text, 2, 2) : -1;
  const bool has_second = take_char(text, ':');
  const int64_t second = has_second ? take_digits(text, 2, 2) : 0;
  Time time{hour * 3600 + minute * 60 + second, 0};
  if (has_second && take_char(text, '.')) {
    const size_t size_before = text.size();
    time.nanos = take_digits(text, 1, 9);
    for (size_t digits = size_before - text.size(); digits < 9; ++digits) time.nanos *= 10;
  }
  if (std::min({hour, minute, second, time.nanos}) < 0 || minute > 59 || second > 59 ||
      time > Time{kDaySeconds, 0})
    return std::nullopt;
  return time;
}

/// 1 after a plus, -1 after a minus, and otherwise 0.
int64_t take_sign(std::string_view& text) {
  if (take_char(text, '+')) return 1;
  return take_char(text, '-') ? -1 : 0;
}

/// "Z", "+01:00" or nothing, in seconds east of UTC.
std::optional<int64_t> take_iso_offset(std::string_view& text) {
  const int64_t sign = take_char(text, 'Z') ? 0 : take_sign(text);
  if (sign == 0) return 0;
  const int64_t hours = take_digits(text, 2, 2);
  const int64_t minutes = take_char(text, ':') ? take_digits(text, 2, 2) : -1;
  if (hours < 0 || hours > 14 || minutes < 0 || minutes > 59) return std::nullopt;
  return sign * (hours * 3600 + minutes * 60);
}

/// True before the year 1.
bool add_day_of_era(int64_t days, TimeText& text) {
  const CivilDate date = date_of_days(days);
  text.number(date.year < 1 ? 1 - date.year : date.year, 4);
  text.add('-').number(date.month, 2).add('-').number(date.day, 2);
  return date.year < 1;
}

int sql_fraction_digits(int64_t nanos) {
  int digits = 9;
  for (; digits > 0 && nanos % 1000 == 0; nanos /= 1000) digits -= 3;
  return digits;
}

}  // namespace

Time Time::of(int64_t count, int64_t per_second) {
  return {floor_div(count, per_second), floor_mod(count, per_second) * (kSecondNanos / per_second)};
}

std::optional<int64_t> Time::count(int64_t per_second) const {
  int64_t result = 0;
  if (__builtin_mul_overflow(seconds, per_second, &result) ||
      __builtin_add_overflow(result, nanos / (kSecondNanos / per_second), &result))
    return std::nullopt;
  return result;
}

std::optional<int64_t> days_of_date(int64_t year, int64_t month, int64_t day) {
  if (month < 1 || month > 12 || day < 1 || day > 31) return std::nullopt;
  const auto near = std::chrono::year(static_cast<int>(year % kCycleYears)) / static_cast<int>(month) /
                    static_cast<int>(day);
  if (!near.ok()) return std::nullopt;
  return std::chrono::sys_days(near).time_since_epoch().count() + year / kCycleYears * kCycleDays;
}

[[gnu::flatten]] std::optional<ParsedTime> parse_timestamp(std::string_view text) {
  const bool before_christ = text.ends_with(" BC");
  if (before_christ) text.remove_suffix(3);
  const bool is_negative = take_sign(text) < 0;
  int64_t year = take_digits(text, 4, 7);
  if (year < 0) return std::nullopt;
  if (before_christ) {
    year = 1 - year;
  } else if (is_negative) {
    year = -year;
  }
  const std::optional<int64_t> days = take_month_and_day(text, year);
  const bool has_time = take_char(text, ' ') || take_char(text, 'T');
  const std::optional<Time> time = has_time ? take_time_of_day(text) : Time();
  if (!days || !time) return std::nullopt;
  ParsedTime parsed{{*days * kDaySeconds + time->seconds, time->nanos}};
  take_char(text, ' ');
  const int64_t sign = take_sign(text);
  parsed.is_utc = sign != 0 || take_char(text, 'Z') || take_prefix(text, "UTC");
  for (int64_t unit = 3600; sign != 0 && unit > 0 && (unit == 3600 || !text.empty()); unit /= 60) {
    take_char(text, ':');
    const int64_t part = take_digits(text, 2, 2);
    if (part < 0 || part > (unit == 3600 ? 23 : 59)) return std::nullopt;
    parsed.offset_seconds += sign * part * unit;
  }
  parsed.time.seconds -= parsed.offset_seconds;
  return text.empty() ? std::optional(parsed) : std::nullopt;
}

std::optional<Time> parse_time_of_day(std::string_view text) {
  const std::optional<Time> time = take_time_of_day(text);
  return text.empty() ? time : std::nullopt;
}

void append_date(int64_t days, std::string& out) {
  TimeText text;
  const bool before_christ = add_day_of_era(days, text);
  out += text.view();
  if (before_christ) out += " BC";
}

void append_time_of_day(Time time, std::string& out) {
  out += TimeText().time(time, sql_fraction_digits(time.nanos)).view();
}

void append_timestamp(Time time, std::string_view offset, std::string& out) {
  TimeText text;
  const bool before_christ = add_day_of_era(time.days(), text);
  out += text.add(' ').time(time.time_of_day(), sql_fraction_digits(time.nanos)).view();
  out += offset;
  if (before_christ) out += " BC";
}

std::optional<int64_t> parse_iso_time(std::string_view text) {
  const int64_t year = take_digits(text, 4, 4);
  const std::optional<int64_t> days = take_month_and_day(text, year);
  if (year < 0 || !days) return std::nullopt;
  if (text.empty()) return *days * kDaySeconds * 1000;
  if (!take_char(text, 'T') && !take_char(text, ' ')) return std::nullopt;
  const size_t size_before = text.size();
  const std::optional<Time> time = take_time_of_day(text);
  if (!time || time->seconds == kDaySeconds) return std::nullopt;
  if (const bool has_fraction = size_before - text.size() > 8; has_fraction)
    text.remove_prefix(std::min(text.size(), text.find_first_not_of("0123456789")));  // beyond nanoseconds
  const std::optional<int64_t> offset = take_iso_offset(text);
  if (!offset || !text.empty()) return std::nullopt;
  return Time{*days * kDaySeconds + time->seconds - *offset, time->nanos}.count(1000);
}

std::string iso_time(int64_t unix_ms) {
  const Time time = Time::of(unix_ms, 1000);
  if (date_of_days(time.days()).year > 9999) return std::to_string(unix_ms);
  return std::string(TimeText().timestamp(time, 3).add('Z').view());
}

TimeText& TimeText::date(int64_t days) {
  const CivilDate date = date_of_days(days);
  if (date.year < 0) add('-');
  if (date.year > 9999) add('+');
  return number(std::abs(date.year), 4).add('-').number(date.month, 2).add('-').number(date.day, 2);
}

TimeText& TimeText::time(Time time, int digits) {
  number(time.seconds / 3600, 2)
      .add(':')
      .number(time.seconds / 60 % 60, 2)
      .add(':')
      .number(time.seconds % 60, 2);
  if (digits == 0) return *this;
  const size_t point = size_;
  add('.').number(time.nanos, 9);
  if (digits != kFewestDigits) size_ = point + 1 + static_cast<size_t>(std::min(digits, 9));
  while (digits == kFewestDigits && text_[size_ - 1] == '0') --size_;
  if (size_ == point + 1) size_ = point;
  return *this;
}

TimeText& TimeText::number(int64_t value, int width) {
  int64_t limit = 1;
  for (int i = 0; i < width; ++i) limit *= 10;
  for (int64_t rest = value < limit ? 0 : value / limit; rest > 0; rest /= 10) ++width;
  for (int i = width; i-- > 0; value /= 10)
    text_[size_ + static_cast<size_t>(i)] = static_cast<char>('0' + value % 10);
  size_ += static_cast<size_t>(width);
  return *this;
}

}  // namespace millrace::serde
