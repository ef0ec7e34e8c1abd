// Finds the other nodes of this node's quorum, at every start and while it runs (KIP-853), by hello requests.
//
// Addresses come from the settings, from the file `quorum-addresses`, and from other nodes. A node's address
// changes only if the node does not answer at the old one and does answer at the new one. So a second process
// with the same node id cannot take the messages of the first.
//
// The answers also show whether this process may take part at all. It waits while another process answers with
// its node id, and is refused if its directories are an old copy (broker/quorum/generations.h). Therefore it ignores
// the Raft messages of a node until that node has answered. Runs on the control loop.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/quorum/peers.h"
#include "broker/request/broker_config.h"
#include "ledger/raft_runner.h"

namespace millrace::broker {

class Generations;
class QuorumIdentity;

/// In the first data directory (ledger::KnownAddresses).
inline constexpr std::string_view kAddressesFile = "quorum-addresses";

class Discovery {
 public:
  struct Events {
    /// Called once, when this process may take part: no other one has its node id, and another node has
    /// answered or none does. A node that knows no other is cleared within start().
    std::function<void()> on_cleared;
    /// Called with the error of Generations::learn(), or if this node would split its cluster.
    std::function<void(const Error&)> on_refused;
  };

  Discovery(const BrokerEnvironment& env, const BrokerConfig& config, const QuorumIdentity& identity,
            Peers& peers, const ledger::RaftRunner& raft, Generations& generations)
      : env_(env),
        config_(config),
        identity_(identity),
        peers_(peers),
        raft_(raft),
        generations_(generations) {}

  /// Requires an identity.
  void start(Events events);
  void stop() { running_ = false; }
  /// Sends the requests that are due and stores changed addresses; call it twice a second. `leader`: of the
  /// metadata log, kNoBroker if none is heard.
  void step(BrokerId leader);
  /// Sends a request to `node` soon.
  void ask(BrokerId node);
  void ask_voters();
  /// Lets the ClusterClock compare the clocks of the nodes, and sends the requests that it needs.
  void compare_clocks();

  /// Handles another node's request, and completes `reply`.
  void on_hello(const ledger::HelloRequest& request, ledger::HelloReply& reply);
  /// A process says that it is `address.node`, at that address. Ok if the messages for that node reach it.
  /// Errors: duplicate_broker_registration (they reach another process), not_controller (not known yet: it
  /// has to ask again).
  Status claim(const ledger::NodeAddress& address, const Uuid& directory, const Uuid& process);

  /// Whether `node` has answered this process.
  bool has_answered(BrokerId node) const { return answered_.contains(node); }
  /// The answer of the node of this quorum that has committed the most entries after `index`; null if there is none.
  const ledger::HelloReply* committed_beyond(LogIndex index) const;
  /// A quorum that has replaced this node's; null if no answer names one.
  const ledger::Founding* successor() const;
  /// Why this node has no leader, as text for the operator that continues "waiting for".
  std::string waiting_for() const;

 private:
  // The requests to one address.
  struct Probe {
    io::Endpoint at;
    bool asking = false;
    int64_t asked_ms = INT64_MIN / 2;
    int64_t ended_ms = INT64_MIN;             // of the last request; INT64_MIN: none has ended
    std::optional<ledger::HelloReply> reply;  // to that request
  };

  /// The nodes that this step asks while there is no leader.
  std::set<BrokerId> nodes_to_search();
  void probe(const io::Endpoint& at, int64_t gap_ms);
  void probe_node(BrokerId node, int64_t gap_ms);
  void on_reply(const io::Endpoint& at, const Result<MutableByteView>& answer);
  void add_hint(const ledger::NodeAddress& address);
  void choose_address(BrokerId node);
  void clear_if_possible();
  void drop_old_probes();
  void store_addresses(bool current);

  const Probe* find(const io::Endpoint& at) const;
  bool is_member(const ledger::HelloReply& reply) const;
  bool is_wrong_node(const io::Endpoint& at, const ledger::HelloReply& reply) const;
  /// The last reply from `at`, if it came from `node` of this quorum within `age_ms_max`.
  const ledger::HelloReply* reply_of(BrokerId node, const io::Endpoint& at,
                                     int64_t age_ms_max = INT64_MAX) const;
  /// Another process with this node's id; null if none answers.
  const Probe* twin() const;
  /// If this node would lead a recovered quorum that nobody follows yet: a node that leads the same cluster. Else null.
  const Probe* rival() const;
  raft::VoterSet membership() const;
  /// Why the voter does not count towards a majority; empty if it does.
  std::string fault_of(BrokerId voter, const raft::VoterSet& members) const;
  io::Endpoint own_address() const { return {config_.internal->host, config_.internal->port}; }

  const BrokerEnvironment& env_;
  const BrokerConfig& config_;
  const Trace trace_ = env_.trace.named("broker");
  const QuorumIdentity& identity_;
  Peers& peers_;
  const ledger::RaftRunner& raft_;
  Generations& generations_;
  Events events_;
  bool running_ = false;
  bool cleared_ = false;
  std::map<std::string, Probe> probes_;  // by address
  /// Where a node may be, if it is not at its address in `peers_`. For this node: where its twin may be.
  std::map<BrokerId, std::deque<io::Endpoint>> hints_;
  std::set<BrokerId> answered_;
  BrokerId last_searched_ = config_.node_id;
  std::vector<ledger::NodeAddress> stored_;  // as in the file
  bool storing_ = false;
  TraceLimit complaints_{2, 60'000};
};

}  // namespace millrace::broker
