// What the tasks of a worker share, and the context that one task gives to its plug-ins.
#pragma once

#include <condition_variable>

#include "platform/connect/config/connector_config.h"
#include "platform/connect/store/config_store.h"
#include "platform/connect/store/offset_store.h"
#include "platform/connect/store/status_store.h"
#include "platform/connect/task/log_levels.h"

namespace millrace::connect {

/// Owned by the worker. All of it is thread-safe.
struct WorkerParts {
  const WorkerConfig& config;
  blocking::Session& session;
  const Trace trace;
  ConfigStore& configs;
  OffsetStore& offsets;
  LogLevels& log_levels;
  service::Budget& memory;

  /// `client` must outlive the result.
  ConnectorOffsets offsets_of(const ConnectorConfig& connector, blocking::Session& client) const;
  /// A session with the connector's login, on a thread of its own. Error: invalid_config.
  static Result<std::unique_ptr<blocking::Session>> connect_as(const ConnectorConfig& connector,
                                                               const std::string& client_id);
};

/// Shortens `text` and makes it UTF-8, so that it comes back from the status topic unchanged.
std::string status_text(std::string_view text);

/// Between a task's thread and the worker. Thread-safe.
class TaskSignals {
 public:
  const std::atomic<bool>& stopping() const { return stopping_; }
  void set_stopping();
  /// Returns early when the task must stop.
  void sleep(int64_t ms);

  TaskStatus status() const;
  void set_state(State state, std::string activity, std::string trace = "");
  void set_activity(std::string_view words);
  void set_lag(std::optional<int64_t> records);
  /// A task whose step lasts too long counts as waiting, because it is usually blocked, as by a lock in a database.
  void begin_step();
  void end_step();
  void use_topic(std::string_view topic);
  /// Those that were used since the last call.
  std::set<std::string, std::less<>> take_topics();

  std::atomic<uint64_t> records{0};         ///< written to the log, or given to the sink
  std::atomic<uint64_t> skipped{0};         ///< sent to the dead letter topic
  std::atomic<uint64_t> skipped_before{0};  ///< by earlier tasks with this number; see SkipCounts
  std::atomic<uint64_t> missed{0};   ///< offsets that were deleted from a topic before the sink had read them
  std::atomic<bool> waiting{false};  ///< for a system that is unreachable
  std::atomic<bool> retrying{false};       ///< the same within one step; see Context::wait_to_retry()
  std::atomic<bool> lacks_brokers{false};  ///< a sink cannot reach the leader of one of its partitions
  std::atomic<bool> lacks_input{false};    ///< see Context::set_lacks_input()
  /// Those of SourceBatch; -1 if the task has none.
  std::atomic<int64_t> delay_ms{-1}, unread_bytes{-1}, retained_bytes{-1};

 private:
  std::atomic<bool> stopping_{false};
  mutable std::mutex mutex_;  // guards the members below
  std::condition_variable changed_;
  TaskStatus status_{.state = State::running, .activity = "starting"};
  std::set<std::string, std::less<>> topics_;
  std::optional<std::chrono::steady_clock::time_point> step_began_;
};

/// For the task's thread. Also serves to try a configuration without running it.
class TaskContext final : public SourceContext, public SinkContext, private TraceSink {
 public:
  /// `config` has no problems. All arguments must outlive the context.
  TaskContext(const WorkerParts& worker, const ConnectorConfig& config, int32_t task, TaskSignals& signals);

  const WorkerParts& worker() const { return worker_; }
  const ConnectorConfig& config() const { return config_; }
  TaskSignals& signals() const { return signals_; }

  const std::string& connector() const override { return config_.name; }
  int32_t task() const override { return task_; }
  int32_t task_count() const override { return task_count_; }
  Schemas& schemas() override { return schemas_; }
  const Trace& trace() const override { return trace_; }
  int64_t wall_ms() const override { return worker_.session.wall_ms(); }
  int64_t mono_ms() const { return worker_.session.mono_ms(); }
  void set_activity(std::string_view words) override;
  void set_lacks_input(bool lacks) override { signals_.lacks_input = lacks; }
  const std::atomic<bool>& stopping() const override { return signals_.stopping(); }
  void sleep(int64_t ms) override { signals_.sleep(ms); }
  void wait_to_retry(std::string_view words, int64_t ms) override;
  Result<std::string> allowed_path(std::string_view path) const override;
  const http::ClientConfig* registry_login(std::string_view urls) const override {
    return urls == worker_.config.registry_url ? &worker_.config.registry_login : nullptr;
  }
  service::Budget& memory() override { return worker_.memory; }
  std::optional<std::string> offset(std::string_view partition) const override;
  std::vector<SourceOffset> stored_offsets() const override;
  Status store(std::span<const SourceOffset> changes) override { return on_store(changes); }
  Result<std::vector<Message>> read_topic(const std::string& topic, int64_t offset) override {
    return on_read_topic(topic, offset);
  }
  TableTopics* table_topics() override { return tables; }
  void expect_topic(std::string_view topic) override {
    if (on_expect_topic) on_expect_topic(topic);
  }
  Result<size_t> partition_count(const std::string& topic) override;
  bool checks_target() const override {
    return config_.kind_options().text("behavior.on.target.loss") == "fail";
  }
  Status reject(const Record& record, Error why) override { return on_reject(record, std::move(why)); }
  Status skip(const Record& record, Error why) override {
    return (on_skip ? on_skip : on_reject)(record, std::move(why));
  }
  Status report(const Report& report) override { return on_report(report); }
  void request_commit() override { commit_requested = true; }
  Status commit_note(const client::TopicPartition& where, int64_t offset, std::string note) override {
    return on_commit_note(where, offset, std::move(note));
  }
  void set_note(const client::TopicPartition& where, std::string note) override {
    notes[where] = std::move(note);
  }
  std::string note(const client::TopicPartition& where) const override {
    return notes.contains(where) ? notes.at(where) : "";
  }
  Result<RecordMatch> match_record(const client::TopicPartition& where, int64_t offset,
                                   std::optional<Fingerprint> last) override {
    return on_match_record(where, offset, last);
  }
  Status await_dead_letters() override { return on_await_dead_letters(); }

  // For the run that owns the plug-ins.
  SourceOffsets offsets;
  TableTopics* tables = nullptr;
  std::map<client::TopicPartition, std::string> notes;
  std::function<Status(std::span<const SourceOffset>)> on_store;
  std::function<Result<std::vector<Message>>(const std::string&, int64_t)> on_read_topic;
  std::function<Status(const Report&)> on_report;
  std::function<Status(const Record&, Error)> on_reject, on_skip;
  std::function<Status(const client::TopicPartition&, int64_t, std::string)> on_commit_note;
  std::function<Result<RecordMatch>(const client::TopicPartition&, int64_t, std::optional<Fingerprint>)>
      on_match_record;
  std::function<Status()> on_await_dead_letters;
  std::function<void()> on_retry;  ///< may be empty, as may the next
  std::function<void(std::string_view)> on_expect_topic;
  bool commit_requested = false;
  /// Shows what the run does, unless the connector has its own words. `instead`: also then.
  void describe(std::string_view words, bool instead = false);
  const std::string& last_activity() const { return activity_; }

 private:
  void write(TraceLevel level, std::string_view component, std::string_view message) override;

  const WorkerParts& worker_;
  const ConnectorConfig& config_;
  const int32_t task_;
  const int32_t task_count_;
  TaskSignals& signals_;
  const Trace trace_;
  Schemas schemas_;
  std::string own_words_;  // the connector's
  std::string activity_;
};

}  // namespace millrace::connect
