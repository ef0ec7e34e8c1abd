// The patterns of java.time.format.DateTimeFormatter, such as "yyyy-MM-dd'T'HH:mm:ss[.SSS]X", for the locale
// en_US. docs/reference/sql-time.md lists the letters and the differences. All errors are invalid_argument.
#pragma once

#include <vector>

#include "platform/sql/functions/time_fields.h"
#include "platform/sql/functions/time_zone.h"

namespace millrace::sql {

/// A literal, a run of equal letters, or the start of an optional section.
struct PatternElement {
  enum class Kind : uint8_t {
    literal,
    optional,
    number,
    short_year,
    fraction,
    name,
    offset,
    zone_id,
    zone_name
  };
  enum class Sign : uint8_t { never, if_negative, if_negative_or_wide };

  Kind kind = Kind::literal;
  TimeField field = TimeField::year;  ///< from `number` to `name`
  size_t letters = 0;                 ///< of a number, its least digits
  size_t digits_max = 0;              ///< 0 unless the element is made of digits
  Sign sign = Sign::never;
  size_t digits_after = 0;  ///< left to the fixed-width numbers that follow directly, as in "yyyyMMdd"
  size_t padding = 0;       ///< the width to which spaces are put in front
  size_t children = 0;      ///< the number of following elements in an optional section
  std::string text{};       ///< a literal; of an offset, "Z" if that replaces zero or "GMT" for that prefix
  OffsetStyle style{};

  /// Of Kind::name: "Jan", "January" or "J" for 1. Empty if the field has no such value.
  std::string_view name_of(int64_t value) const;
};

/// Immutable, so threads can share it.
class TimePattern {
 public:
  static Result<TimePattern> compile(std::string_view pattern);

  // These append to `out`. Outside of optional sections, a field that the value does not have is an error.
  Status format_timestamp(int64_t unix_ms, const TimeZone& zone, std::string& out) const;
  Status format_date(int32_t days, std::string& out) const;
  Status format_time(int64_t ms_of_day, std::string& out) const;

  // These ignore case; see also TimeFields::resolve(). Their errors do not quote the text.
  /// Unix milliseconds. An offset or a zone in the text replaces `zone`.
  Result<int64_t> parse_timestamp(std::string_view text, const TimeZone& zone = {}) const;
  /// Days since 1970. The text must have no time of day.
  Result<int64_t> parse_date(std::string_view text) const;
  /// Milliseconds of the day. The text must have no date.
  Result<int64_t> parse_time(std::string_view text) const;

 private:
  std::vector<PatternElement> elements_;
};

}  // namespace millrace::sql
