// A task from the moment it has its plug-ins until it stops or fails. All calls are on the task's thread.
#pragma once

#include "platform/connect/task/pipeline.h"

namespace millrace::connect {

class Run {
 public:
  virtual ~Run() = default;
  /// Moves one batch of records, or waits up to about a second for one.
  virtual Status step() = 0;
  /// Whether step() may be called again after an error that may pass. Otherwise a new run takes over.
  virtual bool can_continue() const = 0;
  /// Stores the offsets of what is done. Once, at the end, also after an error.
  virtual void finish() = 0;
};

/// The arguments must outlive the run. `version` is that of the connector's settings.
std::unique_ptr<Run> make_source_run(TaskContext& context, Pipeline& pipeline, blocking::Session& session,
                                     int64_t version);
std::unique_ptr<Run> make_sink_run(TaskContext& context, Pipeline& pipeline, blocking::Session& session);

/// Those of `topics`, or the existing ones that match topics.regex. Errors: the brokers'.
Result<std::vector<std::string>> topics_of_sink(const WorkerConfig& worker, const ConnectorConfig& config,
                                                blocking::Session& session);

/// Fences the producers of the first `count` tasks of a transactional source, and aborts their transactions.
/// Errors: those of Producer::init_transactions().
Status fence_tasks(blocking::Session& session, const std::string& group, const std::string& connector,
                   int32_t count);

}  // namespace millrace::connect
