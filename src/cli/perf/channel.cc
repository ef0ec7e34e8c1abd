#include "cli/perf/channel.h"

#include "io/posix_clock.h"

namespace millrace::cli::perf {

uint64_t Tally::error_count() const {
  uint64_t sum = 0;
  for (const auto& [code, n] : errors) sum += n;
  return sum;
}

int64_t now_ns() {
  return io::PosixClock().mono_ns();
}

}  // namespace millrace::cli::perf
