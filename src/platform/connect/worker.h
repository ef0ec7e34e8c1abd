// A Connect worker without its REST interface. It has no commands: one thread compares, again and again, what the
// config store wants and the group assigns with the tasks that run, and what they report with the status store. So a
// change is one record, which any worker can write, and the leader of the group only divides the tasks.
#pragma once

#include <future>

#include "platform/connect/cluster/worker_group.h"
#include "platform/connect/task/task_thread.h"
#include "platform/connect/verify/verifications.h"
#include "platform/service/health.h"

namespace millrace::connect {

/// What a worker makes of one version of a connector's settings.
struct ConnectorPlan {
  int64_t version = -1;
  const ConnectorPlugin* plugin = nullptr;  ///< null if the class is unknown
  int32_t task_count = 0;                   ///< 0 if there is a failure
  std::string failure{};
  std::string dead_letter_topic{};
  std::set<std::string> secret_keys{};  ///< ConnectorConfig::secret_keys

  int32_t tasks_in(const StoredConnector& connector) const {
    return connector.target == TargetState::stopped ? 0 : task_count;
  }
};

/// Thread-safe.
class Worker {
 public:
  /// Reads the files of a standalone worker and checks its connectors. Errors: invalid_config, and those of
  /// file_journal().
  static Result<std::unique_ptr<Worker>> open(std::shared_ptr<const WorkerConfig> config, Trace trace);
  ~Worker() { stop(); }

  /// `id` is host:port. Beside a broker, tasks get a smaller share of the process's descriptors.
  void start(std::string id, bool is_beside_broker);
  /// Stops the tasks, which store their offsets, and leaves the group. Calls to brokers fail from then on.
  /// False if a task is stuck in a driver or a plug-in: the worker must then never be destroyed.
  bool stop();
  service::Health health() const;
  /// A sentence for each of the worker's topics that was deleted.
  std::vector<std::string> lost_topics() const;

  const WorkerParts& parts() const { return parts_; }
  StatusStore& statuses() { return statuses_; }
  Verifications& verifications() { return verifications_; }
  ConnectorPlan plan_of(const std::string& name, const StoredConnector& connector);
  std::map<std::string, ConnectorPlan> plans() const;
  /// Held from the check of a change until it is written.
  std::mutex& change_mutex() { return change_mutex_; }
  /// The settings as the tasks will get them.
  ConnectorConfig read_config(const std::string& name, const StoredConnector& connector) const;
  /// Of the connector (TaskId::kConnector) and of each task that it should have. Those of this worker are current.
  Statuses status_of(const std::string& name, const StoredConnector& connector);
  /// Calls `visit` for each task of this worker, under a lock.
  void for_each_task(
      const std::function<void(const TaskId&, const TaskStatus&, const TaskSignals&)>& visit) const;

 private:
  /// A task that is assigned, or has not ended yet.
  struct Slot {
    std::unique_ptr<TaskThread> thread;  ///< null while it is paused
    int64_t version = -1;
    bool restarts = false;
    int64_t reported_ms = 0;
    Status eviction{};  ///< why the task is being stopped, if it must fail afterwards
  };

  Worker(const WorkerConfig& config, Trace trace, std::unique_ptr<blocking::Session> session,
         const OpenJournal& offset_file);
  OpenJournal journal_of(const InternalTopic& topic, bool ordered, const Trace& trace) const;
  Status load_connector_file(const std::string& path);
  bool is_trusted(const std::string& name, const StoredConnector& connector) const;
  TaskStatus connector_status(const std::string& name, const StoredConnector& connector);
  TaskStatus slot_status(const Slot& slot) const;

  void run();
  void reconcile(const Connectors& connectors);
  void apply_restarts();
  /// True if a task has ended.
  bool adjust_tasks(const Connectors& connectors, const TaskSet& mine);
  // These three need `mutex_`.
  /// Those that the process cannot bear fail at once.
  void start_tasks(const Connectors& connectors, std::vector<TaskId> ids);
  std::unique_ptr<TaskThread> make_thread(const TaskId& id, const StoredConnector& connector,
                                          const Status& admission);
  void evict_if_memory_is_short();

  void report(const Connectors& connectors, const TaskSet& wanted, const WorkerGroup::View& view);
  void report_own_tasks(Statuses& stored, std::vector<Journal::Entry>& entries, int32_t generation);
  void write_statuses(const std::vector<Journal::Entry>& entries);
  void stop_tasks();

  std::shared_ptr<const WorkerConfig> config_owner_;
  const WorkerConfig& config_;
  const std::unique_ptr<blocking::Session> session_;
  const std::unique_ptr<blocking::Wakeup> wakeup_;
  std::string id_;                                    // set before the thread starts
  std::map<std::string, int64_t> versions_of_files_;  // of the connectors from connector.files; likewise
  bool is_beside_broker_ = false;                     // likewise
  std::atomic<bool> stopping_{false};
  std::atomic<bool> stopped_{false};
  std::mutex change_mutex_;
  LogLevels log_levels_;
  service::Budget memory_;

  mutable std::mutex mutex_;  // guards the next five; only the worker's thread changes the slots
  std::map<std::string, ConnectorPlan> plans_;
  std::vector<RestartRequest> restarts_;
  std::string trouble_;
  bool outside_group_ = true;
  std::map<TaskId, Slot> slots_;

  ConfigStore configs_;
  OffsetStore offsets_;
  StatusStore statuses_;
  const WorkerParts parts_;
  Verifications verifications_{parts_};
  std::unique_ptr<WorkerGroup> group_;  // from the first connector on; on the worker's thread
  TraceLimit report_failures_;
  // A status topic that is unreachable must not keep the worker from stopping a task that has moved. One write at a time.
  std::future<void> status_write_;
  std::thread thread_;
};

}  // namespace millrace::connect
