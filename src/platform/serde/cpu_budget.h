// CpuBudget: limits the work of one request. Parsing, comparing and validating are each bounded, but a request
// can repeat them for thousands of versions or records. Time in which the thread does not run is free.
#pragma once

#include <chrono>
#include <ctime>

namespace millrace::serde {

/// Only for the thread that has created it.
class CpuBudget {
 public:
  explicit CpuBudget(std::chrono::milliseconds limit)
      : earliest_end_(std::chrono::steady_clock::now() + limit), end_(thread_time() + limit) {}

  bool exhausted() const {
    return std::chrono::steady_clock::now() >= earliest_end_ && thread_time() >= end_;
  }

 private:
  static std::chrono::nanoseconds thread_time() {
    timespec used{};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    return std::chrono::seconds(used.tv_sec) + std::chrono::nanoseconds(used.tv_nsec);
  }

  std::chrono::steady_clock::time_point earliest_end_;  // saves the system call of thread_time()
  std::chrono::nanoseconds end_;
};

}  // namespace millrace::serde
