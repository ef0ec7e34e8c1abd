// Fetches from one leader some of the partitions that it leads and this broker replicates. It uses one connection
// to the leader's internal listener and Fetch v17 in an incremental session (KIP-227), so that a request
// lists only the partitions that changed. It runs on one loop; Partition processes the answers.
//
// One fetch is in flight at a time; the leader parks it (does not answer yet) while there is nothing new.
// Meanwhile the leader may be waiting for this replica's new durable end (the end of its synced records).
// That offset is sent at once, in a private tagged field of a separate fetch, which is outside the session
// and asks for no bytes.
//
// A partition whose answer was an error leaves the session until its back-off is over. Otherwise the leader
// would answer every fetch at once with the same error.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "base/monitoring/trace.h"
#include "io/clock.h"
#include "io/disk.h"
#include "io/loop.h"
#include "io/network.h"
#include "link/broker_link.h"
#include "partition/partition.h"
#include "partition/replication/replication_throttle.h"
#include "wire/messages/fetch.h"

namespace millrace::partition {

class ReplicaFetcher final : public DataWaiter, public std::enable_shared_from_this<ReplicaFetcher> {
 public:
  struct Environment {
    io::Loop* loop = nullptr;
    io::Network* network = nullptr;
    io::Disk* disk = nullptr;
    const io::Clock* clock = nullptr;
    Trace trace;
    BrokerId self = kNoBroker;
    std::shared_ptr<ReplicationThrottle> throttle{};  // for the fetched bytes; may be null
    /// Called on the loop when the connection is established, lost or refused.
    std::function<void(BrokerId leader, link::PeerNews)> on_news;
    std::shared_ptr<const security::ClientLogin> login{};
    std::function<Uuid()> quorum = [] { return Uuid(); };  ///< the present id of the metadata quorum
  };
  struct Settings {
    int64_t wait_max_ms = 500;                      // replica.fetch.wait.max.ms
    int32_t bytes_min = 1;                          // replica.fetch.min.bytes
    int32_t response_bytes_max = 10 * 1024 * 1024;  // replica.fetch.response.max.bytes
    int32_t partition_bytes_max = 1024 * 1024;      // replica.fetch.max.bytes
    int64_t backoff_ms = 1'000;  // replica.fetch.backoff.ms: longest pause between connection attempts
    int64_t socket_timeout_ms = 30'000;  // replica.socket.timeout.ms
  };

  ReplicaFetcher(Environment environment, BrokerId leader, io::Endpoint at, Settings settings);

  io::Loop& loop() override { return *env_.loop; }
  BrokerId leader() const { return leader_; }
  const io::Endpoint& at() const { return at_; }

  // The next four functions may be called from any loop; they take effect on loop().
  /// Starts to fetch the partition, or starts again because its leader epoch changed. `ticket`: see
  /// FollowerRole::set_fetcher().
  void follow(std::shared_ptr<Partition> partition, uint64_t ticket = 0);
  void forget(const std::shared_ptr<Partition>& partition);
  /// The broker epoch of this broker's registration, sent with every fetch.
  void set_broker_epoch(BrokerEpoch epoch);
  /// Stops fetching permanently.
  void close();

  /// Called when a partition has a new durable end to report to the leader.
  void on_data(uint64_t tag) override;

 private:
  using Key = std::pair<Uuid, int32_t>;
  struct Entry {
    std::shared_ptr<Partition> partition;
    Key key;
    uint64_t ticket = 0;
    bool out = false;  // a fetch of this partition is in flight
    bool in_session = false;
    bool owes = false;  // the next fetch has to report a durable end
    bool cutting = false;
    bool throttled = false;           // the partition was throttled when the fetch was sent
    replica::FetchPosition position;  // of the fetch in flight
  };

  void do_follow(const std::shared_ptr<Partition>& partition, uint64_t ticket);
  void do_forget(const std::shared_ptr<Partition>& partition);
  void pump();
  void connect();
  void on_lost();
  void lose_session();
  bool fill(wire::FetchRequest& request);
  void add(wire::FetchRequest& request, const Entry& e, bool bytes);
  void on_response(Result<wire::FetchResponse> response);
  void on_partition(uint64_t tag, const wire::FetchResponse::PartitionData& p);
  void answered(uint64_t tag, const ReplicaAnswer& answer);
  bool is_throttled(const Entry& e) const;
  void nudge();
  void kick();
  void arm(int64_t at_mono_ms);
  wire::FetchRequest blank() const;
  /// False if `connection`, on which a request was sent, has been lost or closed since.
  bool is_current(const std::shared_ptr<link::ClientConnection>& connection) const {
    return link_ != nullptr && link_->connection() == connection;
  }

  const Environment env_;
  const BrokerId leader_;
  const io::Endpoint at_;
  const Settings settings_;
  BrokerEpoch broker_epoch_ = replica::kNoBrokerEpoch;
  std::shared_ptr<link::BrokerLink> link_;  // null after close()
  bool fetching_ = false;                   // the session's fetch is in flight
  size_t nudges_ = 0;                       // fetches in flight that only report durable ends
  bool reporting_ = false;                  // `owing_` is sent at the end of this tick
  bool kicking_ = false;
  int32_t session_id_ = 0;
  int32_t session_epoch_ = 0;
  std::map<uint64_t, Entry> entries_;
  std::map<Key, uint64_t> tags_;
  std::set<uint64_t> idle_;     // partitions without a fetch in flight; fetched after their back-off
  std::set<uint64_t> owing_;    // partitions with a durable end to report
  std::vector<Key> forgotten_;  // partitions that the next fetch removes from the session
  uint64_t last_tag_ = 0;
  io::TimerId timer_ = 0;
  int64_t timer_at_ms_ = 0;
  bool closed_ = false;
  TraceLimit complaints_{3, 10'000};
};

}  // namespace millrace::partition
