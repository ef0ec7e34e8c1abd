// One thread of an Application. It works in attempts: each has its own connections, membership and open tasks,
// and ends at the first error. So there is one way to recover, which is also that of a restart after a crash.
#pragma once

#include "platform/streams/runtime/instance.h"

namespace millrace::streams {

class TaskGroup;
class TaskSet;
struct GroupAssignment;

class StreamThread {
 public:
  StreamThread(const blocking::Session& parent, Instance& instance, int64_t number);
  /// Calls cancel().
  ~StreamThread();

  /// Requires Instance::stopping. Cancels requests that are still waiting.
  void cancel();
  /// Call it after a change of Instance::paused or Instance::stopping.
  void wake() { wakeup_->notify(); }
  void await_end(int64_t timeout_ms) { ended_->wait(timeout_ms); }
  /// Never `paused`.
  ApplicationState state() const { return state_; }

 private:
  void run();
  /// Returns no error if the application stops or its topics have changed.
  Status attempt();
  Status fix_start_offsets(const TopicLayout& layout);
  Status run_alone(TaskSet& tasks, const TopicLayout& layout);
  Status run_in_group(TaskSet& tasks, TaskGroup& group, const TopicLayout& layout);
  /// False if the assignment is outdated: a static member gets the one from before its restart.
  bool publish(GroupAssignment assignment, const TopicLayout& layout);
  void allow_for_long_transaction(int64_t age_ms);
  void remove_unused_state(const TopicLayout& layout);
  void set_state(ApplicationState next);
  void record_failure(const Error& why);
  void back_off(ErrorCode why);

  const blocking::Session& parent_;
  Instance& instance_;
  const std::string name_;
  const std::unique_ptr<Wakeup> wakeup_;
  const std::unique_ptr<Wakeup> ended_;
  std::atomic<ApplicationState> state_{ApplicationState::rebalancing};
  int failures_ = 0;                  // in a row
  bool transaction_expired_ = false;  // in the last attempt
  std::map<TaskId, int64_t> unused_since_ms_;
  std::mutex session_mutex_;  // to replace session_, or to use it from another thread
  std::unique_ptr<blocking::Session> session_;
  std::unique_ptr<blocking::Thread> thread_;  // last, so that it ends first
};

}  // namespace millrace::streams
