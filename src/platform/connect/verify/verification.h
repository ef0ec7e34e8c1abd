// One run of `millrace connect verify`, while the connector keeps working.
//
// It notes a position in each partition before it reads the tables: for a source the end, and for a sink the committed
// offset. After that it reads the topics to their ends, for a source once its tasks have passed the moment of the scan.
// A key without a record after the noted position was not changed by the pipeline meanwhile, so its row must equal its
// latest record. The other keys are counted as changing if they differ.
//
// A repair leaves out the keys that the pipeline has sent meanwhile, but it can still overtake a change of the same key.
// So it is followed by another comparison, and repeated if necessary.
#pragma once

#include "platform/connect/task/task_context.h"
#include "platform/connect/verify/comparison.h"

namespace millrace::connect {

struct VerifyOptions {
  bool repair = false;
  int64_t rows_per_second = 0;            ///< of rows and records together; 0 is unlimited
  int64_t wait_ms = 60'000;               ///< for the connector's tasks to catch up
  std::set<std::string> shared_topics{};  ///< those to which other sources write
  std::set<std::string> own_topics{};     ///< those to which this connector has written, if it is a source
};

struct VerifyProgress {
  std::string phase{};
  int64_t done = 0;   ///< rows or records of this phase
  int64_t total = 0;  ///< an estimate; 0 if there is none
};

struct VerifyResult {
  static constexpr size_t kListedMax = 1000;

  ComparisonCounts counts{};              ///< of the last comparison
  std::vector<Difference> differences{};  ///< the first kListedMax of them
  int64_t repaired = 0;                   ///< keys that were sent again
  std::set<std::string> notes{};
  bool is_incomplete = false;  ///< a note says what could not be compared

  bool is_equal() const {
    return counts.different == 0 && !is_incomplete && counts.expired == 0 && counts.without_key == 0 &&
           (counts.equal > 0 || counts.changing == 0);
  }
};

/// Error: invalid_argument, with the reason why this connector cannot be verified.
Status check_verifiable(const ConnectorConfig& config);

/// Blocks. `report` is called about once a second, and its error ends the run. Other errors: cancelled if `signals`
/// says so, timed_out if the tasks do not catch up, and those of the brokers and of the connector.
Result<VerifyResult> verify(const WorkerParts& worker, const ConnectorConfig& config,
                            blocking::Session& session, const VerifyOptions& options, TaskSignals& signals,
                            const std::function<Status(const VerifyProgress&)>& report);

}  // namespace millrace::connect
