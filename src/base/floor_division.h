// Division that rounds down also for negative numbers, such as times before 1970. The divisor is positive.
#pragma once

#include <cstdint>

namespace millrace {

constexpr int64_t floor_div(int64_t number, int64_t divisor) {
  return number / divisor - (number % divisor < 0 ? 1 : 0);
}

constexpr int64_t floor_mod(int64_t number, int64_t divisor) {
  return number % divisor + (number % divisor < 0 ? divisor : 0);
}

}  // namespace millrace
