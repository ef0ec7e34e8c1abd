#include "broker/backup/cut_participant.h"

#include <fmt/format.h>

#include "broker/request/view_publisher.h"
#include "broker/transactions/txn_shards.h"

namespace millrace::broker {
namespace {

constexpr size_t kHoldsMax = 1'000;
constexpr int64_t kMarkersStepMs = 2;

/// Names a commit that has not reached a partition of `topics`, or of any topic if that is empty. A missing abort marker does no
/// harm, because a copy aborts the transactions that are open at its cut.
std::string missing_marker(const txn::Response& prepared, const meta::Image& image,
                           const std::set<Uuid>& topics) {
  for (const auto& [id, transaction] : prepared.transactions) {
    if (!transaction.commits()) continue;
    for (const txn::TopicPartition& partition : transaction.partitions) {
      const meta::Topic* topic = image.topic(partition.topic);
      if (topics.empty() || topic == nullptr || topics.contains(topic->id))
        return fmt::format("the transaction of '{}' is committed, but {}-{} does not have its marker yet", id,
                           partition.topic, partition.partition);
    }
  }
  return {};
}

}  // namespace

tier::CutMessage CutParticipant::on_request(const tier::CutMessage& request) {
  using Step = tier::CutMessage::Step;
  update_holds();
  tier::CutMessage reply{request.step};
  if (request.step == Step::hold) {
    if (holds_.size() >= kHoldsMax) return {};
    const Hold& held = hold(request);
    reply.positions = held.finished;
    if (!held.missing.empty()) reply.problem = held.missing.begin()->second;
  } else if (request.step == Step::note) {
    reply.positions = uploads_.note(request.id, request.topics);
  } else if (request.step == Step::release) {
    if (holds_.erase(request.id) == 0) return {};
    update_holds();
  } else if (request.step == Step::upload) {
    reply = uploads_.hurry(request.id, request.positions);
  } else if (request.step == Step::reconcile) {
    reply.positions = uploads_.reconciled(request.topics);
  } else if (request.step == Step::renew) {
    if (!uploads_.renew(request.positions)) return {};
  }
  return reply;
}

bool CutParticipant::holds_commits() const {
  const int64_t until_ms = held_until_ms_;
  return until_ms != 0 && env_.clock->now().mono_ms < until_ms;
}

void CutParticipant::update_holds() {
  const int64_t now_ms = env_.clock->now().mono_ms;
  std::erase_if(holds_, [&](const auto& entry) { return entry.second.until_ms <= now_ms; });
  int64_t until_ms = 0;
  for (const auto& [id, held] : holds_) until_ms = std::max(until_ms, held.until_ms);
  held_until_ms_ = until_ms;
}

const CutParticipant::Hold& CutParticipant::hold(const tier::CutMessage& request) {
  const auto [at, is_new] = holds_.try_emplace(request.id, Hold{env_.clock->now().mono_ms + kHoldMs});
  if (!is_new) return at->second;
  at->second.topics.insert_range(request.topics);
  held_until_ms_ = at->second.until_ms;
  for (const RunnerRef& runner :
       local_runners<ledger::RunnerBase>(views_.newest(), CoordinatorType::transaction))
    await_markers(request.id, tier_key_of(runner->partition())).spawn();
  return at->second;
}

tier::Task<> CutParticipant::await_markers(uint64_t id, meta::TierKey key) {
  while (true) {
    const RunnerRef runner = runner_of(views_.newest(), CoordinatorType::transaction, key.partition.v);
    const meta::Partition* state = views_.image().partition(key.topic_id, key.partition);
    if (!runner || state == nullptr) co_return {};
    const LeaderEpoch epoch = state->leader_epoch;
    const Result<txn::Response> prepared =
        co_await tier::Callback<txn::Response>([&](tier::Done<txn::Response> done) {
          ask_for_prepared(*env_.control_loop, runner, std::move(done));
        });
    update_holds();
    const auto held = holds_.find(id);
    if (held == holds_.end()) co_return {};
    if (prepared) {
      std::string missing = missing_marker(*prepared, views_.image(), held->second.topics);
      if (missing.empty()) {
        held->second.missing.erase(key);
        held->second.finished[key].cut.leader_epoch = epoch;
        co_return {};
      }
      held->second.missing[key] = std::move(missing);
    }
    CO_TRY(co_await tier::sleep_for(*env_.control_loop, kMarkersStepMs));
  }
}

}  // namespace millrace::broker
