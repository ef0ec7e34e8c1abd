// Time as a parameter: code takes a Now as an argument; only io::Clock reads the clocks.
#pragma once

#include <cstdint>

namespace millrace {

/// Both clocks at one moment. `mono_ms` never jumps and is used for deadlines; `wall_ms` (Unix epoch, UTC) is
/// used for record timestamps and the age of segments.
struct Now {
  int64_t mono_ms = 0;
  int64_t wall_ms = 0;
};

inline constexpr int64_t kNoDeadline = INT64_MAX;

}  // namespace millrace
