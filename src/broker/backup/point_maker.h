// Makes restore points and lets them expire. The live broker with the lowest id does that regularly, and any broker on
// request. For the expiry, brokers with a wrong clock do not count. Runs on the control loop.
#pragma once

#include "broker/backup/cut_run.h"
#include "meta/retention_defaults.h"
#include "tier/restore_points.h"

namespace millrace::broker {

class StorePeers;
class TimelineKeeper;

/// The point of `cut`: its image with its states. `now` are the metadata after its last state was taken.
Result<meta::Image> image_of_point(const ClusterCut& cut, const meta::Image& now);

class PointMaker {
 public:
  PointMaker(const BackupContext& context, StorePeers& peers, TimelineKeeper& timelines)
      : c_(context), peers_(peers), timelines_(timelines) {}

  struct Made {
    int64_t number = 0;
    /// Which manifest is lost (object_checks.h). The point is made all the same, because the other partitions need it.
    std::string problem{};
  };

  /// Starts the work that is due.
  void step();
  /// One attempt, which ends a regular one, and waits for those of other requests. `deadline_ms` is monotonic.
  tier::Task<Made> make_on_request(int64_t deadline_ms);
  /// Errors: inconsistent_cluster_id (the store has the points of an earlier cluster with this id), and those of the store.
  tier::Task<> check_store_is_new();

  /// Of the newest point; without one, the time since this broker's start.
  int64_t age_ms() const;
  /// Why the regular attempts keep failing or waiting; empty if they do not.
  std::string problem() const;

 private:
  /// Regular points are not checked, because that costs a request for each partition, also for idle ones.
  enum class ManifestReads : bool { none, all };

  tier::Task<> make_regular();
  tier::Task<Made> make(ManifestReads reads, int64_t deadline_ms);
  tier::Task<> write(ClusterCut cut, tier::PointName name);
  tier::Task<> expire(tier::RestorePoints finished, meta::BackupSettings settings);
  void note_newest(const tier::RestorePoints& points);

  const BackupContext& c_;
  StorePeers& peers_;
  TimelineKeeper& timelines_;
  // Times are monotonic, so that a point from a broker with a wrong clock does not delay the next one.
  const int64_t started_ms_ = c_.now_ms();
  int64_t newest_number_ = 0;
  int64_t newest_ms_ = 0;
  int64_t retry_at_ms_ = 0;
  int failures_ = 0;  // since the newest point
  std::string failure_;
  std::optional<int64_t> making_since_ms_;  // of the regular attempt
  std::string waits_for_;                   // of the latest attempt
  bool is_requested_ = false;
  bool is_expiring_ = false;
};

}  // namespace millrace::broker
