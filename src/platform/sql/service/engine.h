// The parts of a running SQL server. Thread-safe.
#pragma once

#include "platform/service/health.h"
#include "platform/sql/service/command_topic.h"
#include "platform/sql/service/errors.h"
#include "platform/sql/service/jobs.h"
#include "platform/sql/service/queries/query_runner.h"

namespace millrace::sql {

class Engine {
 public:
  /// Does not wait for brokers. `own_url` is where other servers reach this one.
  Engine(const ServiceConfig& settings, const FunctionRegistry& known_functions,
         blocking::SessionSetup connection, streams::StateDirectory& state_directory, std::string own_url,
         const Trace& parent_trace);
  /// Ends all requests, then the queries.
  ~Engine();

  /// The latest state that this server knows. Errors: not ready, degraded.
  Result<StatePtr> state() const;
  service::Health health() const;
  /// As state(), with every command that has been acknowledged anywhere.
  Result<StatePtr> current_state();
  /// Stores a command that was prepared for `base`. Nothing if another command came first.
  Result<std::optional<CommandOutcome>> submit(const ServiceState& base, StoredCommand command);
  /// See StoredCommand::keeps. Errors: as submit().
  Status keep_topics(std::vector<Uuid> topics);
  /// Refers to `catalog` and `caller`.
  Environment environment(const Catalog& catalog, Caller& caller, const SqlSettings& overrides) const;

  const ServiceConfig& config;
  const FunctionRegistry& functions;
  streams::StateDirectory& directory;
  const std::string url;
  const Trace trace;
  blocking::Session session;
  Callers callers;
  ProcessingLog log;
  QueryRunner runner;
  // For other servers of the service. A scan lasts as long as its client reads.
  const http::Client peers;
  const http::Client scanning_peers;
  std::mutex migration;  ///< held by the one that runs
  Jobs jobs;

 private:
  void publish(StatePtr next);
  Status create_processing_log(const ServiceState& base);
  void run_headless();
  Status load_queries_file();
  Result<Change> load_statement(const ast::Statement& statement, const Catalog& catalog,
                                const SqlSettings& overrides);

  mutable std::mutex mutex_;  // guards state_
  mutable std::condition_variable published_;
  StatePtr state_;
  std::atomic<bool> has_log_{false};
  std::optional<CommandTopic> commands_;  // unless headless
  std::thread headless_;
};

/// Creates the topic and registers the schemas that a command needs.
Status create_resources(const Prepared& prepared, Caller& caller);

}  // namespace millrace::sql
