#include "client/connections.h"

#include <algorithm>
#include <set>
#include <tuple>

#include "link/client_session.h"
#include "wire/messages/describe_cluster.h"
#include "wire/messages/metadata.h"

namespace millrace::client {
namespace {

// A client leaves a paused broker after at most kOverdueMs + kStepMs + kSilentMs, and another kStepMs for each
// further address that does not answer.
constexpr int64_t kOverdueMs = 500;  // a request without a response causes probes after this time
constexpr int64_t kSilentMs = 500;   // a broker is not healthy while its probe is unanswered for this long
constexpr int64_t kStepMs = 250;     // between two looks at the requests, or two probes of a search
constexpr int64_t kProbeValidMs = 1'000;
constexpr int64_t kSearchGraceMs = 1'000;  // for unanswered probes, if the search has a fallback
constexpr int64_t kDoubtMs = 10'000;       // a broker that failed is tried last for this long
constexpr int64_t kErrorsMs = 500;
constexpr int64_t kErrorsGapMs = 2'500;  // errors that are further apart are not a series
constexpr int64_t kClosedUnansweredMax = 4;

// Another broker would not help.
bool is_rejection(ErrorCode code) {
  return link::is_login_error(code) || code == ErrorCode::inconsistent_cluster_id;
}

template <class Request>
Result<int16_t> highest_version(const link::BrokerLink& link, int16_t lowest) {
  return link.ranges().choose(Request::kApiKey, lowest, Request::kMaxVersion, link.name());
}

}  // namespace

// One call of choose(). It probes one more address every kStepMs, and at once when a probe fails.
struct Connections::Search {
  bool controller = false;
  int64_t deadline_ms = 0;
  Done<Peer*> done;  // empty after the end
  std::vector<const Peer*> tried{};
  size_t unanswered = 0;
  int64_t last_probe_ms = 0;
  Peer* fallback = nullptr;  // a broker that answered, but is not healthy or not the wanted controller
  std::string complaints{};
  io::TimerId timer = 0;
};

Connections::Connections(io::Loop& loop, io::Network& network, const io::Clock& clock,
                         const ClientOptions& options, ClusterView& view,
                         std::function<void(int32_t)> on_fenced)
    : loop_(loop),
      network_(network),
      clock_(clock),
      options_(options),
      view_(view),
      on_fenced_(std::move(on_fenced)) {}

Connections::~Connections() {
  life_.reset();
  if (watch_timer_ != 0) loop_.cancel(watch_timer_);
  for (auto& [address, peer] : peers_) {
    for (auto& [purpose, link] : peer.links) link->close();
  }
}

// --- connections ---

bool Connections::Peer::connected() const {
  const auto found = links.find(Purpose::any);
  return found != links.end() && found->second->ready();
}

Connections::Peer& Connections::peer_at(const io::Endpoint& endpoint) {
  const auto [at, added] = peers_.try_emplace(to_string(endpoint));
  if (added) at->second.endpoint = endpoint;
  return at->second;
}

Link Connections::link_to(Peer& peer, Purpose purpose) {
  Link& link = peer.links[purpose];
  if (link == nullptr) {
    link::BrokerLink::Options o;
    o.client_id = options_.client_id;
    o.connect_timeout_ms = options_.connect_timeout_ms;
    o.frame_bytes_max = options_.frame_bytes_max;
    o.login = options_.login;
    o.negotiation = {options_.software_version, options_.request_timeout_ms, options_.check_cluster};
    link = std::make_shared<link::BrokerLink>(loop_, network_, clock_, peer.endpoint, std::move(o));
  }
  return link;
}

Link Connections::idle_link_to(Peer& peer) {
  const bool busy = peer.connected() && link_to(peer, Purpose::any)->connection()->outstanding() > 0;
  return link_to(peer, busy ? Purpose::probe : Purpose::any);
}

void Connections::reach(const BrokerInfo& broker, Purpose purpose, Done<Link> done) {
  Peer& peer = peer_at(broker.endpoint);
  peer.id = broker.id;
  const Link link = link_to(peer, purpose);
  if (link->ready()) return done(link);
  const auto fail = [id = broker.id, address = link->name(), done](const Error& why) {
    if (is_rejection(why.code)) return done(why);
    done(Error(ErrorCode::closed, "broker " + std::to_string(id) + " advertises " + address +
                                      ", which does not answer: " + why.message));
  };
  const uint64_t number = watch({.link = link, .give_up = fail});
  link->when_ready(
      [this, life = std::weak_ptr(life_), number, link, purpose, fail, done](const Status& ready) {
        if (life.expired()) return;
        if (ready.ok() && purpose == Purpose::fetch) ++fetch_connections_;
        if (!unwatch(number)) return;
        ready.ok() ? done(link) : fail(ready.error());
      });
}

void Connections::reach_any(bool controller, int64_t deadline_ms, Done<Link> done) {
  choose(controller, deadline_ms, [this, done = std::move(done)](Result<Peer*> peer) {
    if (!peer.ok()) return done(std::move(peer).error());
    const Link link = link_to(**peer, Purpose::any);
    link->when_ready([life = std::weak_ptr(life_), link, done](const Status& ready) {
      if (!life.expired()) ready.ok() ? done(link) : done(ready.error());
    });
  });
}

Status Connections::check_admitted(ErrorCode outcome, const std::string& peer) {
  if (outcome == ErrorCode::none) ever_answered_ = true;
  if (outcome != ErrorCode::closed || ever_answered_ || options_.login) return {};
  // All requests of a lost connection fail together, and they count as one.
  loop_.post([this, life = std::weak_ptr(life_), count = closed_unanswered_ + 1] {
    if (!life.expired()) closed_unanswered_ = count;
  });
  if (closed_unanswered_ < kClosedUnansweredMax) return {};
  return Error(outcome, peer + std::string(link::kClosedWithoutLogin));
}

bool Connections::worth_retrying() const {
  return ever_reached_ && (ever_answered_ || closed_unanswered_ < kClosedUnansweredMax);
}

// --- probes ---

void Connections::probe(Peer& peer, std::function<void(const Status&)> done) {
  if (done) peer.probe_waiters.push_back(std::move(done));
  if (peer.probing_since_ms) return;
  peer.probing_since_ms = now_ms();
  const Link link = idle_link_to(peer);
  link->when_ready([this, life = std::weak_ptr(life_), &peer, link](const Status& ready) {
    if (life.expired()) return;
    if (!ready.ok()) return end_probe(peer, false, ready);
    ever_reached_ = true;
    // Version 0 would list all topics. A listener without Metadata may still serve the caller's request.
    const Result<int16_t> version = highest_version<wire::MetadataRequest>(*link, 1);
    if (!version.ok()) return end_probe(peer, true, {});
    wire::MetadataRequest request;
    request.topics.emplace();
    link->connection()->send(*version, request, options_.request_timeout_ms,
                             [this, life, &peer, link](const Result<wire::MetadataResponse>& answer) {
                               if (!life.expired()) take_probe(peer, answer);
                             });
  });
}

void Connections::take_probe(Peer& peer, const Result<wire::MetadataResponse>& answer) {
  const std::string address = to_string(peer.endpoint);
  if (const Status admitted = check_admitted(answer.code(), address); !admitted.ok())
    return end_probe(peer, false, admitted);
  if (!answer.ok())
    return end_probe(peer, false, Error(answer.code(), address + ", Metadata: " + answer.error().message));
  const bool healthy = answer->error_code == 0 && answer->controller_id >= 0;
  // Outdated metadata is better than none: it has the addresses of the other brokers.
  if (healthy || view_.brokers().size() < 2) view_.update(*answer, false);
  if (healthy) none_healthy_ms_ = kNever;
  end_probe(peer, healthy, {});
}

void Connections::end_probe(Peer& peer, bool healthy, const Status& outcome) {
  peer.probing_since_ms.reset();
  peer.probed_ms = now_ms();
  peer.healthy = healthy;
  peer.doubted_ms = healthy ? kNever : now_ms();
  const std::weak_ptr life = life_;
  for (const auto& waiter : std::exchange(peer.probe_waiters, {})) {
    waiter(outcome);
    if (life.expired()) return;
  }
}

bool Connections::is_silent(const Peer& peer) const {
  return peer.probing_since_ms && now_ms() - *peer.probing_since_ms >= kSilentMs;
}

bool Connections::is_failing(const Peer& peer) const {
  return is_silent(peer) || (peer.doubted_ms == peer.probed_ms && now_ms() - peer.probed_ms < kProbeValidMs);
}

void Connections::probe_again() {
  for (auto& [address, peer] : peers_) peer.healthy = false;
}

void Connections::note_retriable_error() {
  const int64_t now = now_ms();
  if (now - std::exchange(last_error_ms_, now) > kErrorsGapMs) errors_since_ms_ = now;
  if (now - errors_since_ms_ < kErrorsMs || chosen_ == nullptr || view_.brokers().size() < 2) return;
  errors_since_ms_ = now;
  chosen_->doubted_ms = now;
  chosen_->healthy = false;
}

// --- the choice of a broker ---

std::vector<Connections::Peer*> Connections::candidates(bool controller) {
  std::vector<Peer*> all;
  const auto add = [&all](Peer& peer) {
    if (!std::ranges::contains(all, &peer)) all.push_back(&peer);
  };
  for (const auto& [id, broker] : view_.brokers()) {
    Peer& peer = peer_at(broker.endpoint);
    peer.id = id;
    add(peer);
  }
  for (const io::Endpoint& endpoint : options_.bootstrap) add(peer_at(endpoint));
  const int64_t now = now_ms();
  const auto rank = [&](const Peer* peer) {
    const int64_t doubted_ms = is_silent(*peer) ? now : std::max(peer->doubted_ms, now - kDoubtMs);
    return std::tuple(doubted_ms, !(controller && peer->id == view_.controller_id()), peer != chosen_,
                      !peer->connected());
  };
  std::ranges::stable_sort(all, {}, rank);
  return all;
}

void Connections::choose(bool controller, int64_t deadline_ms, Done<Peer*> done) {
  if (now_ms() - none_healthy_ms_ < kProbeValidMs && chosen_->connected()) return done(chosen_);
  Peer* const best = candidates(controller).front();
  const bool recent = now_ms() - best->probed_ms < kProbeValidMs || view_.brokers().size() == 1;
  if (best->healthy && recent && best->connected() && !is_silent(*best)) return done(chosen_ = best);
  advance(std::make_shared<Search>(Search{controller, deadline_ms, std::move(done)}));
}

void Connections::advance(const std::shared_ptr<Search>& search) {
  if (search->timer != 0) loop_.cancel(std::exchange(search->timer, 0));
  const std::vector<Peer*> all = candidates(search->controller);
  const auto next =
      std::ranges::find_if(all, [&](const Peer* p) { return !std::ranges::contains(search->tried, p); });
  const int64_t now = now_ms();
  // The first connection is awaited in any case: its error says more than a timeout.
  const bool late = ever_reached_ && now >= search->deadline_ms && !search->tried.empty();
  const bool exhausted = next == all.end() && search->unanswered == 0;
  const bool waited = next == all.end() && now - search->last_probe_ms >= kSearchGraceMs;
  if (search->fallback != nullptr && (late || exhausted || waited))
    return end_search(*search, search->fallback);
  if (exhausted)
    return end_search(*search, Error(ErrorCode::closed, "no broker can be reached: " + search->complaints));
  if (late) return end_search(*search, Error(ErrorCode::timed_out, "no broker answers in time"));

  const int64_t left_ms = search->deadline_ms - now;
  search->timer = loop_.call_after(left_ms > 0 ? std::min(left_ms, kStepMs) : kStepMs,
                                   [this, life = std::weak_ptr(life_), search] {
                                     search->timer = 0;
                                     if (!life.expired() && search->done) advance(search);
                                   });
  if (next == all.end()) return;
  Peer& peer = **next;
  search->tried.push_back(&peer);
  ++search->unanswered;
  search->last_probe_ms = now;
  probe(peer, [this, search, &peer](const Status& outcome) { on_probed(search, peer, outcome); });
}

void Connections::on_probed(const std::shared_ptr<Search>& search, Peer& peer, const Status& outcome) {
  if (!search->done) return;
  --search->unanswered;
  if (is_rejection(outcome.code())) return end_search(*search, outcome.error());
  if (peer.healthy) {
    // The first probe has only now shown which broker is the controller.
    const Peer* best = candidates(search->controller).front();
    if (!search->controller || best->id != view_.controller_id() ||
        std::ranges::contains(search->tried, best))
      return end_search(*search, &peer);
    search->fallback = &peer;
  } else if (!outcome.ok()) {
    search->complaints += (search->complaints.empty() ? "" : "; ") + outcome.error().message;
  } else if (search->fallback == nullptr) {
    search->fallback = &peer;
  }
  advance(search);
}

void Connections::end_search(Search& search, Result<Peer*> outcome) {
  if (search.timer != 0) loop_.cancel(std::exchange(search.timer, 0));
  if (outcome.ok()) {
    chosen_ = *outcome;
    if (!chosen_->healthy) none_healthy_ms_ = now_ms();
  }
  std::exchange(search.done, nullptr)(std::move(outcome));
}

// --- overdue responses ---

uint64_t Connections::watch(Watch request) {
  const int64_t due_ms = now_ms() + request.wait_ms + kOverdueMs;
  watched_.emplace(++watches_, Watched{std::move(request), due_ms});
  arm_watch();
  return watches_;
}

void Connections::arm_watch() {
  if (watch_timer_ != 0 || watched_.empty() || view_.brokers().size() < 2) return;
  watch_timer_ = loop_.call_after(kStepMs, [this, life = std::weak_ptr(life_)] {
    if (life.expired()) return;
    watch_timer_ = 0;
    arm_watch();
    look_at_overdue();
  });
}

void Connections::look_at_overdue() {
  const int64_t now = now_ms();
  std::vector<Peer*> overdue;
  for (const auto& [number, watched] : watched_) {
    if (watched.due_ms > now) continue;
    Peer* const peer = &peer_at(watched.request.link->endpoint());
    if (!std::ranges::contains(overdue, peer)) overdue.push_back(peer);
  }
  const bool trouble = std::ranges::any_of(overdue, [this](const Peer* p) { return is_failing(*p); });
  const std::weak_ptr life = life_;
  for (Peer* peer : overdue) {
    if (now - peer->probed_ms >= kSilentMs) probe(*peer, nullptr);
    if (life.expired()) return;
  }
  if (!trouble || std::exchange(leaving_, true)) return;
  choose(false, now + options_.request_timeout_ms, [this](const Result<Peer*>& other) {
    leaving_ = false;
    if (other.ok() && (*other)->healthy) leave_failing(**other);
  });
}

void Connections::leave_failing(Peer& healthy) {
  const std::weak_ptr life = life_;
  give_up([this](const Watch& w) { return w.movable && is_failing(peer_at(w.link->endpoint())); },
          "no response, and another broker answers");
  if (life.expired() || healthy.listing) return;
  // Not Metadata, which names a fenced broker for some seconds more.
  const Link link = idle_link_to(healthy);
  healthy.listing = true;
  link->when_ready([this, life, &healthy, link](const Status& ready) {
    if (life.expired()) return;
    const Result<int16_t> version = highest_version<wire::DescribeClusterRequest>(*link, 0);
    healthy.listing = ready.ok() && version.ok();
    if (!healthy.listing) return;
    link->connection()->send(
        *version, wire::DescribeClusterRequest(), options_.request_timeout_ms,
        [this, life, &healthy, link](const Result<wire::DescribeClusterResponse>& answer) {
          if (life.expired()) return;
          healthy.listing = false;
          if (answer.ok() && answer->error_code == 0) leave_fenced(*answer);
        });
  });
}

void Connections::leave_fenced(const wire::DescribeClusterResponse& cluster) {
  std::set<int32_t> live;
  for (const auto& broker : cluster.brokers) live.insert(broker.broker_id);
  std::vector<Peer*> fenced;
  for (auto& [address, peer] : peers_) {
    if (peer.id && !live.contains(*peer.id) && is_failing(peer)) fenced.push_back(&peer);
  }
  const std::weak_ptr life = life_;
  for (Peer* peer : fenced) {
    on_fenced_(*peer->id);
    // A link that is still connecting outlives this call. The callback of each request must therefore hold its link: one
    // that is destroyed drops its callbacks, and the peer would never be probed again.
    const auto links = std::exchange(peer->links, {});
    give_up([&](const Watch& w) { return &peer_at(w.link->endpoint()) == peer; },
            "no response, and the cluster has fenced broker " + std::to_string(*peer->id));
    for (const auto& [purpose, link] : links) link->close();
    if (life.expired()) return;
  }
}

void Connections::give_up(const std::function<bool(const Watch&)>& chosen, const std::string& why) {
  std::vector<std::function<void(Error)>> callbacks;
  for (auto at = watched_.begin(); at != watched_.end();) {
    if (!chosen(at->second.request)) {
      ++at;
      continue;
    }
    callbacks.push_back(std::move(at->second.request.give_up));
    at = watched_.erase(at);
  }
  const std::weak_ptr life = life_;
  for (const auto& callback : callbacks) {
    callback(Error(ErrorCode::timed_out, why));
    if (life.expired()) return;
  }
}

}  // namespace millrace::client
