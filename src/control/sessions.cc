// Determines which brokers are alive, from heartbeats, refused connections and expired sessions, and updates
// the partitions that they hold.
//
// Order of records: a leaving broker first gives up its partitions and is fenced last; a returning broker is
// unfenced first. The records may therefore be split into entries at any point.

#include <algorithm>

#include "control/broker_epoch.h"
#include "control/controller.h"
#include "control/draft.h"
#include "meta/min_insync.h"

namespace millrace::control {
namespace {

// Damaged replicas that are handled per heartbeat of a broker: each costs a new leader epoch and a full copy.
constexpr size_t kGivenUpAtOnce = 16;

meta::BrokerChangeRecord change_of(const meta::Broker& broker) {
  meta::BrokerChangeRecord r;
  r.id = broker.id;
  r.epoch = broker.epoch;
  return r;
}

}  // namespace

// --- sessions ---

bool Controller::has_session(BrokerId broker, Now now) {
  if (alone_.contains(broker)) return false;
  auto at = sessions_.find(broker);
  if (at == sessions_.end()) {
    // A fenced broker without heartbeats is not alive. Any other broker may have sent them to an earlier
    // controller.
    const meta::Broker* known = image_.broker(broker);
    if (known == nullptr || known->fenced) return false;
    at = sessions_.emplace(broker, Session{now.mono_ms}).first;
  }
  return !at->second.awaits_fencing &&
         now.mono_ms - at->second.heard_mono_ms < view(image_).broker_number("broker.session.timeout.ms");
}

bool Controller::awaits_fencing(const PartitionKey& key) const {
  return std::ranges::any_of(image_.partition(key.topic, key.partition)->replicas, [this](BrokerId id) {
    const auto at = sessions_.find(id);
    return at != sessions_.end() && at->second.awaits_fencing;
  });
}

void Controller::expire_sessions(Draft& draft, TopicRules& rules, Now now, Ticked& out) {
  std::vector<BrokerId> lost;
  image_.brokers().for_each([&](BrokerId id, const meta::BrokerRef& b) {
    if (!b->fenced && !alone_.contains(id) && !has_session(id, now)) lost.push_back(id);
  });
  // A controller that handled a whole zone at once would answer no heartbeat for seconds.
  fenced_replicas_ = 0;
  for (const BrokerId b : lost) {
    sessions_[b].awaits_fencing = true;
    if (fenced_replicas_ >= limits_.fenced_replicas_per_tick) continue;
    fence(draft, rules, b, lost);
    out.fenced.push_back(b);
  }
  // The session of a fenced broker only prevents another process from registering with its id.
  const int64_t timeout = view(image_).broker_number("broker.session.timeout.ms");
  std::erase_if(sessions_, [&](const auto& s) {
    return (s.second.awaits_fencing || now.mono_ms - s.second.heard_mono_ms >= timeout) &&
           !std::ranges::contains(lost, s.first);
  });
  for (const auto& [id, s] : sessions_) {
    out.next_mono_ms = std::min(out.next_mono_ms, s.awaits_fencing ? now.mono_ms : s.heard_mono_ms + timeout);
  }
}

// --- coming and going ---

// The `others` leave the ISRs of `broker` in the same step. If they left one after the other, the last one would seem
// to have been the whole ISR for a moment, and only its copy would stay eligible.
void Controller::leave(Draft& draft, TopicRules& rules, BrokerId broker,
                       std::span<const BrokerId> others) const {
  index_.replicas_on(broker).for_each([&](const PartitionKey& key) {
    const meta::Partition& p = *draft.image().partition(key.topic, key.partition);
    if (p.leader != broker && !std::ranges::contains(p.isr, broker)) return;
    PartitionChange change(draft.image(), key.topic, key.partition, rules.of(*image_.topic(key.topic)));
    for (const BrokerId b : p.replicas) {
      if (b == broker || std::ranges::contains(others, b)) change.without(b);
    }
    if (auto record = change.build()) draft.add(std::move(*record));
  });
}

void Controller::fence(Draft& draft, TopicRules& rules, BrokerId broker, std::span<const BrokerId> others) {
  leave(draft, rules, broker, others);
  fenced_replicas_ += index_.replicas_on(broker).size();
  meta::BrokerChangeRecord change = change_of(*draft.image().broker(broker));
  change.fenced = true;
  draft.add(std::move(change));
  sessions_.erase(broker);
}

void Controller::unfence(Draft& draft, TopicRules& rules, BrokerId broker) const {
  meta::BrokerChangeRecord unfenced = change_of(*draft.image().broker(broker));
  unfenced.fenced = false;
  draft.add(std::move(unfenced));
  index_.leaderless().for_each([&](const PartitionKey& key) {
    const meta::Partition& p = *draft.image().partition(key.topic, key.partition);
    if (!std::ranges::contains(p.replicas, broker)) return;
    PartitionChange change(draft.image(), key.topic, key.partition, rules.of(*image_.topic(key.topic)));
    if (auto record = change.build()) draft.add(std::move(*record));
  });
}

// The committed records in an offline directory are assumed to be intact: once it can be read again (a cable,
// a mount, a machine that was switched off), its replicas may lead. Until then they may not.
void Controller::lose_directories(Draft& draft, TopicRules& rules, BrokerId broker,
                                  const std::vector<Uuid>& gone) const {
  meta::BrokerChangeRecord less = change_of(*draft.image().broker(broker));
  std::vector<Uuid> left = draft.image().broker(broker)->log_dirs;
  std::erase_if(left, [&](const Uuid& d) { return std::ranges::contains(gone, d); });
  less.log_dirs = std::move(left);
  draft.add(std::move(less));
  index_.replicas_on(broker).for_each([&](const PartitionKey& key) {
    const meta::Partition& p = *draft.image().partition(key.topic, key.partition);
    if (!std::ranges::contains(gone, p.directory_of(broker))) return;
    PartitionChange change(draft.image(), key.topic, key.partition, rules.of(*image_.topic(key.topic)));
    if (auto record = change.without(broker).build()) draft.add(std::move(*record));
  });
}

// According to the broker's last heartbeat to this controller.
bool Controller::is_healthy(BrokerId broker, const PartitionKey& key) const {
  const auto at = sessions_.find(broker);
  return at != sessions_.end() && at->second.told_damage && !at->second.damaged.contains(key);
}

// A damaged replica leaves the ISR, and the partition gets a new leader epoch even if its leader stays.
// Everything that the replica has reported about its log, including messages in transit, then belongs to an
// old epoch, so its broker may delete the log as soon as it has the new epoch. This requires that the other
// healthy replicas in sync are at least min.insync.replicas, or all healthy ones there are: until then the
// records of the damaged replica count. A damaged leader is replaced by a healthy replica in sync in any
// case: replicas that are not in sync can copy from that one.
void Controller::give_up_damaged(Draft& draft, TopicRules& rules, BrokerId broker,
                                 const std::vector<DamagedReplica>& damaged) const {
  size_t changed = 0;
  for (const DamagedReplica& replica : damaged) {
    const PartitionKey& key = replica.partition;
    const meta::Partition* p = draft.image().partition(key.topic, key.partition);
    if (p == nullptr || !std::ranges::contains(p->replicas, broker)) continue;
    // The report is about an earlier epoch: it was handled already, or the broker repeats it once it has this
    // epoch.
    if (p->leader_epoch != replica.leader_epoch || p->leader == kNoBroker || p->leader_recovering) continue;
    std::vector<BrokerId> in_sync;  // the other replicas that are healthy and in sync
    size_t others = 0;              // the other replicas that are in sync, or should be
    for (const BrokerId b : p->replicas) {
      const bool synced = std::ranges::contains(p->isr, b);
      if (b == broker || (synced && !is_healthy(b, key))) continue;
      if (synced) in_sync.push_back(b);
      if (synced || !std::ranges::contains(p->adding_replicas, b)) ++others;
    }
    const PartitionRules& rule = rules.of(*draft.image().topic(key.topic));
    const bool enough = in_sync.size() >= std::min(meta::min_insync_replicas(rule.min_insync, *p), others);
    if (in_sync.empty() || (!enough && p->leader != broker)) continue;
    PartitionChange change(draft.image(), key.topic, key.partition, rule);
    if (enough) change.without(broker).mark_lossy(broker);
    if (!std::ranges::contains(in_sync, p->leader)) change.lead_by_one_of(in_sync);
    auto record = change.bump_leader_epoch().build();
    if (!record) continue;
    draft.add(std::move(*record));
    if (++changed == kGivenUpAtOnce) return;
  }
}

// First the broker's leaderships move and it leaves every ISR. It may stop when it leads nothing and every
// other live broker has applied that.
void Controller::step_shutdown(Draft& draft, TopicRules& rules, const meta::Broker& broker,
                               BrokerHeartbeatReply& reply) {
  if (broker.fenced) {
    reply.should_shutdown = true;
    return;
  }
  if (!broker.in_controlled_shutdown) {
    leave(draft, rules, broker.id);
    meta::BrokerChangeRecord change = change_of(broker);
    change.in_controlled_shutdown = true;
    draft.add(std::move(change));
    return;
  }
  if (index_.led_by(broker.id) > 0) {
    leave(draft, rules, broker.id);  // an earlier controller did not finish this
    return;
  }
  const auto at = milestones_.find(broker.id);
  const LogIndex since = at == milestones_.end() ? began_at_ : at->second.shutting_down;
  bool all_know = true;
  image_.brokers().for_each([&](BrokerId id, const meta::BrokerRef& b) {
    if (id == broker.id || b->fenced || alone_.contains(id)) return;
    const auto s = sessions_.find(id);
    all_know = all_know && s != sessions_.end() && s->second.applied >= since;
  });
  if (!all_know) return;
  fence(draft, rules, broker.id);
  reply.should_shutdown = true;
}

Decision<BrokerHeartbeatReply> Controller::handle(const BrokerHeartbeat& request, Now now) {
  Decision<BrokerHeartbeatReply> decision;
  BrokerHeartbeatReply& reply = decision.reply;
  reply.outcome = check_broker_epoch(image_, request.broker, request.epoch);
  if (!reply.outcome.ok()) return decision;
  decision.atomic = false;

  const meta::Broker& broker = *image_.broker(request.broker);
  Session& session = sessions_[request.broker];
  session.heard_mono_ms = now.mono_ms;
  const bool awaited_fencing = std::exchange(session.awaits_fencing, false);
  session.applied = std::max(session.applied, request.applied);
  session.told_damage = true;
  session.damaged.clear();
  for (const DamagedReplica& d : request.damaged) session.damaged.insert(d.partition);
  const auto at = milestones_.find(request.broker);
  reply.caught_up = request.applied >= (at == milestones_.end() ? began_at_ : at->second.registered);

  Draft draft(image_);
  TopicRules rules(view(image_));
  std::vector<Uuid> gone;
  for (const Uuid& d : broker.log_dirs) {
    const auto& offline = request.offline_log_dirs;
    if (std::ranges::contains(offline, d)) gone.push_back(d);
  }
  if (!gone.empty()) lose_directories(draft, rules, request.broker, gone);

  if (!broker.fenced && !broker.in_controlled_shutdown && !request.want_shutdown && !request.want_fence)
    give_up_damaged(draft, rules, request.broker, request.damaged);

  if (request.want_shutdown) {
    step_shutdown(draft, rules, broker, reply);
  } else if (request.want_fence) {
    if (!broker.fenced) {
      fence(draft, rules, request.broker);
      sessions_[request.broker] = {now.mono_ms, request.applied};  // the broker is still alive
    }
  } else if ((broker.fenced ? reply.caught_up : awaited_fencing) && !broker.in_controlled_shutdown) {
    // A broker that is back before its turn has already left the ISRs that it shared with fenced brokers.
    unfence(draft, rules, request.broker);
  }
  reported_logs_[request.broker].update(request, image_);
  elect_by_logs(draft, rules, request.broker);
  reply.fenced = draft.image().broker(request.broker)->fenced;
  decision.records = draft.take();
  return decision;
}

Decision<BrokerUnreachableReply> Controller::handle(const BrokerUnreachable& request, Now) {
  Decision<BrokerUnreachableReply> decision;
  BrokerUnreachableReply& reply = decision.reply;
  // A report without a reporter comes from a node that is only a controller.
  if (request.reporter != kNoBroker) {
    reply.outcome = check_broker_epoch(image_, request.reporter, request.reporter_epoch);
  }
  if (reply.outcome.ok()) reply.outcome = check_broker_epoch(image_, request.broker, request.epoch);
  if (reply.outcome.ok() && request.broker == request.reporter) {
    reply.outcome = {ErrorCode::invalid_request, "A broker cannot report itself as unreachable"};
  }
  if (!reply.outcome.ok()) return decision;
  decision.atomic = false;
  if (alone_.contains(request.broker)) return decision;
  const bool was_fenced = image_.broker(request.broker)->fenced;
  sessions_.erase(request.broker);
  if (was_fenced) return decision;  // its next incarnation can register at once
  if (fenced_replicas_ >= limits_.fenced_replicas_per_tick) {
    sessions_[request.broker].awaits_fencing = true;
    return decision;
  }
  Draft draft(image_);
  TopicRules rules(view(image_));
  fence(draft, rules, request.broker);
  reply.fenced = true;
  decision.records = draft.take();
  return decision;
}

}  // namespace millrace::control
