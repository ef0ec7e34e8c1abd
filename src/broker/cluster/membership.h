// This broker as a member of the cluster: the contents of its registration and heartbeats, its broker epoch,
// its session with the controller, and its departure. broker/cluster/lifecycle.h decides when each request is sent.
// Runs on the control loop.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "broker/cluster/directory_reports.h"
#include "broker/cluster/hand_over.h"
#include "broker/cluster/lifecycle.h"
#include "broker/cluster/log_reports.h"
#include "broker/request/broker_config.h"
#include "partition/replication/lease.h"

namespace millrace::broker {

class ControllerChannel;
class Discovery;
class MetadataLedger;
class PartitionHost;
class QuorumIdentity;
class ViewPublisher;

class BrokerRegistration {
 public:
  struct Events {
    /// Called when a registration takes effect. `first`: it is the first registration of this process.
    std::function<void(BrokerEpoch epoch, bool first)> on_registered;
    /// Called when the broker begins to serve, or with an error when the controller refuses its registration
    /// permanently. May be called more than once.
    std::function<void(Status)> on_started;
  };

  BrokerRegistration(const BrokerEnvironment& env, const BrokerConfig& config, const ViewPublisher& views,
                     const PartitionHost& host, MetadataLedger& metadata, const QuorumIdentity& identity,
                     const Discovery& discovery, ControllerChannel& controller, Events events);

  /// Call it when the metadata log gets a leader or loses it (kNoBroker). The registration begins with the
  /// first leader.
  void on_leader(BrokerId leader);
  /// Call it when a metadata change of these topics has become visible to request handlers.
  void on_applied(const std::vector<Uuid>& topics);
  /// Whether another broker could take over the partitions that this one leads.
  bool can_leave() const;
  /// Asks the controller to move this broker's partition leaderships to other brokers. `done` runs after
  /// that, or after some seconds. Requires can_leave().
  void leave(std::function<void()> done);
  /// Stops checking whether the session has expired; heartbeats continue until stop().
  void begin_stop() { stopping_ = true; }
  void stop();

  /// Negative before the first registration.
  BrokerEpoch epoch() const { return broker_epoch_; }
  /// Whether `image` has the registration of this process. Until it does, this broker does not act as leader,
  /// even of partitions for which `image` names it as the leader.
  bool is_registered(const meta::Image& image) const;
  /// Whether the newest view shows this broker as registered and not fenced.
  bool serves() const;
  /// Whether the session is over, and the cluster is known to have gone on without this process. For example, another
  /// process has taken its node id.
  bool is_left_behind() const;
  bool started_from_backup() const;
  /// What the registration is waiting for, as text for the operator; empty if nothing.
  std::string waiting_for() const;
  /// The lease: the time until which the controller counts this broker as alive. Partitions and handlers may
  /// read it from any loop.
  const std::shared_ptr<partition::Lease>& lease() const { return lease_; }

 private:
  bool is_whole_cluster() const;
  void register_alone();
  Lifecycle::Links lifecycle_links();
  control::RegisterBroker registration() const;
  void on_registered(BrokerEpoch epoch);
  void on_heard(int64_t asked_mono_ms);
  void watch_lease();
  void watch_lone_leaders(int64_t now_ms);
  std::vector<control::LogReport> next_log_reports();
  void report_logs_without_session();
  void report_directories(const std::vector<Uuid>& topics);
  std::vector<control::DamagedReplica> damaged_replicas() const;

  const BrokerEnvironment& env_;
  const BrokerConfig& config_;
  const Trace trace_ = env_.trace.named("broker");
  const ViewPublisher& views_;
  const PartitionHost& host_;
  MetadataLedger& ledger_;
  const QuorumIdentity& identity_;
  const Discovery& discovery_;
  ControllerChannel& controller_;
  const Events events_;
  const std::shared_ptr<partition::Lease> lease_ = std::make_shared<partition::Lease>();
  bool session_over_ = false;        // the state that was logged last
  LogIndex missed_index_{0};         // the highest commit index of other nodes, while the session is over
  int64_t watched_ms_ = 0;           // the last run of watch_lone_leaders()
  bool slept_past_session_ = false;  // this process was paused, and has had no session since
  HandOver hand_over_;
  std::unique_ptr<Lifecycle> lifecycle_;  // null until the metadata log has had a leader
  DirectoryReports directory_reports_;
  LogReports log_reports_{config_.node_id, host_};
  Uuid incarnation_;  // identifies this run of the broker process
  BrokerEpoch broker_epoch_{-1};
  bool stopping_ = false;
};

}  // namespace millrace::broker
