#include "cli/perf/channel.h"

#include <time.h>

namespace millrace::cli::perf {

uint64_t Tally::error_count() const {
  uint64_t sum = 0;
  for (const auto& [code, n] : errors) sum += n;
  return sum;
}

int64_t now_ns() {
  timespec t{};
  ::clock_gettime(CLOCK_MONOTONIC, &t);
  return int64_t{t.tv_sec} * 1'000'000'000 + t.tv_nsec;
}

}  // namespace millrace::cli::perf
