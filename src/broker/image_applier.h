// Applies committed metadata to this broker's partitions, one metadata image at a time. Each change is
// planned on the control loop; partitions are removed, opened and made leaders on the disk's thread pool;
// then the result is published as a View (the snapshot that request handlers read). Runs on the control loop.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/monitoring/broker_metrics.h"
#include "broker/request/broker_config.h"
#include "broker/request/view.h"

namespace millrace::broker {

class BrokerRegistration;
class PartitionHost;
class Peers;
class ReplicaMoves;
class Replication;
class ViewPublisher;

class ImageApplier {
 public:
  struct Events {
    /// Called when the work on an image begins.
    std::function<void(const meta::Image&)> on_begin;
    /// Called when the image's view is published. `topics`: those that were deleted, or whose changes concern this broker.
    std::function<void(const std::vector<Uuid>& topics)> on_applied;
    /// Called after that for a partition that this broker is to lead once its log is restored. plan_again() must then follow.
    std::function<void(const meta::TierKey&)> on_restore;
  };

  ImageApplier(const BrokerEnvironment& env, const BrokerConfig& config, ViewPublisher& views,
               PartitionHost& host, Peers& peers, const BrokerRegistration& membership,
               Replication& replication, const ReplicaMoves& moves, Events events);

  /// Queues an image; `delta` is what changed since the one before. `published` is called when the view has
  /// been posted to every loop.
  void on_committed(std::shared_ptr<const meta::Image> image, meta::Delta delta,
                    std::function<void()> published);
  /// Tries again to open partitions that lacked disk space, or whose damaged log is replaced by an empty one.
  void retry_unopened();
  /// Queues a change of these topics without new metadata.
  void plan_again(std::set<Uuid> topics);
  /// Call it when a replica has moved to another data directory.
  void on_moved(const partition::Partition& partition);
  /// No change begins while a moved replica switches to its new directory (ReplicaMoves::exchanging()). Call
  /// this when the switch has ended.
  void resume() {
    if (!changing_ && !stopped_) next_change();
  }
  /// Calls `done` when the running change has ended, at once if there is none. Images that are committed
  /// after that are dropped.
  void stop(std::function<void()> done);

  /// Whether partitions are being opened, removed or given a role.
  bool changing() const { return changing_; }
  /// Whether the set of hosted partitions is up to date: the broker is registered, no change is running, and
  /// no topic still waits for its leader and follower roles.
  bool settled() const;
  /// Whether a topic was deleted since the last call.
  bool take_partitions_gone() { return std::exchange(partitions_gone_, false); }

 private:
  struct Change;

  void next_change();
  std::vector<size_t> partitions_to_plan(const Change& change, const meta::Topic& topic) const;
  void plan_topic(Change& change, const Uuid& id);
  partition::Partition::Leadership leadership_of(const meta::Image& image,
                                                 const meta::Partition& state) const;
  void retry_role_of(const partition::Partition& partition);
  void settle_role(const PartitionRef& partition, const meta::Partition& state);
  /// True if another broker leads the partition, and the replica here is neither in the ISR nor in the ELR.
  bool is_expendable(const meta::Partition& state) const;
  bool may_put_aside(const partition::Partition& partition, const meta::Partition& state) const;
  void put_aside(Change& change, PartitionRef& partition);
  /// The new name for the directory of a replica that is kept although it was moved away. Any thread.
  std::string keep_moved(const std::string& path) const;
  void tell_leaders_of_brokers(const meta::Image& image, const std::set<BrokerId>& changed);
  void run_change(std::shared_ptr<Change> change);
  void open_and_lead(const std::shared_ptr<Change>& change);
  void run_jobs(const std::shared_ptr<Change>& change, size_t jobs, std::function<void(size_t)> one,
                std::function<void()> done);
  void finish_change(const std::shared_ptr<Change>& change);
  void note_departures(const Change& change, View& next) const;
  void note_addresses(const Change& change);
  partition::PartitionConfig partition_config(const meta::Image& image, std::string_view topic) const;

  const BrokerEnvironment& env_;
  const BrokerConfig& config_;
  const Trace trace_ = env_.trace.named("broker");
  ViewPublisher& views_;
  PartitionHost& host_;
  Peers& peers_;
  const BrokerRegistration& membership_;
  Replication& replication_;
  const ReplicaMoves& moves_;
  const Events events_;
  PartitionChangeMetrics change_metrics_{*env_.metrics};
  std::deque<std::shared_ptr<Change>> changes_;
  bool changing_ = false;
  std::set<Uuid> withheld_;  // topics whose roles wait for the registration
  bool strays_reported_ = false;
  // Topics for retry_unopened(): a partition lacked disk space, or its damaged log was renamed.
  std::set<Uuid> unopened_;
  bool partitions_gone_ = false;
  std::function<void()> stop_wanted_;  // continues stop() after the running change
  bool stopped_ = false;
};

}  // namespace millrace::broker
