// The processing log: a JSON record in ksqlDB's layout for each input record that a query could not process.
#pragma once

#include <mutex>
#include "base/monitoring/trace.h"
#include "platform/blocking/producer.h"
#include "platform/sql/service/service_config.h"
#include "platform/streams/task.h"

namespace millrace::sql {

/// Thread-safe.
class ProcessingLog {
 public:
  ProcessingLog(const ProcessingLogConfig& config, blocking::Session& session, Trace trace);
  /// Waits a moment for entries in flight.
  ~ProcessingLog();

  Status create_topic(client::Session& session) const;
  std::string create_stream_statement() const;
  /// For ApplicationEvents::on_problem. It stops the query unless `properties` or `skipped` allow the problem.
  /// `skipped` is absent if no statement can resume the query. It never waits: entries are dropped while 8 MiB are unsent.
  std::function<Status(const streams::Problem&)> reporter(
      const std::string& query_id, const SqlSettings& properties,
      std::optional<std::vector<ast::RecordAddress>> skipped = std::nullopt);
  /// An error after which the query restarts.
  void report_failure(const std::string& query_id, const Error& error);
  int64_t dropped() const { return dropped_; }

 private:
  void report(const std::string& query_id, const streams::Problem& problem);
  void write(const std::string& logger, size_t type, const serde::Json& details);

  const ProcessingLogConfig& config_;
  blocking::Session& session_;
  const Trace trace_;
  std::atomic<int64_t> dropped_{0};
  std::atomic<int64_t> in_flight_{0};
  std::mutex mutex_;  // guards the limits
  TraceLimit warnings_{5, 60'000};
  blocking::Producer producer_;
};

}  // namespace millrace::sql
