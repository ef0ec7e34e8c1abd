// Chooses between the journal and the segment when a disk's bytes per second limit the broker, as those of a cloud
// disk often do. The journal costs each byte twice, and a sync of the segment costs an operation. Such disks allow one
// operation for 30 to 50 KB, so both limits are used up if the syncs of segments have about that size on average.
//
// One thread at a time calls note_write(); any thread may call the rest.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace millrace::partition {

class DiskPace {
 public:
  /// A write of `bytes` to the journal has ended at `now_ns`, on the monotonic clock.
  void note_write(uint64_t bytes, int64_t took_ns, int64_t now_ns) {
    ++sample_.writes;
    sample_.bytes += bytes;
    sample_.took_ns += took_ns;
    if (sample_.took_ns < kSampleNs) return;
    slow_samples_ = sample_.is_slow() ? std::min(slow_samples_ + 1, kSlowSamples) : 0;
    if (slow_samples_ == kSlowSamples) slow_until_ns_.store(now_ns + kVerdictNs, std::memory_order_relaxed);
    sample_ = {};
  }
  bool is_slow(int64_t now_ns) const { return now_ns < slow_until_ns_.load(std::memory_order_relaxed); }

  /// Whether a sync of `bytes` should go to its segment. Larger syncs earn the credit that smaller ones use.
  bool admit_to_segment(uint64_t bytes) {
    const int64_t surplus = static_cast<int64_t>(bytes) - kMeanSyncBytes;
    if (bytes < kSyncBytesMin || credit_.load(std::memory_order_relaxed) + surplus < 0) return false;
    add_credit(surplus);
    return true;
  }
  /// A sync of a segment has grown by `bytes` while it waited.
  void note_growth(uint64_t bytes) { add_credit(static_cast<int64_t>(bytes)); }

 private:
  static constexpr int64_t kSampleNs = 200'000'000;
  // So many in a row. A fast disk can stall for the length of one.
  static constexpr int kSlowSamples = 3;
  // A slow disk gets few large writes to the journal, so the verdict ends by itself, and is then made again.
  static constexpr int64_t kVerdictNs = 60'000'000'000;
  static constexpr int64_t kMeanSyncBytes = 30 << 10;
  // A sync of a segment also writes a block of metadata and a block that it has written before.
  static constexpr uint64_t kSyncBytesMin = 12u << 10;
  static constexpr int64_t kCreditMax = 4 << 20;

  struct Sample {
    // Small or short writes only show the disk's latency.
    static constexpr uint64_t kLargeWriteBytes = 64u << 10;
    static constexpr int64_t kLongWriteNs = 4'000'000;
    static constexpr int64_t kSlowNsPerByte = 5;  // 200 MB/s

    int64_t writes = 0;
    uint64_t bytes = 0;
    int64_t took_ns = 0;

    bool is_slow() const {
      return bytes / static_cast<uint64_t>(writes) >= kLargeWriteBytes && took_ns / writes >= kLongWriteNs &&
             took_ns >= static_cast<int64_t>(bytes) * kSlowNsPerByte;
    }
  };

  // An update that is lost in a race only shifts the average a little.
  void add_credit(int64_t bytes) {
    credit_.store(std::clamp<int64_t>(credit_.load(std::memory_order_relaxed) + bytes, 0, kCreditMax),
                  std::memory_order_relaxed);
  }

  Sample sample_;
  int slow_samples_ = 0;
  std::atomic<int64_t> slow_until_ns_{INT64_MIN};
  std::atomic<int64_t> credit_{0};
};

}  // namespace millrace::partition
