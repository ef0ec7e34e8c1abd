// Replication on one broker: from which leader each followed partition is fetched, and how the ISR changes of
// the partitions led here are sent to the controller. Runs on the control loop; the fetchers run on data
// loops. Each leader has a few fetchers, so that all loops on both sides share the work.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string_view>
#include <tuple>
#include <vector>

#include "broker/request/view.h"
#include "control/partitions/partition_requests.h"
#include "partition/replication/replica_fetcher.h"

namespace millrace::broker {

class Replication {
 public:
  struct Environment {
    io::Loop* loop = nullptr;
    std::vector<io::Loop*> data_loops;
    io::Network* network = nullptr;
    std::shared_ptr<const security::ClientLogin> login{};
    io::Disk* disk = nullptr;
    const io::Clock* clock = nullptr;
    Trace trace;
    BrokerId self = kNoBroker;
    std::function<Uuid()> quorum;  // the id of the metadata quorum; from any thread
    std::shared_ptr<partition::ReplicationThrottle> throttle;  // follower.replication.throttled.rate
    /// The address of a broker's internal listener, if it is known.
    std::function<std::optional<io::Endpoint>(BrokerId)> address;
    std::function<partition::ReplicaFetcher::Settings()> settings;
    std::function<size_t()> broker_count;
    /// Sends a request to the controller; the answer always comes on this loop.
    std::function<void(control::AlterPartition, std::function<void(Result<control::AlterPartitionReply>)>)>
        alter;
    /// Called on this loop when a connection to a leader is made, refused or lost.
    std::function<void(BrokerId, link::PeerNews)> on_news;
  };

  explicit Replication(Environment environment) : env_(std::move(environment)) {}

  void set_broker_epoch(BrokerEpoch epoch);
  /// Starts to fetch the partition from `leader` (kNoBroker: there is no leader). Also call it when only the
  /// leader epoch has changed.
  void follow(const PartitionRef& partition, BrokerId leader);
  bool follows(const PartitionRef& partition, BrokerId leader) const {
    const auto it = followed_.find(partition);
    return it == followed_.end() ? leader == kNoBroker : it->second.leader == leader;
  }
  /// Call it when Environment::address may give other results. Moves the fetchers of leaders that have moved.
  void update_addresses();
  /// From now on this broker leads the partition, which has other replicas.
  void lead(const PartitionRef& partition);
  /// The partition is neither led nor followed any more.
  void forget(const PartitionRef& partition);
  /// Call it when the partition's leader has an ISR change to propose to the controller (LeaderRole::tick()).
  void propose(const PartitionRef& partition);
  /// Limits what throttled replicas on this broker fetch from their leaders.
  partition::ReplicationThrottle& throttle() { return *env_.throttle; }
  void close();

 private:
  struct Proposed {
    PartitionRef partition;
    uint64_t number = 0;
  };
  using Key = std::pair<Uuid, int32_t>;
  /// One connection to a leader.
  struct Lane {
    io::Loop* loop = nullptr;
    std::shared_ptr<partition::ReplicaFetcher> fetcher{};  // null until the leader's address is known
  };
  struct Leader {
    std::vector<Lane> lanes;
    size_t next_lane = 0;
  };
  /// Where a partition is fetched. It keeps its lane as long as it keeps its leader.
  struct Source {
    BrokerId leader;
    size_t lane = 0;
    bool operator==(const Source&) const = default;
  };

  void arm_tick();
  void tick();
  void collect(const PartitionRef& partition);
  /// Orders partitions by name instead of address, so that the order is the same in every run.
  struct ByName {
    bool operator()(const PartitionRef& a, const PartitionRef& b) const {
      const auto key = [](const PartitionRef& p) {
        return std::tuple(std::string_view(p->name().topic), p->name().partition.v, p->topic_id(), p.get());
      };
      return key(a) < key(b);
    }
  };
  void arm_send();
  void send();
  void on_answer(const std::map<Key, Proposed>& asked, const Result<control::AlterPartitionReply>& reply);
  Source next_source(BrokerId leader);
  Lane& lane_of(const Source& source) { return leaders_.at(source.leader).lanes[source.lane]; }
  std::shared_ptr<partition::ReplicaFetcher> fetcher_of(const Source& source);
  void leave_fetcher(const PartitionRef& partition);

  const Environment env_;
  BrokerEpoch broker_epoch_ = replica::kNoBrokerEpoch;
  std::map<BrokerId, Leader> leaders_;
  size_t next_loop_ = 0;
  uint64_t last_ticket_ = 0;
  std::map<PartitionRef, Source, ByName> followed_;
  std::set<PartitionRef, ByName> homeless_;  // partitions whose leader's address is not known yet
  std::set<PartitionRef, ByName> led_;
  std::map<Key, std::pair<PartitionRef, replica::IsrProposal>> proposals_;  // to be sent
  bool asking_ = false;
  bool send_armed_ = false;
  bool ticking_ = false;
  bool closed_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace millrace::broker
