#include "broker/quorum/auto_join.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/quorum/founding.h"

namespace millrace::broker {
namespace {

constexpr int64_t kAutoJoinStepMs = 250;

}  // namespace

AutoJoin::AutoJoin(const BrokerEnvironment& env, const BrokerConfig& config, Quorum& quorum,
                   MetadataLedger& metadata)
    : env_(env),
      config_(config),
      quorum_(quorum),
      ledger_(metadata),
      enabled_(config.setting_bool({}, "controller.quorum.auto.join.enable") && is_named_as_voter(config)) {}

void AutoJoin::step() {
  if (!enabled_ || stopping_ || ledger_.failed()) return;
  const ledger::RaftRunner& raft = ledger_.runner();
  const bool is_committed = raft.core()->log().membership_index() <= raft.commit_index();
  if (is_committed && raft.membership().is_voter(config_.node_id)) wants_vote_ = !raft.may_vote();
  if (!wants_vote_) {
    env_.control_loop->call_after(config_.election_timeout_ms, [this] { step(); });
    return;
  }
  quorum_.ask_leader(ledger::kAutoJoinApi, quorum_.member_request(), [this](const ledger::JoinReply& reply) {
    if (stopping_) return;
    obstacle_ = reply.message;
    env_.control_loop->call_after(kAutoJoinStepMs, [this] { step(); });
  });
}

std::string AutoJoin::missing_vote() const {
  const ledger::RaftRunner& raft = ledger_.runner();
  if (!raft.started() || ledger_.failed()) return {};
  if (wants_vote_)
    return "this node is waiting for a vote in the metadata quorum" +
           (obstacle_.empty() ? "" : ": " + obstacle_);
  if (!raft.membership().is_voter(config_.node_id) || raft.may_vote()) return {};
  return fmt::format(
      "this node has a new directory and no vote in the metadata quorum: mount its old disk, or run "
      "`millrace "
      "cluster replace {}`",
      config_.node_id.v);
}

bool AutoJoin::expects_three_voters() const {
  return enabled_ && (config_.voters.empty() ? config_.bootstrap.size() : config_.voters.size()) >= 3;
}

ledger::JoinReply AutoJoin::on_request(const ledger::MemberRequest& request) {
  if (const Status own = quorum_.check(request); !own.ok()) return {own.code(), own.error().message};
  const QuorumDescription quorum = *quorum_.describe();
  const auto find = [&](bool voter) {
    return std::ranges::find_if(quorum.replicas,
                                [&](const auto& r) { return r.node == request.node && r.voter == voter; });
  };
  // A second process with the id of a working voter is not listed, because it does not get that voter's messages.
  const auto observer = find(false);
  if (observer == quorum.replicas.end() || observer->directory != request.directory ||
      observer->end < quorum.committed)
    return {ErrorCode::none, "it has not caught up with the metadata log"};
  if (const auto lost = find(true); lost != quorum.replicas.end()) {
    change_voters(raft::ChangeKind::remove, *lost);
  } else {
    change_voters(raft::ChangeKind::promote_learner, *observer);
  }
  return {ErrorCode::none, last_failure_};
}

void AutoJoin::change_voters(raft::ChangeKind kind, const QuorumDescription::Replica& replica) {
  if (std::exchange(changing_, true)) return;
  quorum_.change_voters(kind, replica.node, replica.directory, [this, kind, replica](const Status& changed) {
    changing_ = false;
    last_failure_ = changed.ok() ? "" : changed.error().message;
    if (!changed.ok() || stopping_) return;
    const bool removed = kind == raft::ChangeKind::remove;
    trace_.warn("node {} {} with directory {} (controller.quorum.auto.join.enable)", replica.node.v,
                removed ? "no longer votes" : "now votes", replica.directory.to_string());
  });
}

}  // namespace millrace::broker
