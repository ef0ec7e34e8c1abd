// Arithmetic for times that is also correct before 1970.
#pragma once

#include <cstdint>

namespace millrace::sql {

inline constexpr int64_t kDayMs = 86'400'000;

// The divisor is positive.
constexpr int64_t floor_div(int64_t number, int64_t divisor) {
  return number / divisor - (number % divisor < 0 ? 1 : 0);
}
constexpr int64_t floor_mod(int64_t number, int64_t divisor) {
  return number % divisor + (number % divisor < 0 ? divisor : 0);
}

}  // namespace millrace::sql
