#include "platform/streams/runtime/application.h"

#include <deque>

#include "platform/blocking/headroom.h"
#include "platform/blocking/session.h"
#include "platform/streams/runtime/stream_thread.h"
#include "platform/streams/state/task_state.h"

namespace millrace::streams {
namespace {

constexpr int64_t kLastCommitWaitMs = 5'000;
constexpr std::chrono::seconds kReadWait{5};
/// Left for RocksDB and for the requests with which a user can end an application.
constexpr int64_t kSpareThreads = 8;

class ThreadedApplication final : public Application {
 public:
  ThreadedApplication(const blocking::Session& session, StateDirectory& directory, TopologyPtr topology,
                      const ApplicationOptions& options, ApplicationEvents events, Trace trace)
      : session_(session),
        instance_{
            std::move(topology),
            options,
            std::move(events),
            std::move(trace),
            directory,
            options.instance_id.empty() ? session.environment().new_uuid().to_string() : options.instance_id,
            options.paused} {}

  bool start_threads() {
    const int64_t needed = instance_.options.threads + kSpareThreads;
    if (blocking::startable_threads(needed) < needed) return false;
    try {
      for (int64_t number = 1; number <= instance_.options.threads; ++number)
        threads_.emplace_back(session_, instance_, number);
    } catch (const std::system_error&) {
      return false;
    }
    return true;
  }

  ~ThreadedApplication() override {
    request_stop();
    if (instance_.options.transient) return;
    for (StreamThread& thread : threads_) thread.await_end(stop_ms_ + kLastCommitWaitMs - session_.mono_ms());
    // All at once, because each thread can need seconds to leave the group.
    for (StreamThread& thread : threads_) thread.cancel();
  }

  void request_stop() override {
    if (!instance_.stopping.exchange(true)) stop_ms_ = session_.mono_ms();
    for (StreamThread& thread : threads_) thread.wake();
  }

  void set_paused(bool paused) override {
    instance_.paused = paused;
    for (StreamThread& thread : threads_) thread.wake();
  }

  ApplicationStatus status() const override {
    const std::lock_guard lock(instance_.mutex);
    ApplicationStatus out = instance_.status;
    out.state = instance_.paused ? ApplicationState::paused : ApplicationState::running;
    for (const StreamThread& thread : threads_) out.state = std::max(out.state, thread.state());
    for (const auto& [id, task] : instance_.tasks) out.tasks.push_back({id, task->role, task->lag});
    return out;
  }

  std::vector<TaskHosts> hosts(size_t sub_topology) const override {
    const std::lock_guard lock(instance_.mutex);
    std::vector<TaskHosts> out;
    for (const auto& [id, of_task] : instance_.hosts) {
      if (id.sub_topology == sub_topology) out.push_back(of_task);
    }
    return out;
  }

  Status read(TaskId id, int64_t lag_max, const std::function<void(TaskState&)>& reader) override {
    std::shared_ptr<SharedTask> task;
    if (const std::lock_guard lock(instance_.mutex); instance_.tasks.contains(id)) task = instance_.tasks[id];
    if (!task)
      return Error(ErrorCode::not_leader_or_follower,
                   fmt::format("task {} is not on this server", id.name()));
    // The system clock, because ThreadSanitizer does not see a lock that waits by the steady one.
    const std::unique_lock lock(*task, std::chrono::system_clock::now() + kReadWait);
    if (!lock)
      return Error(ErrorCode::replica_not_available,
                   fmt::format("task {} is busy, or cannot write its results", id.name()));
    const int64_t lag = task->lag;
    if (task->state == nullptr || (task->role != TaskRole::active && (lag < 0 || lag > lag_max)))
      return Error(ErrorCode::replica_not_available,
                   fmt::format("the state of task {} is not up to date", id.name()));
    if (!task->has_lease())
      return Error(ErrorCode::not_leader_or_follower,
                   fmt::format("task {} may have moved to another server", id.name()));
    reader(*task->state);
    if (task->state->full()) {  // reads fill the cache, too
      for (StreamThread& thread : threads_) thread.wake();
    }
    return task->state->status();
  }

 private:
  const blocking::Session& session_;
  Instance instance_;
  std::atomic<int64_t> stop_ms_{0};
  std::deque<StreamThread> threads_;
};

}  // namespace

Result<std::unique_ptr<Application>> Application::start(const blocking::Session& session,
                                                        StateDirectory& directory, TopologyPtr topology,
                                                        ApplicationOptions options, ApplicationEvents events,
                                                        Trace trace) {
  if (options.transient) {
    options.threads = 1;
    options.instance_id.clear();
  }
  auto application = std::make_unique<ThreadedApplication>(session, directory, std::move(topology), options,
                                                           std::move(events), std::move(trace));
  if (application->start_threads()) return std::unique_ptr<Application>(std::move(application));
  return Error(ErrorCode::io_error,
               "cannot start more threads: raise the limits of this process, or terminate queries");
}

}  // namespace millrace::streams
