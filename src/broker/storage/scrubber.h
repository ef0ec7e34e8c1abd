// The background scrub: slowly rereads the closed segments of every partition, to find corrupted data before
// a client needs it. Each data directory has one scan, which reads at most log.scrub.bytes.per.second and
// begins a pass every log.scrub.interval.ms. Damage is reported to the partition, which then refuses reads of
// the damaged range; an index that does not match its segment is rebuilt. Runs on the control loop; the reads
// run on the disk's thread pool, one bounded step of a scan at a time.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/monitoring/metrics.h"
#include "base/monitoring/trace.h"
#include "broker/request/view.h"
#include "io/clock.h"
#include "io/disk.h"
#include "io/loop.h"
#include "io/random.h"
#include "log/inspect/scrub.h"

namespace millrace::broker {

class Scrubber {
 public:
  struct Environment {
    io::Loop* loop = nullptr;
    io::Disk* disk = nullptr;
    const io::Clock* clock = nullptr;
    io::Random* random = nullptr;
    MetricsRegistry* metrics = nullptr;
    Trace trace;
  };
  struct Settings {
    int64_t bytes_per_second = 0;  // of each directory; 0: no scrub
    int64_t interval_ms = 0;       // from the start of a pass to the start of the next; 0: no scrub
  };

  /// The two functions return the currently hosted partitions and the current settings. Both are called on
  /// the loop.
  Scrubber(Environment environment, std::function<std::vector<PartitionRef>()> partitions,
           std::function<Settings()> settings);
  ~Scrubber();

  /// Starts the scrub, on the loop. After stop() no step begins; one that is running ends without harm.
  void start();
  void stop() { stopping_ = true; }

 private:
  struct Scan {
    std::string directory;
    std::vector<PartitionRef> to_do;  // the last one is next
    Offset from{0};                   // where the scan continues in `partition`
    PartitionRef partition;
    std::unique_ptr<log::SegmentScrub> segment;
    size_t told = 0;  // how many of the segment's damages were reported
    int64_t next_pass_ms = 0;
    bool in_pass = false;
    bool running = false;   // a step is on the pool
    int64_t allowance = 0;  // bytes that the rate limit still allows the scan to read
  };
  struct Outcome;

  void tick();
  void begin_passes(int64_t now_ms, const Settings& settings);
  void run_scan(const std::shared_ptr<Scan>& scan);
  static void step(io::Disk& disk, Scan& scan, uint64_t budget, Outcome& outcome);
  void end_step(const std::shared_ptr<Scan>& scan, const Outcome& outcome);

  Environment env_;
  std::function<std::vector<PartitionRef>()> partitions_;
  std::function<Settings()> settings_;
  std::vector<std::shared_ptr<Scan>> scans_;
  Counter* bytes_ = nullptr;
  Counter* passes_ = nullptr;
  Counter* damaged_ = nullptr;
  Counter* rebuilt_ = nullptr;
  int64_t last_tick_ms_ = 0;
  bool stopping_ = false;
};

}  // namespace millrace::broker
