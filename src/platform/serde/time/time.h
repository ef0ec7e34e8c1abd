// Dates and times in the proleptic Gregorian calendar, and their text as SQL writes it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/floor_division.h"

namespace millrace::serde {

inline constexpr int64_t kDaySeconds = 86'400;
inline constexpr int64_t kSecondNanos = 1'000'000'000;

/// Since 1970-01-01 00:00, in UTC or on a local clock.
struct Time {
  int64_t seconds = 0;
  int64_t nanos = 0;  ///< from 0 to kSecondNanos - 1

  /// `per_second` is 1, 1000, 1'000'000 or kSecondNanos.
  static Time of(int64_t count, int64_t per_second);
  /// Rounded down. Nothing if it does not fit.
  std::optional<int64_t> count(int64_t per_second) const;
  int64_t days() const { return floor_div(seconds, kDaySeconds); }
  Time time_of_day() const { return {floor_mod(seconds, kDaySeconds), nanos}; }
  auto operator<=>(const Time&) const = default;
};

/// Days since 1970. Nothing if the calendar has no such day.
std::optional<int64_t> days_of_date(int64_t year, int64_t month, int64_t day);

struct ParsedTime {
  Time time;
  bool is_utc = false;         ///< the text had an offset, which has been applied
  int64_t offset_seconds = 0;  ///< east of UTC
};

/// From "2026-11-21" to "2026-11-21 13:45:00.123456789+01:00 BC", also with 'T', 'Z' and a sign before the year.
std::optional<ParsedTime> parse_timestamp(std::string_view text);
/// From "00:00" to "24:00:00.000000".
std::optional<Time> parse_time_of_day(std::string_view text);

// A fraction has 0, 3, 6 or 9 digits.
void append_date(int64_t days, std::string& out);
void append_time_of_day(Time time, std::string& out);
void append_timestamp(Time time, std::string_view offset, std::string& out);

}  // namespace millrace::serde
