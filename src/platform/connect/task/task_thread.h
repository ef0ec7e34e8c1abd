// One task on its own thread, for one version of its connector's settings. It starts a run, waits and starts another
// after an error that may pass, and ends when it is stopped or fails.
#pragma once

#include <thread>

#include "platform/connect/task/task_context.h"

namespace millrace::connect {

/// Thread-safe.
class TaskThread {
 public:
  /// `changed` is called on the task's thread when its state changes, and must not block. If `admission` is an error,
  /// or the system has no thread, the task has failed from the start.
  TaskThread(const WorkerParts& worker, int32_t task, StoredConnector connector, bool trusted,
             std::function<void()> changed, const Status& admission);
  /// Stops the task and waits for its thread.
  ~TaskThread();

  TaskSignals& signals() { return signals_; }
  /// Lets the task store its offsets and end. Call it until ended(): when the task has taken longer than
  /// task.shutdown.graceful.timeout.ms, its calls to brokers are cancelled.
  void stop();
  bool ended() const { return ended_; }

 private:
  void run();
  Status work();
  /// Until the task must stop, an error does not pass in the same run, or its schemas are full.
  Status run_once(const ConnectorConfig& config, blocking::Session& session);
  /// Reads the count of earlier tasks until this one has added to it.
  void keep_skip_count(const std::string& connector);
  void wait_after(const ConnectorConfig& config, const Error& error);

  const WorkerParts& worker_;
  const int32_t task_;
  const StoredConnector connector_;
  const bool trusted_;
  const std::function<void()> changed_;
  TaskSignals signals_;
  uint64_t stored_skips_ = 0;  // of signals_.skipped
  int64_t pause_ms_ = 0;       // before the last attempt; on the task's thread
  std::atomic<bool> ended_{false};
  std::mutex mutex_;  // guards the next two
  std::unique_ptr<blocking::Session> session_;
  std::optional<int64_t> cancel_ms_;
  std::thread thread_;
};

}  // namespace millrace::connect
