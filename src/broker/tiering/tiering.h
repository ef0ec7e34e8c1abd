// The work of one broker with the object store, and what operators see of it: tiered storage here, and backups in ../backup. Runs
// on the control loop. docs/internals/tiered-storage.md has the design.
#pragma once

#include "broker/backup/backup_job.h"
#include "broker/backup/cut_participant.h"
#include "broker/backup/downloads.h"
#include "broker/tiering/collector.h"
#include "broker/tiering/metered_store.h"
#include "broker/tiering/read_problems.h"
#include "broker/tiering/retention_checks.h"
#include "broker/tiering/store_peers.h"
#include "broker/tiering/timeline_keeper.h"
#include "broker/tiering/uploads.h"

namespace millrace::broker {

class Tiering {
 public:
  Tiering(const BrokerEnvironment& env, const BrokerConfig& config, const ViewPublisher& views,
          ControllerChannel& controller, Peers& peers, ImageApplier& applier, const partition::Lease& lease);

  /// Null if the broker has no object store.
  const tier::RemoteStorage* remote() const { return with_store_ ? &with_store_->remote : nullptr; }
  /// The same. From any thread.
  BackupService* backups() { return with_store_ ? &with_store_->backups : nullptr; }
  /// Call it once the broker has registered, because its metadata may be old before that.
  void start() {
    step();
    step_store();
  }
  void begin_stop();

  /// See ImageApplier::Events::on_restore.
  void restore(const meta::TierKey& partition) { downloads_.add(partition); }
  tier::CutMessage on_cut_request(const tier::CutMessage& request) {
    return participant_.on_request(request);
  }
  tier::FindReply on_find_request(const tier::FindRequest& request);
  /// Whether transaction coordinators must wait with new commits. From any thread.
  bool holds_commits() const { return participant_.holds_commits(); }
  bool delays_compaction(const partition::Partition& partition) const {
    return uploads_.delays_compaction(partition);
  }
  /// See RetentionChecks::request(). A broker without a store confirms nothing, and neither does one whose objects another copy
  /// of the cluster may delete.
  void confirm_stored(const PartitionRef& partition, Offset end, RetentionChecks::Done done) {
    if (!with_store_) return;
    with_store_->checks.request(partition, with_store_->timelines.ownership().is_retired ? kNoOffset : end,
                                std::move(done));
  }

  /// Why uploads, reads, restore points or deletions fail; empty if they do not.
  std::string problem() const;
  /// The text of kTierReport (base/monitoring/broker_report.h), as of the current metadata.
  std::string report();

 private:
  struct WithStore {
    WithStore(Tiering& owner, ControllerChannel& controller, Peers& nodes);

    MeteredStore store;
    tier::RemoteStorage remote;
    StorePeers peers;
    TimelineKeeper timelines;
    Collector collector;
    RetentionChecks checks;
    BackupContext context;
    PointMaker points{context, peers, timelines};
    BackupService backups{context, peers, timelines, points};
  };

  void step();
  void step_store();
  void refresh();
  std::string store_problem() const;
  void register_metrics();

  const BrokerEnvironment& env_;
  const BrokerConfig& config_;
  const ViewPublisher& views_;
  const std::unique_ptr<WithStore> with_store_;
  Uploads uploads_;
  CutParticipant participant_{env_, views_, uploads_};
  Downloads downloads_;
  int64_t next_warning_ms_ = 0;
  bool stopping_ = false;
  std::map<std::string, TieredTopic> topics_;
  std::optional<LogIndex> refreshed_at_;  // the metadata that `topics_` shows; nullopt before start()
  ReadProblems read_problems_;
};

}  // namespace millrace::broker
