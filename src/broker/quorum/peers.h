// The connections to the other nodes of the cluster, over their internal listeners: one for each node
// (link/broker_link.h). They carry what the control loop sends: Raft messages, requests that discover the
// metadata quorum ("hello"), requests to the controller. Replication has its own connections. Runs on the
// control loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/monitoring/trace.h"
#include "io/clock.h"
#include "io/loop.h"
#include "io/network.h"
#include "ledger/quorum_messages.h"
#include "link/broker_link.h"
#include "raft/types.h"

namespace millrace::broker {

class Peers {
 public:
  struct Environment {
    io::Loop* loop = nullptr;
    io::Network* network = nullptr;
    const io::Clock* clock = nullptr;
    Trace trace;
    std::shared_ptr<const security::ClientLogin> login{};
    int64_t connect_timeout_ms = 1'000;
    int64_t backoff_ms = 100;  // the first pause after a failed connection
  };
  using Answer = std::function<void(Result<MutableByteView>)>;

  Peers(Environment environment, BrokerId self) : env_(std::move(environment)), self_(self) {}
  ~Peers();
  Peers(const Peers&) = delete;
  Peers& operator=(const Peers&) = delete;

  /// Sets the address of `node`. If it has changed, the old connection is closed.
  void set_address(BrokerId node, const io::Endpoint& at);
  bool knows(BrokerId node) const { return addresses_.contains(node); }
  bool knows_any() const { return !addresses_.empty(); }
  /// Null if no address is known.
  const io::Endpoint* address_of(BrokerId node) const;
  std::vector<ledger::NodeAddress> addresses() const;
  /// From now on nothing is sent to `node`, until it gets an address again.
  void forget(BrokerId node);
  /// Closes the connection that ask_address() uses for `at`.
  void release(const io::Endpoint& at);

  /// Sets the quorum id that all Raft messages and requests carry from now on.
  void set_quorum(const Uuid& id) { quorum_ = id; }
  /// Sends the messages that can be sent now; the others are dropped, as Raft allows.
  void send(const std::vector<raft::Message>& messages);
  /// Sends one request of a private API. `done` is called once: with the body of the response (a view that is
  /// valid during the call), or with closed (refused or lost), timed_out or not_found (no address known). Any other process that
  /// the address leads to closes the connection; only a request to join gets an answer from it.
  void ask(BrokerId node, wire::ApiKey api, Bytes body, int64_t timeout_ms, Answer done);
  /// Like ask(), for an address whose node id is not known. It has a connection of its own, without a pause
  /// after a failure: a timeout ends a connection, and responses wait for those before them.
  void ask_address(const io::Endpoint& at, wire::ApiKey api, Bytes body, int64_t timeout_ms, Answer done);

  /// Bytes that are queued for `node` and not sent yet.
  size_t unsent_bytes(BrokerId node) const;

  /// `f` is called when a connection to a node with a known id is made, refused or lost.
  void on_news(std::function<void(BrokerId, link::PeerNews)> f) { news_ = std::move(f); }
  /// Closes every connection; nothing is sent any more.
  void close();

 private:
  struct Peer;
  const std::shared_ptr<Peer>& peer_at(BrokerId node, const io::Endpoint& at);
  void close_peer(const std::string& key);
  void ask_peer(const std::shared_ptr<Peer>& peer, wire::ApiKey api, Bytes body, int64_t timeout_ms,
                Answer done);
  void transmit(const Peer& peer, wire::ApiKey api, ByteView body, int64_t timeout_ms, Answer done) const;
  void await_connection(const std::shared_ptr<Peer>& peer);
  void flush(Peer& peer, const Status& connected);

  const Environment env_;
  const BrokerId self_;
  Uuid quorum_;
  std::map<BrokerId, io::Endpoint> addresses_;
  std::map<std::string, std::shared_ptr<Peer>> peers_;  // by node and address
  std::function<void(BrokerId, link::PeerNews)> news_;
  bool closed_ = false;
};

}  // namespace millrace::broker
