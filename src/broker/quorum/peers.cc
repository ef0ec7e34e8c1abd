#include "broker/quorum/peers.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <utility>

#include "ledger/raft_codec.h"

namespace millrace::broker {
namespace {

constexpr int64_t kBackoffMaxMs = 1'000;
constexpr size_t kResponseBytesMax = size_t{128} << 20;
// Raft messages beyond this are dropped: a node that does not read them gets a snapshot later.
constexpr size_t kUnsentBytesMax = size_t{32} << 20;
// Raft messages that are kept while a connection is being made. Without them the first round of an election
// would be lost, as followers send nothing else to each other.
constexpr size_t kEarlyMax = 16;
constexpr size_t kWaitingMax = 1'000;  // requests that wait for a connection

// A node that has taken over the address of a lost one closes the connections that are meant for that one. So the two must not share one.
std::string peer_key(BrokerId node, const io::Endpoint& at) {
  return fmt::format("{}@{}", node.v, to_string(at));
}

}  // namespace

struct Peers::Peer {
  struct Question {
    wire::ApiKey api;
    Bytes body;
    int64_t deadline_ms;
    Answer done;
  };

  BrokerId node = kNoBroker;
  std::shared_ptr<link::BrokerLink> link;
  // Sent when the connection is made: the Raft messages first.
  std::deque<Question> waiting;
  // Each has the id of its quorum. They are not encoded yet, because most are for nodes that are down.
  std::deque<std::pair<raft::Message, Uuid>> early;
};

Peers::~Peers() {
  close();
}

void Peers::set_address(BrokerId node, const io::Endpoint& at) {
  if (node == self_) return;
  const io::Endpoint old = std::exchange(addresses_[node], at);
  if (!ledger::same_address(old, at)) close_peer(peer_key(node, old));
}

const io::Endpoint* Peers::address_of(BrokerId node) const {
  const auto found = addresses_.find(node);
  return found == addresses_.end() ? nullptr : &found->second;
}

void Peers::forget(BrokerId node) {
  if (const auto old = addresses_.extract(node)) close_peer(peer_key(node, old.mapped()));
}

void Peers::release(const io::Endpoint& at) {
  close_peer(peer_key(kNoBroker, at));
}

void Peers::close_peer(const std::string& key) {
  const auto found = peers_.extract(key);
  if (!found) return;
  Peer& peer = *found.mapped();
  peer.link->close();
  for (Peer::Question& q : std::exchange(peer.waiting, {}))
    q.done(Error(ErrorCode::closed, "the node has another address"));
}

std::vector<ledger::NodeAddress> Peers::addresses() const {
  std::vector<ledger::NodeAddress> out;
  for (const auto& [node, at] : addresses_) out.push_back({node, at});
  return out;
}

const std::shared_ptr<Peers::Peer>& Peers::peer_at(BrokerId node, const io::Endpoint& at) {
  std::shared_ptr<Peer>& peer = peers_[peer_key(node, at)];
  if (!peer) {
    peer = std::make_shared<Peer>();
    peer->node = node;
    link::BrokerLink::Options o;
    o.client_id = fmt::format("node-{}", self_.v);
    o.connect_timeout_ms = env_.connect_timeout_ms;
    o.frame_bytes_max = kResponseBytesMax;
    if (node != kNoBroker) {
      o.backoff_ms = std::max<int64_t>(env_.backoff_ms, 1);
      o.backoff_max_ms = std::max(kBackoffMaxMs, env_.backoff_ms);
      o.reconnects = true;
    }
    o.login = env_.login;
    peer->link = std::make_shared<link::BrokerLink>(*env_.loop, *env_.network, *env_.clock, at, std::move(o));
    peer->link->on_news([this, of = peer.get()](link::PeerNews news) {
      if (of->node != kNoBroker && news_) news_(of->node, news);
    });
  }
  return peer;
}

void Peers::send(const std::vector<raft::Message>& messages) {
  if (closed_) return;
  for (const raft::Message& m : messages) {
    const auto at = addresses_.find(m.to);
    if (at == addresses_.end()) continue;
    const std::shared_ptr<Peer>& peer = peer_at(m.to, at->second);
    if (!peer->link->ready()) {
      if (!peer->link->may_connect()) continue;
      await_connection(peer);
      if (peer->early.size() == kEarlyMax) peer->early.pop_front();
      peer->early.emplace_back(m, quorum_);
      continue;
    }
    link::ClientConnection& connection = *peer->link->connection();
    if (connection.unsent_bytes() > kUnsentBytesMax) continue;
    connection.send_bytes_only(ledger::kRaftApi, 0, ledger::encode_raft_message(m, quorum_));
  }
}

void Peers::ask(BrokerId node, wire::ApiKey api, Bytes body, int64_t timeout_ms, Answer done) {
  const auto at = addresses_.find(node);
  if (closed_ || at == addresses_.end()) {
    done(Error(closed_ ? ErrorCode::closed : ErrorCode::not_found,
               fmt::format("no address of node {} is known", node.v)));
    return;
  }
  ask_peer(peer_at(node, at->second), api, std::move(body), timeout_ms, std::move(done));
}

void Peers::ask_address(const io::Endpoint& at, wire::ApiKey api, Bytes body, int64_t timeout_ms,
                        Answer done) {
  if (closed_) {
    done(Error(ErrorCode::closed, "stopping"));
    return;
  }
  ask_peer(peer_at(kNoBroker, at), api, std::move(body), timeout_ms, std::move(done));
}

void Peers::ask_peer(const std::shared_ptr<Peer>& peer, wire::ApiKey api, Bytes body, int64_t timeout_ms,
                     Answer done) {
  if (peer->link->ready()) return transmit(*peer, api, body, timeout_ms, std::move(done));
  if (peer->waiting.size() >= kWaitingMax || !peer->link->may_connect()) {
    // Answered later, not within this call: a caller that asks again at once must not spin.
    env_.loop->post([done = std::move(done), to = peer->link->name()] {
      done(Error(ErrorCode::closed, "no connection to " + to));
    });
    return;
  }
  await_connection(peer);
  peer->waiting.push_back({api, std::move(body), env_.clock->now().mono_ms + timeout_ms, std::move(done)});
}

// The answer to a request to join tells the operator which cluster was reached.
void Peers::transmit(const Peer& peer, wire::ApiKey api, ByteView body, int64_t timeout_ms,
                     Answer done) const {
  const bool is_for_anyone = peer.node == kNoBroker || api == ledger::kJoinApi;
  peer.link->connection()->send_bytes(api, 0, body, timeout_ms, std::move(done),
                                      is_for_anyone ? "" : link::Addressee{peer.node, quorum_}.id_suffix());
}

size_t Peers::unsent_bytes(BrokerId node) const {
  const auto at = addresses_.find(node);
  const auto found = at == addresses_.end() ? peers_.end() : peers_.find(peer_key(node, at->second));
  if (found == peers_.end()) return 0;
  const Peer& peer = *found->second;
  size_t bytes = peer.link->ready() ? peer.link->connection()->unsent_bytes() : 0;
  for (const Peer::Question& q : peer.waiting) bytes += q.body.size();
  return bytes;
}

// Connects. Call it before something is added to what waits for the connection.
void Peers::await_connection(const std::shared_ptr<Peer>& peer) {
  if (!peer->waiting.empty() || !peer->early.empty()) return;  // flush() will be called
  peer->link->when_ready([this, weak = std::weak_ptr<Peer>(peer)](const Status& connected) {
    if (const auto waiting = weak.lock()) flush(*waiting, connected);
  });
}

void Peers::flush(Peer& peer, const Status& connected) {
  std::deque<Peer::Question> waiting = std::exchange(peer.waiting, {});
  const auto early = std::exchange(peer.early, {});
  if (!connected.ok()) {
    for (Peer::Question& q : waiting) q.done(connected.error());
    return;
  }
  for (const auto& [message, quorum] : early) {
    if (peer.link->ready())
      peer.link->connection()->send_bytes_only(ledger::kRaftApi, 0,
                                               ledger::encode_raft_message(message, quorum));
  }
  const int64_t now_ms = env_.clock->now().mono_ms;
  for (Peer::Question& q : waiting) {
    if (q.deadline_ms <= now_ms || !peer.link->ready()) {
      q.done(Error(ErrorCode::timed_out, "no connection in time"));
      continue;
    }
    transmit(peer, q.api, q.body, q.deadline_ms - now_ms, std::move(q.done));
  }
}

void Peers::close() {
  if (std::exchange(closed_, true)) return;
  for (auto& [key, peer] : std::exchange(peers_, {})) {
    peer->link->close();
    for (Peer::Question& q : std::exchange(peer->waiting, {})) q.done(Error(ErrorCode::closed, "stopping"));
  }
}

}  // namespace millrace::broker
