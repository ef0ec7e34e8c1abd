// The thread pool of a simulated disk. A job's work and its completion are two events at different times, so
// a power cut may fall between them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "io/loop.h"
#include "sim/world/scheduler.h"

namespace millrace::sim {

class DiskJobs {
 public:
  explicit DiskJobs(Scheduler& scheduler) : scheduler_(scheduler) {}

  /// Runs `work` after `work_us`, and posts `done` to `home` another `done_us` later. `swapped` turns on a
  /// deliberate bug: `done` runs before `work`.
  void start(io::Loop& home, int64_t work_us, int64_t done_us, bool swapped, std::function<void()> work,
             std::function<void()> done);
  /// While `held`, work that is due waits.
  void hold(bool held);
  /// Drops all jobs and ends a hold.
  void cancel_all();

 private:
  void run_job(std::function<void()> job);

  Scheduler& scheduler_;
  std::map<uint64_t, Scheduler::EventId> jobs_;  // not yet completed
  uint64_t last_job_ = 0;
  bool held_ = false;
  std::vector<std::function<void()>> waiting_;  // jobs that run when held_ ends
};

}  // namespace millrace::sim
