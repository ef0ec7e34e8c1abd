// Counts the bytes of clients' requests that a broker has in memory, over all connections of all loops,
// against the limit queued.max.request.bytes.
//
// Two things are counted: the full size of a request larger than one socket read, as soon as its first bytes
// arrive, and the part of any request that is kept until its response. Small requests of which nothing is
// kept, such as most Produce and Fetch requests, are not counted. They cost one relaxed atomic load.
//
// At the limit, a connection stops reading before its next request and continues when there is room. A
// request that has begun to arrive is always read to its end, because its bytes are already counted. A
// request larger than the whole limit is admitted like any other, so each loop can exceed the limit by one
// request at most. An eighth of the limit is reserved for small requests: heartbeats, commits and joins do
// not wait behind large uploads. Connections of other nodes in the cluster are never stopped.
//
// Unsent responses are counted apart, against a limit of the same size. At that limit, only connections that
// have more than kSmallMax unsent bytes themselves stop reading.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace millrace::link {

class RequestMemory {
  struct Part {
    explicit Part(size_t most) : bytes_max(std::max<size_t>(most, 1)) {}
    const size_t bytes_max;
    std::atomic<size_t> held{0};
  };

 public:
  /// The largest request that counts as small: it fits in one socket read.
  static constexpr size_t kSmallMax = size_t{64} << 10;
  /// A request up to this size is not counted while it waits for its response, because the broker's own
  /// bookkeeping for the request is larger.
  static constexpr size_t kIgnoredMax = 1024;

  explicit RequestMemory(size_t bytes_max)
      : small_(bytes_max / 8),
        large_(bytes_max - bytes_max / 8),
        responses_(bytes_max),
        bytes_max_(bytes_max) {}
  RequestMemory(const RequestMemory&) = delete;
  RequestMemory& operator=(const RequestMemory&) = delete;

  /// Counts a number of bytes until it is destroyed or resized. Without a RequestMemory it counts nothing.
  class Share {
   public:
    Share() = default;
    /// Counts `kept` bytes of a request whose size is `request_bytes`.
    Share(RequestMemory* memory, size_t request_bytes, size_t kept)
        : part_(memory == nullptr ? nullptr : &memory->part_of(request_bytes)) {
      resize(kept);
    }
    static Share of_responses(RequestMemory& memory) {
      Share share;
      share.part_ = &memory.responses_;
      return share;
    }
    Share(Share&& other) noexcept : part_(other.part_), bytes_(std::exchange(other.bytes_, 0)) {}
    Share& operator=(Share&& other) noexcept {
      if (this == &other) return *this;
      resize(0);
      part_ = other.part_;
      bytes_ = std::exchange(other.bytes_, 0);
      return *this;
    }
    ~Share() { resize(0); }

    size_t bytes() const { return bytes_; }
    void resize(size_t bytes) {
      if (part_ == nullptr || bytes == bytes_) return;
      // Unsigned arithmetic modulo 2^64: also correct when the share shrinks.
      part_->held.fetch_add(bytes - bytes_, std::memory_order_relaxed);
      bytes_ = bytes;
    }

   private:
    Part* part_ = nullptr;
    size_t bytes_ = 0;
  };

  /// Whether a request of that size may be read now.
  bool has_room(size_t request_bytes) const {
    const Part& part = request_bytes <= kSmallMax ? small_ : large_;
    return part.held.load(std::memory_order_relaxed) < part.bytes_max;
  }
  bool has_room_for_responses() const {
    return responses_.held.load(std::memory_order_relaxed) < responses_.bytes_max;
  }
  size_t held() const {
    return small_.held.load(std::memory_order_relaxed) + large_.held.load(std::memory_order_relaxed);
  }
  size_t bytes_max() const { return bytes_max_; }

  // Count the connections that have stopped reading. While there are any, large requests of other connections
  // wait behind them.
  void begin_wait() {
    waiting_.fetch_add(1, std::memory_order_relaxed);
    stops_.fetch_add(1, std::memory_order_relaxed);
  }
  void end_wait() { waiting_.fetch_sub(1, std::memory_order_relaxed); }
  size_t waiting() const { return waiting_.load(std::memory_order_relaxed); }
  /// How often a connection has stopped, since the start.
  uint64_t stops() const { return stops_.load(std::memory_order_relaxed); }

 private:
  Part& part_of(size_t request_bytes) { return request_bytes <= kSmallMax ? small_ : large_; }

  Part small_;
  Part large_;
  Part responses_;
  const size_t bytes_max_;
  std::atomic<size_t> waiting_{0};
  std::atomic<uint64_t> stops_{0};
};

}  // namespace millrace::link
