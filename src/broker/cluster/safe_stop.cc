#include "broker/cluster/safe_stop.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "meta/min_insync.h"

namespace millrace::broker {
namespace {

constexpr int64_t kSafeStopStepMs = 100;
// Without a leader, no replica can rejoin an ISR, and the recovery of the quorum needs a restart.
constexpr int64_t kLeaderlessStopMs = 10'000;
// A node that has been silent for a shorter time may only be stalled or restarting.
constexpr int64_t kShutDownSilenceMs = 30'000;
constexpr int64_t kUsualStopWaitMs = 1'000;  // a shorter wait is not logged

}  // namespace

// --- the node that stops ---

void SafeStop::await_permission(std::function<void()> done) {
  ASSERT(!done_);
  if (!config_.has_peers()) return done();
  done_ = std::move(done);
  began_ms_ = answered_ms_ = env_.clock->now().mono_ms;
  ask();
}

void SafeStop::ask() {
  if (stopping_) return;
  ledger::MemberRequest request = quorum_.member_request();
  request.is_stopping = !done_;
  if (ledger_.leading()) return on_reply(on_request(request));
  quorum_.ask_leader(ledger::kSafeStopApi, request,
                     [this](const ledger::JoinReply& reply) { on_reply(reply); });
}

void SafeStop::on_reply(const ledger::JoinReply& reply) {
  if (stopping_) return;
  env_.control_loop->call_after(kSafeStopStepMs, [this] { ask(); });
  if (!done_) return;
  if (ends_waiting(reply)) {
    obstacle_.clear();
    return std::exchange(done_, nullptr)();
  }
  obstacle_ = "this node is waiting to stop, because " + reply.message;
  const int64_t now_ms = env_.clock->now().mono_ms;
  if (uint64_t held_back = 0; now_ms - began_ms_ >= kUsualStopWaitMs && complaints_.admit(now_ms, held_back))
    trace_.info("{}; SIGINT stops it now", obstacle_);
}

bool SafeStop::ends_waiting(const ledger::JoinReply& reply) {
  if (reply.error == ErrorCode::none) return true;
  const int64_t now_ms = env_.clock->now().mono_ms;
  if (reply.error == ErrorCode::not_enough_replicas) answered_ms_ = now_ms;
  const bool is_over = now_ms - began_ms_ >= config_.setting_int({}, "controlled.shutdown.wait.ms");
  if (!is_over && now_ms - answered_ms_ < kLeaderlessStopMs) return false;
  trace_.warn("this node has waited for {} ms and stops now, although {}", now_ms - began_ms_, reply.message);
  return true;
}

// --- the leader ---

void SafeStop::on_leader() {
  applicants_.clear();
  leader_changed_ms_ = env_.clock->now().mono_ms;
}

ledger::JoinReply SafeStop::on_request(const ledger::MemberRequest& request) {
  if (const Status own = quorum_.check(request); !own.ok()) return {own.code(), own.error().message};
  if (!ledger_.runner().membership().contains(request.node))
    return {ErrorCode::not_controller, "it does not follow the metadata log"};
  const int64_t now_ms = env_.clock->now().mono_ms;
  std::erase_if(applicants_,
                [&](const auto& entry) { return now_ms - entry.second.last_asked_ms > lease_ms(); });
  Applicant& applicant = applicants_.try_emplace(request.node, Applicant{now_ms}).first->second;
  applicant.last_asked_ms = now_ms;
  const std::string obstacle = request.is_stopping ? "" : find_obstacle(request.node);
  applicant.permitted = obstacle.empty();
  return {applicant.permitted ? ErrorCode::none : ErrorCode::not_enough_replicas, obstacle};
}

std::set<BrokerId> SafeStop::responsive_nodes(int64_t since_ms) const {
  std::set<BrokerId> nodes{config_.node_id};
  for (const raft::PeerStatus& peer : ledger_.runner().peers()) {
    if (peer.answered_mono_ms >= since_ms) nodes.insert(peer.node);
  }
  return nodes;
}

std::string SafeStop::find_obstacle(BrokerId node) const {
  const int64_t now_ms = env_.clock->now().mono_ms;
  if (now_ms - leader_changed_ms_ < lease_ms()) return "the active controller has just changed";
  const auto is_permitted = [this](BrokerId id) {
    return applicants_.contains(id) && applicants_.at(id).permitted;
  };

  // If the whole cluster is being shut down, waiting cannot help. The leader stays until it has answered the others.
  const int64_t since_ms = now_ms - kShutDownSilenceMs;
  std::set<BrokerId> running = responsive_nodes(since_ms < leader_changed_ms_ ? INT64_MIN : since_ms);
  running.erase(node);
  if (std::ranges::all_of(running, [this](BrokerId id) { return applicants_.contains(id); }))
    return node != config_.node_id || std::ranges::all_of(running, is_permitted)
               ? ""
               : "the other nodes stop first";

  // A node that crashed just before the request is still in its ISRs, so only later answers count.
  std::set<BrokerId> remaining =
      responsive_nodes(std::max(applicants_.at(node).first_asked_ms, now_ms - config_.election_timeout_ms));
  remaining.erase(node);
  std::erase_if(remaining, is_permitted);
  const std::string obstacle = quorum_obstacle(node, remaining);
  return obstacle.empty() ? partition_obstacle(node, remaining) : obstacle;
}

std::string SafeStop::quorum_obstacle(BrokerId node, const std::set<BrokerId>& remaining) const {
  const raft::VoterSet& members = ledger_.runner().membership();
  // One or two voters can never spare one, unless a third is expected to join.
  if (members.voters.size() < 3 && !auto_join_.expects_three_voters()) return {};
  std::set<BrokerId> voting;
  if (members.is_voter(config_.node_id)) voting.insert(config_.node_id);
  for (const raft::PeerStatus& peer : ledger_.runner().peers()) {
    if (peer.votes) voting.insert(peer.node);
  }
  if (!voting.contains(node)) return {};
  std::erase_if(voting, [&](BrokerId id) { return !remaining.contains(id); });
  if (2 * voting.size() > members.voters.size()) return {};
  return fmt::format("the metadata quorum would have only {} of its {} voters", voting.size(),
                     members.voters.size());
}

std::string SafeStop::partition_obstacle(BrokerId node, const std::set<BrokerId>& remaining) const {
  const meta::Image& image = ledger_.controller()->image();
  control::TopicRules rules(meta::ConfigView(image, config_.node_id, *config_.settings));
  std::string obstacle;
  ledger_.controller()->index().replicas_on(node).scan([&](const control::PartitionKey& key) {
    const meta::Topic& topic = *image.topic(key.topic);
    const meta::Partition& partition = *image.partition(key.topic, key.partition);
    const size_t needed = meta::min_insync_replicas(rules.of(topic).min_insync, partition);
    // A partition that needs all its replicas would delay every stop in vain.
    if (!std::ranges::contains(partition.isr, node) || partition.replicas.size() <= needed) return true;
    const auto left =
        std::ranges::count_if(partition.isr, [&](BrokerId id) { return remaining.contains(id); });
    if (std::cmp_greater_equal(left, needed)) return true;
    obstacle = fmt::format("{}-{} would have only {} of the {} in-sync replicas that it needs", topic.name,
                           key.partition.v, left, needed);
    return false;
  });
  return obstacle;
}

}  // namespace millrace::broker
