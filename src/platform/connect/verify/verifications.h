// The verifications that run on a worker, and the latest report of each connector. Reports are in the store for source
// offsets, under the connector name "millrace-verify/NAME", so any worker can show or cancel any verification.
//
// A report is a JSON object. Its `state` is RUNNING, EQUAL, DIFFERENT, INCONCLUSIVE (no key could be checked) or FAILED;
// docs/guides/connect/verify.md has the other members.
#pragma once

#include <list>
#include <thread>

#include "platform/connect/verify/verification.h"
#include "platform/serde/json/document.h"

namespace millrace::connect {

/// Thread-safe. The errors of the store are returned.
class Verifications {
 public:
  explicit Verifications(const WorkerParts& worker) : worker_(worker) {}
  ~Verifications() { stop(); }

  /// Returns the first report. `config` has no problems. Errors also: invalid_argument, already_exists (the connector
  /// is being verified), and unavailable() (this worker runs too many).
  Result<serde::Json> start(ConnectorConfig config, const VerifyOptions& options);
  /// Null if the connector was never verified. Does not wait, so it may lack what other workers have just stored.
  serde::Json report(const std::string& connector) const;
  /// Removes the report, which also ends a verification that runs.
  Status remove(const std::string& connector);
  /// Ends the verifications of this worker, and waits for them.
  void stop();

 private:
  struct Job {
    TaskSignals signals;
    std::unique_ptr<blocking::Session> session;
    std::atomic<bool> ended{false};
    std::thread thread;
  };

  void run(Job& job, const ConnectorConfig& config, const VerifyOptions& options, serde::Json report);
  Status store(const std::string& connector, const serde::Json& report);

  const WorkerParts& worker_;
  std::mutex mutex_;         // guards the jobs
  std::mutex report_mutex_;  // or a progress report could bring back a verification that was just cancelled
  std::list<Job> jobs_;
  bool stopped_ = false;
};

}  // namespace millrace::connect
