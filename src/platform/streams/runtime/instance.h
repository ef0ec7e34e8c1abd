// What the threads of one Application share with each other and with its callers.
#pragma once

#include <atomic>
#include <chrono>
#include <mutex>

#include "platform/blocking/environment.h"
#include "platform/streams/runtime/application.h"
#include "platform/streams/runtime/topic_layout.h"

namespace millrace::streams {

using blocking::Wakeup;

/// The part of an open task that other threads see. Lock it to use `state`.
class SharedTask {
 public:
  /// The turnstile lets a waiting reader in, although the task's thread locks again at once.
  void lock() {
    const std::lock_guard turn(turnstile_);
    mutex_.lock();
  }
  /// The task's thread keeps the lock while it waits for room in the producer.
  bool try_lock_until(std::chrono::system_clock::time_point deadline) {
    const std::unique_lock turn(turnstile_, deadline);
    return turn && mutex_.try_lock_until(deadline);
  }
  void unlock() { mutex_.unlock(); }

  TaskState* state = nullptr;
  std::function<bool()> has_lease;  ///< call it only while there is a `state`
  std::atomic<TaskRole> role{TaskRole::restoring};
  std::atomic<int64_t> lag{-1};

 private:
  std::timed_mutex turnstile_;
  std::timed_mutex mutex_;
};

struct Instance {
  const TopologyPtr topology;
  const ApplicationOptions options;
  const ApplicationEvents events;
  const Trace trace;
  StateDirectory& directory;
  const std::string id;  ///< group.instance.id, or a random one
  std::atomic<bool> paused{false};
  std::atomic<bool> stopping{false};
  /// Starts at that of the options; see StreamThread::allow_for_long_transaction().
  std::atomic<int64_t> transaction_timeout_ms{options.transaction_timeout_ms};

  mutable std::mutex mutex{};  ///< for the rest
  ApplicationStatus status{};  ///< without `state` and `tasks`
  std::map<TaskId, std::shared_ptr<SharedTask>> tasks{};
  std::map<TaskId, TaskHosts> hosts{};
  std::map<TaskId, Task::InputRecord> failed_records{};  ///< until the task has passed them
  /// The positions at which a flush has met a problem. Up to there the task flushes after each record.
  std::map<TaskId, Offsets> failed_flushes{};
  std::map<size_t, unsigned> excluded_hashes{};  ///< by sub-topology; see KeyPlacement
  std::optional<Offsets> first_ends{};  ///< of the external inputs when the application started; set once
  std::vector<Uuid> first_topic_ids{};  ///< set together with them

  void count(int64_t ApplicationStatus::* counter, int64_t n = 1) {
    const std::lock_guard lock(mutex);
    status.*counter += n;
  }
};

}  // namespace millrace::streams
