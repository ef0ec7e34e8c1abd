// Makes restore points and removes the expired ones. The live broker with the lowest id does that regularly, and any broker on
// request. For the removal, brokers with a wrong clock do not count. Runs on the control loop.
#pragma once

#include "broker/backup/cut_run.h"
#include "meta/retention_defaults.h"
#include "tier/restore_points.h"

namespace millrace::broker {

class StorePeers;

/// Regular restore points are not checked, because that costs a request for each partition, also for idle ones.
enum class ManifestReads : bool { none, all };

class PointMaker {
 public:
  PointMaker(BackupContext context, StorePeers& peers) : c_(std::move(context)), peers_(peers) {}

  struct Made {
    int64_t number = 0;
    /// Which manifest is lost (manifest_check.h). The point is made all the same, because the other partitions need it.
    std::string problem{};
  };
  using Done = std::function<void(Result<Made>)>;

  /// Starts the work that is due.
  void step();
  /// One attempt. `deadline_ms` is monotonic.
  void make(ManifestReads reads, int64_t deadline_ms, Done done);
  /// Why this broker cannot write to the store, or which live broker does not have it; empty if neither is the case.
  std::string store_problem() const;
  /// Errors: inconsistent_cluster_id (the store has the points of an earlier cluster with this id), and those of the store.
  void check_store_is_new(std::function<void(Status)> done);
  void begin_stop() { c_.stopping = true; }

  const BackupContext& context() const { return c_; }
  /// Of the newest point; without one, the time since this broker's start.
  int64_t age_ms() const;
  /// Why the regular attempts keep failing, or why no point expires; empty if neither is the case.
  std::string problem() const;

  /// Limits the requests of clients that are being worked on. Only ../handlers/21000_backup.cc uses it.
  size_t running_requests = 0;

 private:
  void check_and_write(const ClusterCut& cut, int64_t deadline_ms, Done done);
  void write(const ClusterCut& cut, const std::string& problem, Done done);
  void remove_if_dropped(int64_t number, const std::string& key);
  void note_newest(const tier::RestorePoints& points);
  void expire(const tier::RestorePoints& finished, const meta::BackupSettings& settings);
  void remove_points(control::CommitPoints request, int64_t made_until_ms);
  void remove_expired_objects(int64_t made_until_ms);
  int64_t setting(std::string_view key) const;

  BackupContext c_;
  StorePeers& peers_;
  // Times are monotonic, so that a point from a broker with a wrong clock does not delay the next one.
  const int64_t started_ms_ = c_.env.clock->now().mono_ms;
  int64_t newest_number_ = 0;
  int64_t newest_ms_ = 0;
  int64_t retry_at_ms_ = 0;
  int failures_ = 0;  // since the newest point
  std::string failure_;
  std::string overdue_;  // why the oldest point has not expired
  bool is_making_ = false;
  bool is_expiring_ = false;
};

}  // namespace millrace::broker
