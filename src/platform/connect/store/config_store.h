// The connectors of a group, as Kafka's workers keep them in their topic for configs. Values are JSON:
//
//   connector-NAME           {"properties": {...}}; null deletes the connector
//   target-state-NAME        {"state": "PAUSED", "state.v2": "STOPPED"}
//   tasks-fencing-NAME       {"task-count": 2} (KIP-618); we add "config-offset"
//   restart-connector-NAME   {"include-tasks": true, "only-failed": false} (KIP-745); we may add "task"
//   logger-cluster-NAME      {"level": "DEBUG"} (KIP-976)
//   commit-NAME              {"tasks": 0}
//
// Every task has the settings of its connector, so the records task-NAME-N are not needed. A commit of no tasks
// makes a Java worker that gets the topic back compute its own.
#pragma once

#include <mutex>

#include "platform/connect/store/journal.h"

namespace millrace::connect {

enum class TargetState : uint8_t { started, paused, stopped };

struct StoredConnector {
  std::shared_ptr<const Properties> properties;
  int64_t version = -1;  ///< the offset of the properties
  TargetState target = TargetState::started;
  int64_t fenced_version = -1;  ///< the version before whose tasks all earlier ones were fenced
  int32_t fenced_count = 0;     ///< the tasks that may have run since then
};

using Connectors = std::map<std::string, StoredConnector, std::less<>>;

struct RestartRequest {
  std::string connector;
  bool include_tasks = false;
  bool only_failed = false;
  std::optional<int64_t> task{};  ///< only this one
};

/// Thread-safe. The functions that write return the errors of Journal::append().
class ConfigStore {
 public:
  /// They run on any thread and must not block. Requests from before the start are not reported.
  struct Events {
    std::function<void()> changed;
    std::function<void(RestartRequest)> restart;
    std::function<void(const std::string& logger, const std::string& level)> log_level;
  };

  ConfigStore(const OpenJournal& open, Events events);

  Journal& journal() const { return *journal_; }
  /// Null until the journal has been read.
  std::shared_ptr<const Connectors> snapshot() const;
  /// With all changes that were acknowledged before the call. Errors: those of Journal::sync().
  Result<std::shared_ptr<const Connectors>> current();

  /// `target` is for a new connector.
  Status put(const std::string& name, const Properties& properties, std::optional<TargetState> target);
  Status remove(const std::string& name);
  Status put_target(const std::string& name, TargetState target);
  Status put_fencing(const std::string& name, int64_t version, int32_t task_count);
  Status put_restart(const RestartRequest& request);
  Status put_log_level(const std::string& logger, const std::string& level);

 private:
  bool apply(std::string_view key, std::optional<std::string_view> value, int64_t offset);
  void publish();

  const Events events_;
  // Used by the fold only. A target state may come before its connector, which then has no properties.
  Connectors folded_;
  bool loaded_ = false;
  mutable std::mutex mutex_;  // guards the snapshot
  std::shared_ptr<const Connectors> snapshot_;
  std::unique_ptr<Journal> journal_;
};

}  // namespace millrace::connect
