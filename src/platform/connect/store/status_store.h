// What the workers report about their tasks, as Kafka's workers keep it in their topic for statuses:
//
//   status-connector-NAME               {"state", "trace", "worker_id", "generation", "version"}
//   status-task-NAME-N                  the same; we add "activity", "lag", "waiting" and "skipped"
//   status-topic-TOPIC:connector-NAME   {"topic": {"name", "connector", "task", "discoverTimestamp"}} (KIP-558)
#pragma once

#include <mutex>

#include "platform/connect/store/journal.h"

namespace millrace::connect {

struct TaskId {
  static constexpr int32_t kConnector = -1;  ///< for the status of the connector itself

  std::string connector;
  int32_t task = 0;
  auto operator<=>(const TaskId&) const = default;
};

enum class State : uint8_t { unassigned, running, paused, stopped, failed, restarting };
/// "RUNNING"
std::string_view state_name(State state);

struct TaskStatus {
  State state = State::unassigned;
  std::string worker{};
  std::string trace{};  ///< why it has failed
  std::string activity{};
  std::optional<int64_t> lag{};  ///< records
  bool waiting = false;          ///< for a system that is unreachable; `activity` says which
  int64_t skipped = 0;           ///< dead letters, since a user last restarted the task
  bool operator==(const TaskStatus&) const = default;
};

using Statuses = std::map<TaskId, TaskStatus>;

/// Thread-safe.
class StatusStore {
 public:
  explicit StatusStore(const OpenJournal& open);

  Journal& journal() const { return *journal_; }
  bool loaded() const { return loaded_; }
  Statuses all() const;
  Statuses of(const std::string& connector) const;
  /// By connector.
  std::map<std::string, std::set<std::string>> topics() const;

  /// No status deletes it.
  static Journal::Entry entry(const TaskId& id, const std::optional<TaskStatus>& status, int32_t generation);
  /// No time deletes it.
  static Journal::Entry topic_entry(const TaskId& id, const std::string& topic,
                                    std::optional<int64_t> wall_ms);

 private:
  bool apply(std::string_view key, std::optional<std::string_view> value);

  std::atomic<bool> loaded_{false};
  mutable std::mutex mutex_;  // guards the two maps
  Statuses statuses_;
  std::map<std::string, std::set<std::string>> topics_;
  std::unique_ptr<Journal> journal_;
};

}  // namespace millrace::connect
