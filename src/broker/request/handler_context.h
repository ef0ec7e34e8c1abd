// The parts of the broker that a handler may use, apart from the state of its own loop. Call::broker()
// returns this object. Unless a comment says otherwise, the functions may be called from any loop: those that
// need the control loop post their work there, and run `done` on the loop `home`.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "broker/fetch/cold_read_budget.h"
#include "broker/request/broker_config.h"
#include "broker/request/view.h"

namespace millrace::partition {
class ReplicationThrottle;
}
namespace millrace::security {
class QuotaUsage;
}
namespace millrace::raft {
enum class ChangeKind : uint8_t;
}

namespace millrace::broker {

class AutomaticTopics;
class ClientMetrics;
class ControllerChannel;
class DeadLetterTally;
class Housekeeping;
class PartitionHost;
class ProducerIds;
class Quorum;
class ReplicaMoves;
class Replication;
class Tiering;
class ViewPublisher;
struct LoopState;
struct QuorumDescription;

class HandlerContext {
 public:
  HandlerContext(const BrokerEnvironment& env, const BrokerConfig& config, const ViewPublisher& views,
                 PartitionHost& host, Quorum& quorum, ControllerChannel& controller,
                 AutomaticTopics& automatic_topics, ProducerIds& producer_ids, Replication& replication,
                 ReplicaMoves& moves, Housekeeping& housekeeping, Tiering& tiering, partition::Lease& lease);

  const BrokerEnvironment& environment() const { return env_; }
  const BrokerConfig& config() const { return config_; }
  const std::string& cluster_id() const;
  /// The id of the metadata quorum, which a recovery changes.
  Uuid quorum_id() const;
  /// The state of a data loop. Other loops may use only its member `loop`, to post work there.
  LoopState& loop_state(size_t loop_index) const;
  /// This broker's session with the controller, and which replicas fetch from it.
  partition::Lease& lease() { return lease_; }

  // Clients.
  security::QuotaUsage& quota_usage() { return *quota_usage_; }
  ClientMetrics& client_metrics() { return *client_metrics_; }
  /// On the control loop.
  DeadLetterTally& dead_letters() { return *dead_letters_; }

  // Fetches.
  /// Limits the memory that fetches use for cold reads (records that are not in the page cache). Replicas
  /// have a limit of their own, so that they do not wait for slow consumers.
  const std::shared_ptr<ColdReadBudget>& cold_reads(bool of_replica) const {
    return of_replica ? replicas_cold_reads_ : cold_reads_;
  }
  /// A reserve for small reads of consumers, used when cold_reads() is exhausted.
  const std::shared_ptr<ColdReadBudget>& last_cold_reads() const { return last_cold_reads_; }
  /// Limits what throttled replicas fetch from this broker.
  partition::ReplicationThrottle& leader_throttle() { return *leader_throttle_; }
  /// max.incremental.fetch.session.cache.slots.
  int64_t fetch_session_slots() const { return fetch_session_slots_; }
  /// Call it when the leader of `partition` has an ISR change to propose to the controller.
  void on_isr_proposal(const PartitionRef& partition);

  // The controller and the metadata quorum.
  /// Handlers use the channel's ask_from() and read_from(), which may be called from any loop.
  ControllerChannel& controller() { return controller_; }
  /// Creates `topic` with `configs` and otherwise the default settings, if it does not exist. Returns at once.
  void create_automatically(std::string_view topic, meta::ConfigValues configs = {});
  /// A producer id that was never used before. Error: coordinator_load_in_progress.
  void next_producer_id(io::Loop& home, std::function<void(Result<ProducerId>)> done);
  /// The metadata quorum as its leader sees it; not_controller on other nodes.
  void describe_quorum(io::Loop& home, std::function<void(Result<QuorumDescription>)> done);
  /// Promotes a follower of the metadata log to voter, or removes a voter; `done` runs when the change is
  /// committed. Errors: not_controller, duplicate_voter, voter_not_found, invalid_request,
  /// concurrent_transactions, request_timed_out.
  void change_voters(io::Loop& home, raft::ChangeKind kind, BrokerId node, const Uuid& directory,
                     std::function<void(Status)> done);

  // Data directories.
  /// Asks for the checkpoints to be written soon.
  void request_checkpoint();
  /// Use the result only on the control loop, except for its functions that are marked "any thread".
  const PartitionHost& host() const { return host_; }
  /// On the control loop.
  const ReplicaMoves& moves() const { return moves_; }
  /// On the control loop, except for its functions that are marked "any thread".
  Tiering& tiering() { return tiering_; }
  /// Moves the replica on this broker to the data directory `path`, while it serves. Errors:
  /// log_dir_not_found, kafka_storage_error (one of the two directories is offline), invalid_topic_exception
  /// (the topic name is too long for the directory name of the copy), replica_not_available (this broker has
  /// no such replica; if it gets one later, the replica is created in `path`). On the control loop.
  ErrorCode change_directory(const log::TopicPartition& partition, const std::string& path);

 private:
  const BrokerEnvironment& env_;
  const BrokerConfig& config_;
  const ViewPublisher& views_;
  PartitionHost& host_;
  Quorum& quorum_;
  ControllerChannel& controller_;
  AutomaticTopics& automatic_topics_;
  ProducerIds& producer_ids_;
  Replication& replication_;
  ReplicaMoves& moves_;
  Housekeeping& housekeeping_;
  Tiering& tiering_;
  partition::Lease& lease_;
  const std::shared_ptr<ColdReadBudget> cold_reads_;
  const std::shared_ptr<ColdReadBudget> last_cold_reads_;
  const std::shared_ptr<ColdReadBudget> replicas_cold_reads_;
  const std::shared_ptr<partition::ReplicationThrottle> leader_throttle_;
  const std::shared_ptr<security::QuotaUsage> quota_usage_;
  const std::shared_ptr<ClientMetrics> client_metrics_;
  const std::shared_ptr<DeadLetterTally> dead_letters_;
  const int64_t fetch_session_slots_;
};

}  // namespace millrace::broker
