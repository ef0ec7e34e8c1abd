// The patterns of PARSE_DATE. They are those of java.text.SimpleDateFormat, as Apache Commons
// Lang's FastDateFormat reads them. docs/reference/sql-time.md has the rules. All errors are invalid_argument.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "base/result.h"
#include "platform/serde/time/date_elements.h"

namespace millrace::sql {

/// Immutable, so threads can share it.
class DatePattern {
 public:
  static Result<DatePattern> compile(std::string_view pattern);

  /// Days since 1970. A year of two digits is at most 80 years before `now`.
  /// Fails unless the day exists and the text gives its midnight in UTC. Errors do not quote the text.
  Result<int64_t> parse(std::string_view text, std::chrono::system_clock::time_point now) const;

 private:
  std::vector<serde::DateElement> elements_;
};

}  // namespace millrace::sql
