// Times as ISO 8601 text.
#pragma once

#include "platform/serde/time/time.h"

namespace millrace::serde {

/// Unix milliseconds, from "2026-11-21" to "2026-11-21T13:45:00.123456+01:00". The default zone is UTC.
std::optional<int64_t> parse_iso_time(std::string_view text);
/// "2026-11-21T13:45:00.123Z", or the number itself after the year 9999.
std::string iso_time(int64_t unix_ms);

/// Builds the text of one timestamp or of its parts, as java.time writes it, without an allocation.
class TimeText {
 public:
  /// For `digits`: the fraction has no trailing zeros.
  static constexpr int kFewestDigits = -1;

  /// "2026-11-21". A year before 0 or after 9999 has a sign.
  TimeText& date(int64_t days);
  /// "13:45:00.123", with `digits` after the point. `time` is not negative, and can be more than a day.
  TimeText& time(Time time, int digits);
  TimeText& timestamp(Time at, int digits) { return date(at.days()).add('T').time(at.time_of_day(), digits); }
  /// `value` is not negative. Zeros fill it up to `width`, which is at most 9.
  TimeText& number(int64_t value, int width);
  TimeText& add(char c) {
    text_[size_++] = c;
    return *this;
  }

  std::string_view view() const { return {text_, size_}; }

 private:
  char text_[64];
  size_t size_ = 0;
};

}  // namespace millrace::serde
