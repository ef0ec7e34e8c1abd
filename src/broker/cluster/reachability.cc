#include "broker/cluster/reachability.h"

#include <algorithm>
#include <utility>

#include "broker/cluster/controller_channel.h"
#include "broker/cluster/membership.h"
#include "broker/request/view_publisher.h"
#include "ledger/quorum_messages.h"

namespace millrace::broker {
namespace {

// A broker that seems lost counts as alive again if the controller does not fence it within this time.
constexpr int64_t kGoneMs = 2'000;
constexpr int64_t kDoubtMs = 500;           // Metadata requests wait this long for a new leader
constexpr int64_t kRefusalHoldsMs = 5'000;  // kept this long in case this node becomes the controller

}  // namespace

Reachability::Reachability(const BrokerEnvironment& env, const BrokerConfig& config, ViewPublisher& views,
                           MetadataLedger& metadata, ControllerChannel& controller,
                           const BrokerRegistration& membership)
    : env_(env),
      config_(config),
      views_(views),
      ledger_(metadata),
      controller_(controller),
      membership_(membership) {}

// A refused connection means that the process is gone, though its machine answers: the controller need not
// wait for the end of its session. If this node does not lead the metadata log, it keeps the refusal: the
// lost node may have been the leader, and this one may be the next.
void Reachability::on_peer_news(BrokerId node, link::PeerNews news) {
  if (stopping_) return;
  if (news == link::PeerNews::reached) return unmark_gone(node);
  if (news == link::PeerNews::refused) ledger_.runner().node_gone(node);
  const meta::Broker* known = views_.image().broker(node);
  if (known == nullptr || known->fenced) return;
  mark_gone(node, known->epoch);
  if (news != link::PeerNews::refused) return;
  refusals_[node] = {known->epoch, env_.clock->now().mono_ms};
  report_refusals();
}

// After a broker has moved, its old address refuses connections until Discovery has found the new one. A different address
// alone does not show that, because a host can have two names.
void Reachability::on_quorum_news(BrokerId node, link::PeerNews news, const io::Endpoint* at) {
  if (news == link::PeerNews::reached) refusing_since_.erase(node);
  const meta::Broker* known = views_.image().broker(node);
  if (news == link::PeerNews::refused && known != nullptr && at != nullptr) {
    const bool has_restarted = refusing_since_.try_emplace(node, known->epoch).first->second != known->epoch;
    const bool is_registered_there = std::ranges::any_of(known->endpoints, [&](const meta::Endpoint& own) {
      return ledger::same_address({own.host, own.port}, *at);
    });
    if (has_restarted && !is_registered_there) return;
  }
  on_peer_news(node, news);
}

// Until the controller has fenced the broker, clients are not told that it leads anything: a client that is
// sent to a lost leader asks again only after a long time. If the broker answers after all, the mark is
// removed.
void Reachability::mark_gone(BrokerId node, BrokerEpoch epoch) {
  const int64_t now_ms = env_.clock->now().mono_ms;
  gone_until_[node] = now_ms + kGoneMs;
  if (views_.newest().live_broker(node) == nullptr) return;
  auto view = std::make_shared<View>(views_.newest());
  std::erase_if(view->gone, [&](const View::Gone& g) { return g.id == node; });
  view->gone.push_back({node, epoch, now_ms + kDoubtMs});
  views_.publish(std::move(view));
  arm_unmark(node);
}

void Reachability::unmark_gone(BrokerId node) {
  if (gone_until_.erase(node) == 0) return;
  auto view = std::make_shared<View>(views_.newest());
  if (std::erase_if(view->gone, [&](const View::Gone& g) { return g.id == node; }) == 0) return;
  views_.publish(std::move(view));
}

void Reachability::arm_unmark(BrokerId node) {
  env_.control_loop->call_after(kGoneMs, [this, node] {
    const auto until = gone_until_.find(node);
    if (until == gone_until_.end() || stopping_) return;
    if (env_.clock->now().mono_ms < until->second) return arm_unmark(node);
    unmark_gone(node);
  });
}

void Reachability::report_refusals() {
  if (!ledger_.leading() || (config_.is_broker && membership_.epoch().v < 0)) return;
  const BrokerId reporter = config_.is_broker ? config_.node_id : kNoBroker;
  const int64_t now_ms = env_.clock->now().mono_ms;
  for (const auto& [node, refusal] : std::exchange(refusals_, {})) {
    if (now_ms - refusal.at_ms > kRefusalHoldsMs) continue;
    controller_.ask(control::BrokerUnreachable{node, refusal.epoch, reporter, membership_.epoch()},
                    [this, refused = node](const Result<control::BrokerUnreachableReply>& r) {
                      if (r.ok() && r->fenced)
                        trace_.warn("broker {} refuses connections and was fenced", refused.v);
                    });
  }
}

}  // namespace millrace::broker
