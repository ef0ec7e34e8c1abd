#include "platform/sql/functions/time_fields.h"

#include <algorithm>

#include "base/floor_division.h"

namespace millrace::sql {
namespace {

constexpr int64_t kNanosPerSecond = 1'000'000'000;
constexpr int64_t kNanosPerMilli = 1'000'000;
constexpr int64_t kNanosPerDay = 86'400 * kNanosPerSecond;
constexpr cctz::civil_day kModifiedJulianEpoch(1858, 11, 17);

int64_t days_since_sunday(cctz::civil_day day) {
  return floor_mod(day - cctz::civil_day(1970, 1, 4), 7);
}

// Week 1 contains the first day of the year, so a week belongs to the year of its Saturday (weekday 7).
cctz::civil_day day_in_week(cctz::civil_day in_first_week, int64_t week, int64_t weekday) {
  return in_first_week + (week - 1) * 7 + (weekday - 1 - days_since_sunday(in_first_week));
}

bool in_field_range(TimeField field, int64_t value) {
  using enum TimeField;
  const auto between = [&](int64_t least, int64_t most) { return value >= least && value <= most; };
  switch (field) {
    case year:
    case year_of_era:
    case week_based_year:
    case modified_julian_day:
      return between(-999'999'999, 999'999'999);
    case day_of_month:
      return between(1, 31);
    case day_of_week:
      return between(1, 7);
    case hour:
    case clock_hour:
      return between(0, 24);
    case clock_hour_of_half_day:
      return between(0, 12);
    case nano_of_second:
      return between(0, kNanosPerSecond - 1);
    case milli_of_day:
      return between(0, kNanosPerDay / kNanosPerMilli - 1);
    case nano_of_day:
      return between(0, kNanosPerDay - 1);
    default:
      return between(0, 366);  // prevents overflow; TimeFields::agrees() does the exact check
  }
}

}  // namespace

LocalTime LocalTime::of(int64_t unix_ms, int32_t offset) {
  return {cctz::civil_second() + (floor_div(unix_ms, 1000) + offset),
          floor_mod(unix_ms, 1000) * kNanosPerMilli};
}

int64_t LocalTime::get(TimeField field) const {
  using enum TimeField;
  const cctz::civil_day day(civil);
  switch (field) {
    case era:
      return day.year() > 0 ? 1 : 0;
    case year:
      return day.year();
    case year_of_era:
      return day.year() > 0 ? day.year() : 1 - day.year();
    case week_based_year:
      return day_in_week(day, 1, 7).year();
    case quarter:
      return (day.month() + 2) / 3;
    case month:
      return day.month();
    case week_of_year:
      return (cctz::get_yearday(day_in_week(day, 1, 7)) + 6) / 7;
    case week_of_month:
      return (day.day() + 12 - days_since_sunday(day)) / 7;
    case weekday_in_month:
      return (day.day() + 6) / 7;
    case day_of_year:
      return cctz::get_yearday(day);
    case day_of_month:
      return day.day();
    case day_of_week:
      return days_since_sunday(day) + 1;
    case modified_julian_day:
      return day - kModifiedJulianEpoch;
    case half_day:
      return civil.hour() / 12;
    case hour:
      return civil.hour();
    case clock_hour:
      return (civil.hour() + 23) % 24 + 1;
    case hour_of_half_day:
      return civil.hour() % 12;
    case clock_hour_of_half_day:
      return (civil.hour() + 11) % 12 + 1;
    case minute:
      return civil.minute();
    case second:
      return civil.second();
    case nano_of_second:
      return nanos;
    case milli_of_day:
      return get(nano_of_day) / kNanosPerMilli;
    case nano_of_day:
      return ((civil.hour() * 60 + civil.minute()) * 60 + civil.second()) * kNanosPerSecond + nanos;
  }
  return 0;
}

bool TimeFields::set(TimeField field, int64_t value) {
  // A field can occur twice in a pattern, but only with the same value.
  if (get(field, value) != value) return false;
  values_[static_cast<size_t>(field)] = value;
  present_ |= bit(field);
  return true;
}

// Builds a time from the fields that determine one, and then checks each parsed field against it. That finds
// both values out of range and fields that contradict each other.
std::optional<LocalTime> TimeFields::resolve() const {
  const auto all = [&](auto holds) {
    for (size_t i = 0; i < kCount; ++i) {
      if (has(static_cast<TimeField>(i)) && !holds(static_cast<TimeField>(i))) return false;
    }
    return true;
  };
  if (!all([&](TimeField field) { return in_field_range(field, get(field)); })) return std::nullopt;
  const int64_t nanos = nanos_since_midnight();
  LocalTime time{cctz::civil_second(date()) + nanos % kNanosPerDay / kNanosPerSecond,
                 nanos % kNanosPerSecond};
  if (nanos > kNanosPerDay || !all([&](TimeField field) { return agrees(field, time); })) return std::nullopt;
  // 24:00:00 is the start of the next day. It is added last, because the date fields name the day before.
  if (nanos == kNanosPerDay) time.civil += 86'400;
  return time;
}

cctz::civil_day TimeFields::date() const {
  using enum TimeField;
  if (has(modified_julian_day)) return kModifiedJulianEpoch + get(modified_julian_day);
  const int64_t in_era = get(year_of_era, get(week_based_year, 1970));
  const cctz::civil_month first(get(year, get(era, 1) == 1 ? in_era : 1 - in_era),
                                get(month, get(quarter, 1) * 3 - 2));
  const cctz::civil_day first_day(first);
  if (has(day_of_year)) return cctz::civil_day(first.year(), 1, get(day_of_year));
  if (!has(month) || !has(day_of_month)) {
    const int64_t weekday = get(day_of_week, 1);
    if (has(week_of_year)) {
      const cctz::civil_day january(get(week_based_year, first.year()));
      return day_in_week(january, get(week_of_year), weekday);
    }
    if (has(week_of_month)) return day_in_week(first_day, get(week_of_month), weekday);
    if (has(weekday_in_month))
      return day_in_week(first_day, get(weekday_in_month) + (weekday <= days_since_sunday(first_day) ? 1 : 0),
                         weekday);
  }
  return first_day + (get(day_of_month, 1) - 1);
}

int64_t TimeFields::nanos_since_midnight() const {
  using enum TimeField;
  if (has(nano_of_day)) return get(nano_of_day);
  if (has(milli_of_day)) return get(milli_of_day) * kNanosPerMilli + get(nano_of_second) % kNanosPerMilli;
  const int64_t by_half_day = get(half_day) * 12 + get(hour_of_half_day, get(clock_hour_of_half_day) % 12);
  const int64_t hours = get(hour, get(clock_hour, by_half_day) % 24);
  return ((hours * 60 + get(minute)) * 60 + get(second)) * kNanosPerSecond + get(nano_of_second);
}

bool TimeFields::agrees(TimeField field, const LocalTime& time) const {
  using enum TimeField;
  const int64_t difference = get(field) - time.get(field);
  if (difference == 0) return true;
  const bool has_year = has(year) || has(year_of_era) || has(modified_julian_day);
  const bool has_day = has(day_of_year) || (has(month) && has(day_of_month)) || has(modified_julian_day);
  switch (field) {
    case day_of_week:
      // A weekday can contradict only a complete date.
      return !has_year || !has_day;
    case week_based_year:
      return !has_year && !has(week_of_year);  // "YYYY-MM-dd" means the calendar year
    case hour:
    case clock_hour:
      return difference % 24 == 0;
    case clock_hour_of_half_day:
      return difference % 12 == 0;
    default:
      return false;
  }
}

}  // namespace millrace::sql
