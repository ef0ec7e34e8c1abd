// Decides which compacted log is cleaned, and when. The cleaner checks the logs every log.cleaner.backoff.ms,
// and soon after a compacted log has closed a segment. Among the logs that exceed min.cleanable.dirty.ratio
// or are overdue, it takes the one with the highest dirty ratio. At most log.cleaner.threads compactions
// ("runs") are active, in bounded steps on the disk's thread pool. A damaged log is "set aside": the reason
// is recorded, and the log is never rewritten. The other logs are still cleaned.
//
// Used on the control loop; everything that blocks runs on the pool.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/monitoring/metrics.h"
#include "base/monitoring/trace.h"
#include "broker/request/view.h"
#include "io/clock.h"
#include "io/disk.h"
#include "io/random.h"
#include "log/compaction/compaction.h"
#include "meta/config_view.h"

namespace millrace::broker {

/// The log.cleaner.* keys.
struct CleanerSettings {
  bool enable = true;
  size_t threads = 1;
  size_t map_bytes = 128u << 20;  // size of the offset maps of all runs together
  double map_load_factor = 0.9;
  size_t read_bytes = 512u << 10;  // size of the read buffers of all runs together
  double bytes_per_second_max = 1e300;
  int64_t backoff_ms = 15'000;
};
CleanerSettings cleaner_settings(const meta::ConfigView& settings);

class Cleaner {
 public:
  struct Environment {
    io::Loop* loop = nullptr;
    io::Disk* disk = nullptr;
    const io::Clock* clock = nullptr;
    io::Random* random = nullptr;
    MetricsRegistry* metrics = nullptr;
    Trace trace;
    std::function<std::vector<PartitionRef>()> partitions;  // what this broker hosts now
    std::function<CleanerSettings()> settings;              // in force now
    std::function<void()> on_cleaned;                       // a run succeeded: the checkpoints have changed
    std::function<bool(Now)> may_begin;                     // whether clock and settings can be trusted
  };

  explicit Cleaner(Environment environment);

  /// Starts the timer; the logs are first checked after log.cleaner.backoff.ms. Call once.
  void start();
  /// Checks the logs now, without waiting for the timer. Call after start().
  void look_now() { look(true); }
  /// Starts no more steps; `done` runs when the last one is finished. If the partitions were stopped before,
  /// their runs end at the next step.
  void stop(std::function<void()> done);

  /// Logs that are set aside, by name, with the reason.
  std::map<std::string, std::string> uncleanable() const;

 private:
  struct Run;
  struct SetAside {
    std::weak_ptr<partition::Partition> partition;
    std::string reason;
  };

  void arm();
  struct Search;
  /// Searches for logs to clean. A closed segment cannot be cleaned until it is synced. With `settle`, logs
  /// that have such a segment are synced, and the search is repeated later.
  void look(bool settle);
  void on_looked(Search& search);
  void step(const std::shared_ptr<Run>& run);
  void on_step(const std::shared_ptr<Run>& run);
  void end(const std::shared_ptr<Run>& run, const Status& outcome);
  bool is_set_aside(const PartitionRef& partition) const;
  void maybe_stopped();
  void register_metrics();

  Environment env_;
  bool stopping_ = false;
  bool looking_ = false;
  io::TimerId timer_ = 0;
  io::TimerId second_look_ = 0;
  std::vector<std::shared_ptr<Run>> runs_;
  std::map<std::string, SetAside> set_aside_;
  int64_t throttled_until_ms_ = 0;  // monotonic
  std::function<void()> on_stopped_;

  double dirty_ratio_max_ = 0;
  double last_run_seconds_ = 0;
  Counter* completed_ = nullptr;
  Counter* failed_ = nullptr;
  Counter* bytes_read_ = nullptr;
  Counter* bytes_written_ = nullptr;
  Counter* bytes_freed_ = nullptr;
};

}  // namespace millrace::broker
