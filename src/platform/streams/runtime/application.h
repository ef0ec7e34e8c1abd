// Application: runs a topology on the log, on threads of its own. Instances with the same application id form a
// consumer group of that name and share the tasks. After an error an instance drops what it has not committed,
// waits, and starts again. All functions are thread-safe.
#pragma once

#include "base/monitoring/trace.h"
#include "platform/streams/runtime/application_options.h"
#include "platform/streams/runtime/task_id.h"
#include "platform/streams/task.h"

namespace millrace::blocking {
class Session;
}

namespace millrace::streams {

class StateDirectory;

/// The functions are optional. They run on the application's threads, and must not destroy it.
struct ApplicationEvents {
  /// Once: the start offsets are fixed, so this instance skips no record that is written from now on.
  std::function<void()> on_started{};
  /// A record was skipped. An error fails the task instead.
  std::function<Status(const Problem&)> on_problem{};
  /// Some records have been processed. It may block, like the topology's functions; fetching then stops.
  std::function<void()> on_progress{};
  /// A transient application has failed, has reached its end, or was stopped.
  std::function<void(const Status&)> on_ended{};
};

/// `rebalancing` includes the start and the restoration of active tasks. `error` lasts until a retry works.
enum class ApplicationState : uint8_t { running, rebalancing, paused, error, stopped };
enum class TaskRole : uint8_t { active, restoring, standby };

struct TaskStatus {
  TaskId id{};
  TaskRole role = TaskRole::restoring;
  /// Offsets still to read: of the inputs if the task is active, else of the changelogs. -1: not known yet.
  int64_t lag = -1;
};

struct TopicStatus {
  TopicCounters records{};
  int64_t last_record_wall_ms = 0;  ///< when a record was last read or written
};

/// Of this instance. The counters start with the Application, and include work that was repeated.
struct ApplicationStatus {
  struct Failure {
    int64_t wall_ms = 0;
    Error error;
  };
  ApplicationState state = ApplicationState::rebalancing;
  std::vector<Failure> failures{};  ///< the last ten, oldest first
  std::vector<TaskStatus> tasks{};
  TaskCounters records{};                       ///< of all topics, also the repartition topics
  std::map<std::string, TopicStatus> topics{};  ///< by name; only those with counted records
  int64_t restored = 0;                         ///< changelog records
  int64_t commits = 0;
  int64_t rebalances = 0;
  int64_t restarts = 0;
};

/// The ApplicationOptions::endpoint of the instances that have a task.
struct TaskHosts {
  std::string active{};
  std::vector<std::string> standbys{};
};

class Application {
 public:
  /// Does not wait for brokers. Opens its own connections with the thread and login of `session`. `session` and
  /// `directory` must outlive the application. Error: io_error (the system has too few threads left).
  static Result<std::unique_ptr<Application>> start(const blocking::Session& session,
                                                    StateDirectory& directory, TopologyPtr topology,
                                                    ApplicationOptions options, ApplicationEvents events = {},
                                                    Trace trace = {});
  /// Commits, saves the state and leaves the group. Waits for brokers until 10 s after request_stop() at most.
  virtual ~Application() = default;
  /// Begins to stop, without waiting.
  virtual void request_stop() = 0;
  /// A paused application commits and processes nothing more. It keeps its tasks, and its stores can be read.
  virtual void set_paused(bool paused) = 0;
  virtual ApplicationStatus status() const = 0;

  /// By partition; empty before the first assignment. A key is in client::partition_of_key(key, size()).
  virtual std::vector<TaskHosts> hosts(size_t sub_topology) const = 0;
  /// Calls `reader` while the task stands still, so it must be short and must not block. The state of an active
  /// task includes uncommitted updates. With `lag_max` >= 0, a standby or restoring task with at most that lag is
  /// read, too. Errors: not_leader_or_follower (the task is not here), replica_not_available (it is behind), and
  /// those of TaskState::status().
  virtual Status read(TaskId task, int64_t lag_max, const std::function<void(TaskState&)>& reader) = 0;
};

/// Deletes the internal topics and the group of an application that has ended for good. Every instance should
/// call it after it has destroyed its Application. Can be repeated. Errors: non_empty_group (another instance
/// still runs; nothing was deleted), and those of the requests.
Status delete_from_cluster(blocking::Session& session, const Topology& topology);

}  // namespace millrace::streams
