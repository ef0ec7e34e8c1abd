#include "sim/world/disk_jobs.h"

#include <utility>

namespace millrace::sim {

namespace {

constexpr uint32_t kWorkEvent = 3;
constexpr uint32_t kDoneEvent = 4;

}  // namespace

void DiskJobs::start(io::Loop& home, int64_t work_us, int64_t done_us, bool swapped,
                     std::function<void()> work, std::function<void()> done) {
  const uint64_t job = ++last_job_;
  if (swapped) std::swap(work, done);
  jobs_[job] = scheduler_.at(
      scheduler_.now_us() + work_us, kWorkEvent,
      [this, job, done_us, swapped, &home, work = std::move(work), done = std::move(done)]() mutable {
        jobs_.erase(job);
        run_job(
            [this, job, done_us, swapped, &home, work = std::move(work), done = std::move(done)]() mutable {
              if (swapped) {
                home.post(std::move(work));
              } else {
                work();
              }
              jobs_[job] = scheduler_.at(scheduler_.now_us() + done_us, kDoneEvent,
                                         [this, job, swapped, &home, done = std::move(done)]() mutable {
                                           jobs_.erase(job);
                                           if (swapped) {
                                             done();
                                           } else {
                                             home.post(std::move(done));
                                           }
                                         });
            });
      });
}

void DiskJobs::run_job(std::function<void()> job) {
  if (held_) {
    waiting_.push_back(std::move(job));
  } else {
    job();
  }
}

void DiskJobs::hold(bool held) {
  held_ = held;
  if (held) return;
  for (std::function<void()>& job : std::exchange(waiting_, {})) job();
}

void DiskJobs::cancel_all() {
  for (const auto& [job, event] : jobs_) scheduler_.cancel(event);
  jobs_.clear();
  waiting_.clear();
  held_ = false;
}

}  // namespace millrace::sim
