// The fields of a date and a time of day, in the proleptic Gregorian calendar. Weeks are those of the locale
// en_US: they start on Sunday, and week 1 contains the first day of the year or month.
#pragma once

#include <cctz/civil_time.h>

#include <array>
#include <optional>

namespace millrace::sql {

enum class TimeField : uint8_t {
  era,  ///< 0 is BC
  year,
  year_of_era,
  week_based_year,
  quarter,
  month,
  week_of_year,
  week_of_month,
  weekday_in_month,  ///< 2 for the second Monday
  day_of_year,
  day_of_month,
  day_of_week,  ///< 1 is Sunday
  modified_julian_day,

  half_day,                ///< 0 is AM
  hour,                    ///< 0 to 23
  clock_hour,              ///< 1 to 24
  hour_of_half_day,        ///< 0 to 11
  clock_hour_of_half_day,  ///< 1 to 12
  minute,
  second,
  nano_of_second,
  milli_of_day,
  nano_of_day,
};

constexpr bool is_date_field(TimeField field) {
  return field < TimeField::half_day;
}

/// A date and a time without a zone.
struct LocalTime {
  cctz::civil_second civil{};
  int64_t nanos = 0;

  /// `offset` is in seconds east of UTC.
  static LocalTime of(int64_t unix_ms, int32_t offset = 0);
  /// Since 1970-01-01T00:00.
  int64_t seconds() const { return civil - cctz::civil_second(); }
  int64_t get(TimeField field) const;
};

/// Collects the fields of a text, and combines them like Java's ResolverStyle.SMART.
class TimeFields {
 public:
  /// False if the field already has another value.
  bool set(TimeField field, int64_t value);
  bool has_date() const { return (present_ & (bit(TimeField::half_day) - 1)) != 0; }
  bool has_time() const { return present_ >= bit(TimeField::half_day); }

  /// Missing fields are those of 1970-01-01T00:00. February 30 is the last day of February, and 24:00 is the
  /// start of the next day. Nothing if a field is out of range or contradicts the others.
  std::optional<LocalTime> resolve() const;

 private:
  static constexpr size_t kCount = static_cast<size_t>(TimeField::nano_of_day) + 1;

  static constexpr uint32_t bit(TimeField field) { return uint32_t{1} << static_cast<int>(field); }
  bool has(TimeField field) const { return (present_ & bit(field)) != 0; }
  int64_t get(TimeField field, int64_t otherwise = 0) const {
    return has(field) ? values_[static_cast<size_t>(field)] : otherwise;
  }
  cctz::civil_day date() const;
  int64_t nanos_since_midnight() const;
  bool agrees(TimeField field, const LocalTime& time) const;

  std::array<int64_t, kCount> values_{};
  uint32_t present_ = 0;
};

}  // namespace millrace::sql
