// The rate limit of throttled replication (KIP-73): a broker has one limit as leader and one as follower,
// each shared by all its loops. A transfer may exceed the rate; the next one then waits until the average is
// back at the rate, so a large batch causes a long pause.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>

namespace millrace::partition {

class ReplicationThrottle {
 public:
  static constexpr int64_t kNoLimit = INT64_MAX;

  /// In bytes per second; kNoLimit: no limit; 0: nothing may be transferred. From any loop.
  void set_rate(int64_t bytes_per_second) { rate_.store(bytes_per_second, std::memory_order_relaxed); }

  bool is_limited() const { return rate_.load(std::memory_order_relaxed) != kNoLimit; }
  /// The most bytes to request at a time: what the rate allows in a second.
  int64_t bytes_at_once() const { return std::max<int64_t>(rate_.load(std::memory_order_relaxed), 1); }
  /// The time from which throttled bytes may be transferred. A result <= `now_ms` means at once. From any
  /// loop.
  int64_t open_at_mono_ms(int64_t now_ms) const {
    const int64_t rate = rate_.load(std::memory_order_relaxed);
    if (rate == kNoLimit) return now_ms;
    if (rate == 0) return now_ms + kClosedMs;  // closed until the rate changes: check again later
    return std::min(free_at_ms_.load(std::memory_order_relaxed), now_ms + kDebtMaxMs);
  }
  bool is_open(int64_t now_ms) const { return open_at_mono_ms(now_ms) <= now_ms; }

  /// Records a transfer of `bytes`. From any loop.
  void take(size_t bytes, int64_t now_ms) {
    const int64_t rate = rate_.load(std::memory_order_relaxed);
    if (rate == kNoLimit || rate == 0 || bytes == 0) return;
    const auto cost_ms =
        static_cast<int64_t>(static_cast<double>(bytes) * 1000.0 / static_cast<double>(rate));
    int64_t free_at = free_at_ms_.load(std::memory_order_relaxed);
    int64_t then = 0;
    do {
      then = std::min(std::max(free_at, now_ms) + cost_ms, now_ms + kDebtMaxMs);
    } while (!free_at_ms_.compare_exchange_weak(free_at, then, std::memory_order_relaxed));
  }

 private:
  static constexpr int64_t kClosedMs = 1'000;
  // The longest pause after a transfer of any size. So a raised rate limit takes effect within this time.
  static constexpr int64_t kDebtMaxMs = 10'000;

  std::atomic<int64_t> rate_{kNoLimit};
  std::atomic<int64_t> free_at_ms_{0};
};

}  // namespace millrace::partition
