// io::Loop with its own thread, on an asio io_context.
//
// The loop runs in ticks. One tick runs the posted functions, the timers that are due, the handlers of ready
// sockets (at most kHandlersPerTick) and the functions of at_end_of_tick(); then the loop sleeps unless there
// is more to do. Posts go into a mailbox; only the first post to a sleeping loop costs a wake-up. Timers need
// no system call: the nearest one limits the sleep.
#pragma once

#include <atomic>
#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <unordered_map>
#include <utility>
#include <vector>

#include "io/loop.h"
#include "net/buffer_pool.h"

namespace asio {
class io_context;
}

namespace millrace::net {

struct LoopOptions {
  std::string name = "loop";  // the thread's name; the kernel shows 15 characters of it
  int64_t spin_us = 0;        // how long the loop keeps polling after the last event before it sleeps
};

class LoopThread final : public io::Loop {
 public:
  explicit LoopThread(LoopOptions options);
  /// Calls stop(). The streams and listeners of this loop must be destroyed before.
  ~LoopThread() override;

  /// Starts the thread; call it once. The thread first runs any functions that were posted earlier.
  void start();
  /// Runs what was posted before this call, ends the tick and joins the thread. Nothing runs on the loop
  /// afterwards: later posts are dropped, streams make no more callbacks and may be destroyed on the calling
  /// thread. Not from the loop itself.
  void stop();

  void post(std::function<void()> f) override;
  io::TimerId call_after(int64_t delay_ms, std::function<void()> f) override;
  void cancel(io::TimerId timer) override;
  bool is_here() const override;
  void at_end_of_tick(std::function<void()> f) override;

  const std::string& name() const { return options_.name; }
  /// The duration of the longest tick ("turn") in the last one to two minutes, including the unfinished
  /// current one. New events may have had to wait that long. From any thread.
  int64_t longest_turn_ns() const;
  /// The sum of all finished ticks. From any thread.
  int64_t busy_ns() const { return busy_ns_.load(std::memory_order_relaxed); }

  // For use inside `net` only.
  asio::io_context& context() { return *context_; }
  BufferPool& buffers() { return buffers_; }
  /// Must be called first in every handler of a socket: it marks the end of the sleep.
  void woken() {
    if (turn_began_ns_.load(std::memory_order_relaxed) == kAsleep) begin_turn();
  }
  /// Whether the caller may use the loop's objects: true on the loop's thread, or if the loop is not running.
  bool may_touch() const { return is_here() || !running_.load(std::memory_order_acquire); }

 private:
  struct Work;
  struct Timer {
    int64_t at_ns = 0;
    io::TimerId id = 0;
    auto operator<=>(const Timer&) const = default;
  };

  static constexpr int64_t kAsleep = 0;

  void run();
  bool run_mailbox();
  void run_timers();
  void run_end_of_tick();
  void begin_turn();
  /// Records how long the turn took; the next one begins at `now_ns`.
  void end_turn(int64_t now_ns);

  const LoopOptions options_;
  BufferPool buffers_;
  std::unique_ptr<asio::io_context> context_;
  std::unique_ptr<Work> work_;  // keeps run_one() waiting when there are no handlers

  std::mutex mailbox_mutex_;
  std::vector<std::function<void()>> mailbox_;
  bool asleep_ = false;  // the next post must wake the loop
  bool closed_ = false;  // posts are dropped

  std::vector<std::function<void()>>
      running_posts_;  // of the mailbox or of end_of_tick_; kept for its memory
  std::vector<std::function<void()>> end_of_tick_;
  std::map<Timer, std::function<void()>> timers_;
  std::unordered_map<io::TimerId, int64_t> timer_times_;
  io::TimerId next_timer_ = 1;
  int64_t last_event_ns_ = 0;
  bool stopping_ = false;

  // Written only by the loop.
  std::atomic<int64_t> turn_began_ns_{kAsleep};
  std::atomic<int64_t> longest_ns_{0};         // since window_began_ns_
  std::atomic<int64_t> longest_before_ns_{0};  // in the previous window
  std::atomic<int64_t> window_began_ns_{0};
  std::atomic<int64_t> busy_ns_{0};

  std::atomic<bool> running_{false};
  std::atomic<std::thread::id> home_{};
  std::thread thread_;
};

/// The loops of a broker's data plane.
class LoopGroup {
 public:
  /// `count` loops named "<name>-0"...; at least one.
  LoopGroup(size_t count, const LoopOptions& options);

  void start();
  void stop();
  size_t size() const { return loops_.size(); }
  LoopThread& at(size_t i) { return *loops_[i]; }
  /// Returns the loops in turn. Thread-safe.
  LoopThread& next() { return at(next_.fetch_add(1, std::memory_order_relaxed) % size()); }

 private:
  std::vector<std::unique_ptr<LoopThread>> loops_;
  std::atomic<size_t> next_{0};
};

}  // namespace millrace::net
