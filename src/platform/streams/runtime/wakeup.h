// Lets a thread sleep until another one has work for it. A notification before the wait is not lost.
#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>

namespace millrace::streams {

class Wakeup {
 public:
  void notify() {
    const std::lock_guard lock(mutex_);
    notified_ = true;
    changed_.notify_one();
  }

  void wait(int64_t timeout_ms) {
    std::unique_lock lock(mutex_);
    if (timeout_ms > 0)
      changed_.wait_for(lock, std::chrono::milliseconds(timeout_ms), [this] { return notified_; });
    notified_ = false;
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  bool notified_ = false;
};

}  // namespace millrace::streams
