// One broker. This class builds the parts, connects them, and starts and stops them in the right order. Any
// number of brokers can run in one process; the composition root (`server` or `sim`) gives each its loops and
// its environment.
//
// The parts run on the control loop. Each has references only to parts that are declared before it below, and
// reaches later ones through callbacks. Handlers do not see this class: they get a HandlerContext.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "broker/request/broker_config.h"

namespace millrace::broker {

class AutoJoin;
class AutomaticTopics;
class ClockRecord;
class ControllerChannel;
class Forwarding;
class Generations;
class HandlerContext;
class Housekeeping;
class ImageApplier;
class BrokerRegistration;
class MetadataLedger;
class PartitionHost;
class Peers;
class ProducerIds;
class Quorum;
class Reachability;
class ReplicaMoves;
class Replication;
class QuorumIdentity;
class SafeStop;
class Tiering;
class ViewPublisher;
struct LoopState;

class Broker {
 public:
  Broker(BrokerEnvironment environment, BrokerConfig config);
  ~Broker();
  Broker(const Broker&) = delete;
  Broker& operator=(const Broker&) = delete;

  /// Opens the directories, replays the metadata log, recovers and opens every partition, and publishes the
  /// first View (the snapshot of metadata and partitions that request handlers read). Call once, from any
  /// thread; `ready` runs on the control loop.
  void start(std::function<void(Status)> ready);
  /// Hands the partitions that this broker leads, and the leadership of the metadata log, to other brokers.
  /// Call it before stop(), while clients are still answered. Gives up after some seconds. From any thread,
  /// also while start() has not finished; `done` runs on the control loop.
  void leave(std::function<void()> done);
  /// Closes everything. After a success the next start needs no recovery. All connections must be closed
  /// before. From any thread; `done` runs on the control loop, and nothing of the broker runs after it.
  void stop(std::function<void(Status)> done);

  const BrokerEnvironment& environment() const { return env_; }
  const BrokerConfig& config() const { return config_; }
  /// Empty until the cluster is known.
  const std::string& cluster_id() const;

  // For broker/dispatcher.h and broker/internal_service.h, which pass incoming requests to these parts.
  LoopState& loop_state(size_t loop_index);
  const ViewPublisher& views() const { return *views_; }
  Quorum& quorum() { return *quorum_; }
  AutoJoin& auto_join() { return *auto_join_; }
  SafeStop& safe_stop() { return *safe_stop_; }
  ControllerChannel& controller() { return *controller_; }
  Forwarding& forwarding() { return *forwarding_; }
  Tiering& tiering() { return *tiering_; }

  // Texts for the operator; on the control loop.
  /// What an unfinished start is waiting for; empty once the broker serves.
  std::string waiting_for() const;
  /// What a node that serves still lacks before it can stand in for another: its vote, or its place in an ISR.
  /// Empty if it lacks nothing. Partitions without a leader and replicas that a move is adding do not count.
  std::string missing_for_readiness() const;
  /// What is wrong with the storage; empty if nothing is.
  std::string health_problem() const;
  /// Which replicas of this broker could not be opened, are damaged or have no leader; empty if none.
  std::string offline_partitions() const;
  /// Which topics refuse writes on this broker; empty if none does.
  std::string refused_writes() const;
  /// Why this node has suspended retention or expiry; empty if it has not.
  std::string suspended_deletion() const;
  /// What share groups have given up recently, as text for the operator.
  std::vector<std::string> dead_letter_warnings() const;
  /// Why uploads, reads from the object store or restore points fail; empty if they do not.
  std::string tiering_problem() const;
  /// Why mirrors do not copy everything.
  std::vector<std::string> mirror_problems() const;
  struct NoController {
    std::string reason;
    bool leads = false;           // some partitions are still served
    bool is_left_behind = false;  // see BrokerRegistration::is_left_behind()
  };
  /// Set if this node has started, and has had no contact with a controller for a session timeout.
  std::optional<NoController> no_controller() const;

  // These accessors let the simulation check the broker's state.
  const PartitionHost& host() const { return *host_; }
  const MetadataLedger& ledger() const { return *ledger_; }
  const BrokerRegistration& membership() const { return *membership_; }

 private:
  struct Closing;

  void build_metadata_parts();
  void build_replication();
  void build_moves();

  // The steps of start(), in order.
  void run_at_start(std::function<void()> job, std::function<void()> then);
  void on_directories_open(const Status& status);
  void on_identity_found(const Status& status);
  void discover(std::function<void()> then);
  void recover(std::function<void()> then);
  void on_leader(BrokerId leader);
  void on_registered(BrokerEpoch epoch, bool first);
  void started(Status status);
  void report_waiting(const std::string& reported, int64_t reported_ms);

  /// Called when a file operation at `path` has failed permanently. From any thread, possibly with locks
  /// held.
  void on_storage_failure(const std::string& path, const Error& error);
  void take_offline(const std::string& directory);

  // The steps of stop(), in order.
  void wake_mirrors();
  void begin_stop();
  void stop_all(std::function<void(Status)> done);
  void close_partitions(std::function<void(Status)> done);
  void finish_stop(const std::shared_ptr<Closing>& closing);

  BrokerEnvironment env_;
  const BrokerConfig config_;
  const Trace trace_;
  std::unique_ptr<ClusterClock> clock_;
  std::unique_ptr<ClockRecord> clock_record_;
  std::unique_ptr<ViewPublisher> views_;
  std::unique_ptr<PartitionHost> host_;
  std::unique_ptr<Peers> peers_;
  std::unique_ptr<MetadataLedger> ledger_;
  std::unique_ptr<QuorumIdentity> identity_;
  std::unique_ptr<Generations> generations_;
  std::unique_ptr<Quorum> quorum_;
  std::unique_ptr<AutoJoin> auto_join_;
  std::unique_ptr<SafeStop> safe_stop_;
  std::unique_ptr<ControllerChannel> controller_;
  std::unique_ptr<Forwarding> forwarding_;
  std::unique_ptr<BrokerRegistration> membership_;
  std::unique_ptr<Reachability> reachability_;
  std::unique_ptr<AutomaticTopics> automatic_topics_;
  std::unique_ptr<ProducerIds> producer_ids_;
  std::unique_ptr<Replication> replication_;
  std::unique_ptr<ReplicaMoves> moves_;
  std::unique_ptr<ImageApplier> applier_;
  std::unique_ptr<Tiering> tiering_;
  std::unique_ptr<Housekeeping> housekeeping_;
  std::unique_ptr<HandlerContext> context_;
  std::function<void(Status)> ready_;  // set while start() is not finished
  bool starting_job_ = false;          // a job of start() runs on the pool
  std::function<void()> stop_wanted_;  // continues stop() after that job
  bool stopping_ = false;
  int64_t leader_changed_ms_ = 0;  // when the metadata log last got or lost its leader
};

}  // namespace millrace::broker
