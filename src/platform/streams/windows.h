// Windows: how an aggregation divides time, and how a window is appended to a key in a topic.
//
//   tumbling, hopping, sliding   key | start i64
//   session                      key | end i64 | start i64
#pragma once

#include <cstddef>
#include <cstdint>

namespace millrace::streams {

/// Later timestamps (after 73 million years) and longer durations are refused, so that sums cannot overflow.
inline constexpr int64_t kTimeMsMax = INT64_MAX / 4;
inline constexpr int64_t kDurationMsMax = INT64_MAX / 32;
/// The most hopping windows that a record can be in.
inline constexpr int64_t kWindowsPerRecordMax = 100'000;

enum class WindowKind : uint8_t { none, tumbling, hopping, sliding, session };

/// The bytes that a window adds to a key.
constexpr size_t key_suffix_bytes(WindowKind kind) {
  return kind == WindowKind::none ? 0 : kind == WindowKind::session ? 16 : 8;
}

struct Windows {
  WindowKind kind = WindowKind::none;
  int64_t size_ms = 0;       ///< sliding: the greatest time difference (KIP-450); session: the inactivity gap
  int64_t advance_ms = 0;    ///< hopping only
  int64_t grace_ms = 0;      ///< how long after its end, in stream time, a window accepts records (KIP-633)
  int64_t retention_ms = 0;  ///< how long a window can be read; raised to what size and grace need
};

}  // namespace millrace::streams
