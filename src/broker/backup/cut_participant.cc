#include "broker/backup/cut_participant.h"

#include "broker/request/view_publisher.h"
#include "broker/transactions/txn_shards.h"

namespace millrace::broker {
namespace {

constexpr size_t kHoldsMax = 1'000;
constexpr int64_t kMarkersStepMs = 2;

}  // namespace

tier::CutMessage CutParticipant::on_request(const tier::CutMessage& request) {
  using Step = tier::CutMessage::Step;
  update_holds();
  tier::CutMessage reply{request.step};
  if (request.step == Step::hold) {
    if (holds_.size() >= kHoldsMax) return {};
    reply.positions = hold(request.id).finished;
  } else if (request.step == Step::note) {
    reply.positions = positions_of(request.topics);
  } else if (request.step == Step::release) {
    if (holds_.erase(request.id) == 0) return {};
    update_holds();
  } else if (request.step == Step::upload) {
    reply.problem = uploads_.hurry(request.positions);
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

const CutParticipant::Hold& CutParticipant::hold(uint64_t id) {
  const auto [at, is_new] = holds_.try_emplace(id, Hold{env_.clock->now().mono_ms + kHoldMs});
  if (!is_new) return at->second;
  held_until_ms_ = at->second.until_ms;
  for (const RunnerRef& runner :
       local_runners<ledger::RunnerBase>(views_.newest(), CoordinatorType::transaction))
    await_markers(id, tier_key_of(runner->partition()));
  return at->second;
}

void CutParticipant::await_markers(uint64_t id, const meta::TierKey& key) {
  update_holds();
  const RunnerRef runner = runner_of(views_.newest(), CoordinatorType::transaction, key.partition.v);
  const meta::Partition* state = views_.image().partition(key.topic_id, key.partition);
  if (!holds_.contains(id) || !runner || state == nullptr) return;
  ask_for_prepared(
      *env_.control_loop, runner, [this, id, key, epoch = state->leader_epoch](bool may_have_some) {
        if (may_have_some)
          return void(
              env_.control_loop->call_after(kMarkersStepMs, [this, id, key] { await_markers(id, key); }));
        if (const auto held = holds_.find(id); held != holds_.end())
          held->second.finished[key].cut.leader_epoch = epoch;
      });
}

tier::CutPositions CutParticipant::positions_of(const std::vector<Uuid>& topics) const {
  tier::CutPositions positions;
  for (const Uuid& id : topics) {
    const HostedTopic* hosted = views_.newest().hosted_topic(id);
    if (hosted == nullptr) continue;
    for (const PartitionRef& partition : hosted->partitions) {
      if (!partition || uploads_.is_renewing({id, partition->name().partition})) continue;
      const LeaderEpoch epoch = partition->leader_epoch();
      const Result<partition::Offsets> offsets = partition->offsets({epoch});
      if (!offsets || !offsets->end_known) continue;
      const Offset end = offsets->high_watermark;
      // After a recovery with older metadata, the last record is in neither tier until the leader has reconciled them
      // with the store. A cut with a guess at its epoch would wait in vain for an upload of that history.
      if (const meta::TierRef tier = partition->config()->tier;
          tier && !tier->empty() && tier->end < end && end <= offsets->local_start)
        continue;
      const LeaderEpoch last_epoch =
          end > offsets->log_start ? partition->lookup().epoch_of(end - 1) : kNoLeaderEpoch;
      positions[{id, partition->name().partition}] = {offsets->log_start,
                                                      {offsets->last_stable, end, last_epoch, epoch}};
    }
  }
  return positions;
}

}  // namespace millrace::broker
