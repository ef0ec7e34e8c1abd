// The syntax of the patterns of Java's SimpleDateFormat, and the English names in dates. Connect and SQL each give the
// letters their meaning, because Connect is strict and SQL is lenient.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"

namespace millrace::serde {

inline constexpr std::string_view kSimpleDateFormatLetters = "GyYMLwWDdFEuaHkKhmsSzZX";

inline constexpr std::string_view kMonthNames[] = {"January",   "February", "March",    "April",
                                                   "May",       "June",     "July",     "August",
                                                   "September", "October",  "November", "December"};
inline constexpr std::string_view kDayNames[] = {"Sunday",   "Monday", "Tuesday", "Wednesday",
                                                 "Thursday", "Friday", "Saturday"};
inline constexpr std::string_view kEraNames[] = {"BC", "AD"};
inline constexpr std::string_view kHalfDayNames[] = {"AM", "PM"};

/// A run of one letter, or literal text if `letter` is 0.
struct DateElement {
  char letter = 0;
  size_t count = 0;
  std::string text{};

  bool is_number() const;
};

/// `letters` are the fields that exist. `quote` is how the user must type a single quote, for the error message. Error:
/// invalid_argument.
Result<std::vector<DateElement>> parse_date_pattern(std::string_view pattern, std::string_view letters,
                                                    std::string_view quote);

}  // namespace millrace::serde
