// Keeps the persistent queries of this server equal to those of the catalog. A thread starts, replaces and stops
// them, and deletes what terminated queries leave behind. Thread-safe.
#pragma once

#include <condition_variable>
#include <shared_mutex>
#include <thread>
#include "platform/sql/service/callers.h"
#include "platform/sql/service/processing_log.h"
#include "platform/sql/service/service_state.h"
#include "platform/streams/runtime/application.h"

namespace millrace::sql {

/// One plan of a persistent query on this server. It can be used after the query has stopped.
class RunningQuery {
 public:
  const streams::TopologyPtr& topology() const { return topology_; }  ///< null if the query could not start
  // See streams::Application.
  /// Its numbers of consumed and produced records leave out the internal topics.
  streams::ApplicationStatus status() const;
  std::vector<streams::TaskHosts> hosts(size_t sub_topology) const;
  Status read(streams::TaskId task, int64_t lag_max,
              const std::function<void(streams::TaskState&)>& reader) const;
  /// Records per second that were written to the topic of the sink, over a few recent seconds.
  double output_rate() const { return output_rate_; }

 private:
  friend class QueryRunner;

  void sample_output(int64_t mono_ms);

  std::shared_ptr<const QueryPlan> plan_;
  std::vector<ast::RecordAddress> skipped_;
  streams::TopologyPtr topology_;
  std::string sink_topic_;
  streams::ApplicationStatus without_application_{.state = streams::ApplicationState::stopped};
  std::atomic<bool> started_{false};
  std::atomic<double> output_rate_{0};
  int64_t sampled_mono_ms_ = 0;
  int64_t sampled_output_ = 0;
  int64_t reported_wall_ms_ = 0;     // of the last failure in the processing log
  mutable std::shared_mutex mutex_;  // guards the pointer
  std::unique_ptr<streams::Application> application_;
};

class QueryRunner {
 public:
  using Queries = std::map<std::string, std::shared_ptr<RunningQuery>>;

  /// `url` is that of this server.
  QueryRunner(const ServiceConfig& config, Caller& server, streams::StateDirectory& directory,
              ProcessingLog& log, std::string url, Trace trace);
  /// Stops the queries and keeps their state.
  ~QueryRunner();

  /// Without a state, or with a damaged one, no query runs here.
  void follow(StatePtr state);
  /// Waits until the command has had its effect on this server, and its query, if any, has started.
  /// False if that takes too long or the query fails.
  bool await(const CommandOutcome& command);
  Queries all() const;
  /// Null if this plan of the query does not run here.
  std::shared_ptr<const RunningQuery> find(const PersistentQuery& query) const;

 private:
  void run();
  void reconcile(const ServiceState& state);
  Status start(const PersistentQuery& query, const ServiceState& state, RunningQuery& running);
  void clean_up(const ServiceState& state);
  void finish_deletions(const ServiceState& state);
  void report_failures();

  const ServiceConfig& config_;
  Caller& server_;
  streams::StateDirectory& directory_;
  ProcessingLog& log_;
  const std::string url_;
  const Trace trace_;
  std::set<PersistentQueryPtr> cleaned_;  // of ServiceState::ended
  std::set<Uuid> deleted_;                // of ServiceState::deleted_topics

  mutable std::mutex mutex_;  // guards the members below
  std::condition_variable changed_;
  StatePtr wanted_;
  int64_t reached_sequence_ = 0;
  Queries running_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace millrace::sql
