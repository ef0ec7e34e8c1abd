// The date patterns of connector settings, such as "yyyy-MM-dd'T'HH:mm". Names are English, and the calendar is
// Gregorian also before 1582. SQL has the patterns of java.time, whose letters differ.
#pragma once

#include <cctz/time_zone.h>

#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "platform/serde/time/date_elements.h"
#include "platform/serde/time/time.h"

namespace millrace::connect {

class DatePattern {
 public:
  enum class Dialect : uint8_t {
    /// SimpleDateFormat, for transforms. Y is the year of the week, weeks start on Sunday, S is a number.
    java_text,
    /// Joda-Time, for the paths of object stores. Y is the year, x the year of the ISO week, S a fraction.
    joda,
  };

  /// Text after the last field. Java ignores it.
  enum class Rest : uint8_t { ignored, refused };

  /// Error: invalid_argument.
  static Result<DatePattern> compile(std::string_view pattern, Dialect dialect = Dialect::java_text);

  void append(int64_t unix_ms, const cctz::time_zone& zone, std::string& out) const;
  std::string format(int64_t unix_ms, const cctz::time_zone& zone = cctz::utc_time_zone()) const;

  /// A field that is out of range is refused, and so is every text if
  /// the pattern counts weeks. A year of two digits is at most 80 years before `now_ms`. Error: invalid_record.
  Result<serde::ParsedTime> read(std::string_view text, int64_t now_ms, Rest policy) const;
  /// The same in Unix milliseconds, as Java reads it. UTC unless the text has an offset.
  Result<int64_t> parse(std::string_view text, int64_t now_ms) const;

 private:
  using Part = serde::DateElement;
  struct Fields;

  bool take(size_t index, std::string_view& text, Fields& fields) const;

  std::vector<Part> parts_;
  Dialect dialect_ = Dialect::java_text;
};

}  // namespace millrace::connect
