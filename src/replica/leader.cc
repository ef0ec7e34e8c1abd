#include "replica/leader.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace millrace::replica {
namespace {

// Pause before a proposal is sent to the controller again, and after a refused one.
constexpr int64_t kProposalBackoffMs = 200;
// The lag is checked this many times within replica.lag.time.max.ms.
constexpr int64_t kLagChecks = 2;

Assignment fixed_assignment(const std::vector<BrokerId>& isr) {
  Assignment a;
  a.isr = isr;
  for (const BrokerId id : isr) a.replicas.push_back({id, kNoBrokerEpoch, true});
  return a;
}

/// The durable end that a follower needs before it may join the ISR. Records committed by earlier leaders lie
/// below the start of this leader epoch, but may lie above the high watermark that this leader knows.
Offset join_offset(Offset high_watermark, Offset epoch_start) {
  return std::max(high_watermark, epoch_start);
}

/// For a follower that has restarted or has left the ISR. The high watermark waits for a follower that was caught up
/// within replica.lag.time.max.ms, so producers would otherwise wait while it copies all that it has missed.
void forget_being_caught_up(auto& follower) {
  follower.last_caught_up_ms.reset();
  follower.last_at_end_ms.reset();
  follower.last_fetch_ms.reset();
}

}  // namespace

Leader::Leader(BrokerId self, LeaderEpoch epoch, const Assignment& assignment, LeaderSettings settings,
               Ends local, Offset high_watermark, Now now)
    : self_(self),
      epoch_(epoch),
      settings_(settings),
      local_(local),
      epoch_start_(local.log_end),
      high_watermark_(std::min(high_watermark, local.log_end)),
      now_ms_(now.mono_ms),
      last_tick_ms_(now.mono_ms) {
  ASSERT(local.durable_end <= local.log_end);
  confirm(assignment.partition_epoch, assignment.isr);
  adopt(assignment.replicas);
  ASSERT(isr_.contains(self_));
  (void)advance();  // no request waits yet
}

Leader::Leader(BrokerId self, LeaderEpoch epoch, const std::vector<BrokerId>& isr, size_t min_insync,
               Ends local, Offset high_watermark)
    : Leader(self, epoch, fixed_assignment(isr), {.min_insync = min_insync}, local, high_watermark, Now{}) {}

bool Leader::on_local(Ends ends) {
  ASSERT(ends.durable_end <= ends.log_end);
  ASSERT(local_.durable_end <= ends.durable_end);
  local_ = ends;
  return advance();
}

bool Leader::set_min_insync(size_t min_insync) {
  settings_.min_insync = min_insync;
  return advance();
}

FetchOutcome Leader::on_fetch(const FollowerFetch& fetch, Offset log_start, const log::EpochCache& epochs,
                              Now now) {
  now_ms_ = std::max(now_ms_, now.mono_ms);
  FetchOutcome out;
  const auto refuse = [&out](ErrorCode error) {
    out.error = error;
    return out;
  };
  if (fetch.leader_epoch < epoch_) return refuse(ErrorCode::fenced_leader_epoch);
  if (fetch.leader_epoch > epoch_) return refuse(ErrorCode::unknown_leader_epoch);
  const auto found = followers_.find(fetch.follower);
  // Not a replica according to this broker's metadata, which may be outdated: the follower may try again.
  if (found == followers_.end()) return refuse(ErrorCode::unknown_leader_epoch);
  Follower& f = found->second;
  // From a broker epoch that is over: the records it had may be lost.
  if (fetch.broker_epoch < std::max(f.fetched_as, f.broker.epoch)) {
    return refuse(ErrorCode::stale_broker_epoch);
  }
  if (fetch.fetch_offset < Offset(0) || fetch.last_fetched_epoch > epoch_) {
    return refuse(ErrorCode::invalid_request);
  }
  if (fetch.fetch_offset < log_start) return refuse(ErrorCode::offset_out_of_range);
  if (fetch.last_fetched_epoch != kNoLeaderEpoch) {
    // A mirror appends in the epochs of its source, so a follower can have a later one than this log.
    const log::EpochEnd end =
        epochs.end_offset_for(std::min(fetch.last_fetched_epoch, epochs.latest_epoch()), local_.log_end);
    if (end.end_offset == kNoOffset) return refuse(ErrorCode::offset_out_of_range);
    if (end.epoch < fetch.last_fetched_epoch || end.end_offset < fetch.fetch_offset) {
      out.diverging = end;
      return out;
    }
  } else if (fetch.fetch_offset > log_start && epochs.epoch_of(fetch.fetch_offset - 1) != kNoLeaderEpoch) {
    // An empty log has no epoch to compare. After an unclean election, this log may have other records where
    // the follower has deleted its own, so it starts again at the log start. Replicas that may be elected have
    // the same history as this one, and must keep their end.
    if (!in_maximal_isr(fetch.follower) && !f.broker.is_eligible)
      return refuse(ErrorCode::offset_out_of_range);
  }
  if (fetch.fetch_offset > local_.log_end) return refuse(ErrorCode::offset_out_of_range);

  // The follower's log up to `fetch_offset` is a prefix of this one, so its offsets can be used.
  if (f.fetched_as != fetch.broker_epoch && !in_maximal_isr(fetch.follower)) forget_being_caught_up(f);
  f.fetched_as = fetch.broker_epoch;
  f.log_start = fetch.log_start;
  const Offset durable_end = std::clamp(fetch.durable_end, Offset(0), fetch.fetch_offset);
  note_fetch(f, {fetch.fetch_offset, durable_end}, local_, now.mono_ms);
  out.high_watermark_advanced = advance();
  const bool has_all = has_committed(f) && f.log_start >= log_start;
  if (has_all && !in_maximal_isr(fetch.follower) && may_join(f)) {
    std::set<BrokerId> isr = isr_;
    isr.insert(fetch.follower);
    propose(std::move(isr));
  }
  return out;
}

void Leader::note_fetch(Follower& f, Ends ends, Ends leader, int64_t now_ms) {
  const auto caught_up_at = [&f](int64_t at) {
    f.last_caught_up_ms = std::max(f.last_caught_up_ms.value_or(at), at);
  };
  // As in Kafka, a follower is caught up if it has everything that this log has now, or had at the follower's
  // previous fetch.
  if (ends.durable_end >= leader.durable_end) {
    caught_up_at(now_ms);
  } else if (f.last_fetch_ms && ends.durable_end >= f.leader_end_at_last_fetch) {
    caught_up_at(*f.last_fetch_ms);
  }
  f.ends = ends;
  f.last_fetch_ms = now_ms;
  f.leader_end_at_last_fetch = leader.durable_end;
}

bool Leader::tick(Now now, Offset log_start) {
  now_ms_ = std::max(now_ms_, now.mono_ms);
  last_tick_ms_ = now_ms_;
  for (auto& [id, f] : followers_) {
    if (isr_.contains(id) && f.ends && f.ends->durable_end >= local_.durable_end) f.last_at_end_ms = now_ms_;
  }
  if (pending_) {
    if (pending_->send_again_ms <= now_ms_) {
      pending_->send_again_ms = kNoDeadline;
      pending_->to_send = true;
    }
  } else if (!std::ranges::all_of(followers_, [this](const auto& f) {
               return isr_.contains(f.first) && caught_up(f.second);
             })) {
    std::set<BrokerId> isr = isr_;
    std::erase_if(isr, [this](BrokerId id) { return id != self_ && !caught_up(followers_.at(id)); });
    // A follower may become eligible without a new fetch (a fetch is parked while there is nothing new), so
    // it is added here.
    if (isr.size() == isr_.size()) {
      for (const auto& [id, f] : followers_)
        if (has_committed(f) && f.log_start >= log_start && caught_up(f) && may_join(f)) isr.insert(id);
    }
    if (isr != isr_) propose(std::move(isr));
  }
  return advance();
}

int64_t Leader::next_deadline_mono_ms() const {
  if (pending_ && pending_->send_again_ms != kNoDeadline) return pending_->send_again_ms;
  if (followers_.empty()) return kNoDeadline;
  return last_tick_ms_ + std::max<int64_t>(1, settings_.lag_time_max_ms / kLagChecks);
}

std::optional<IsrProposal> Leader::take_proposal() {
  if (!pending_ || !pending_->to_send) return std::nullopt;
  pending_->to_send = false;
  return pending_->proposal;
}

bool Leader::on_answer(const IsrAnswer& answer, Now now) {
  now_ms_ = std::max(now_ms_, now.mono_ms);
  if (!pending_ || answer.number != pending_->proposal.number) return false;  // decided already
  switch (answer.error) {
    case ErrorCode::none:
      // From a later leader epoch, or older than the known state: the next metadata image decides.
      if (answer.leader_epoch != epoch_ || answer.partition_epoch <= partition_epoch_) return false;
      if (!std::ranges::contains(answer.isr, self_)) return false;
      confirm(answer.partition_epoch, answer.isr);
      return advance();
    case ErrorCode::ineligible_replica:
    case ErrorCode::operation_not_attempted:
      // The partition epoch was right and nothing was applied: the confirmed ISR is in force.
      pending_.reset();
      propose_after_ms_ = now_ms_ + kProposalBackoffMs;
      return advance();
    case ErrorCode::invalid_update_version:
    case ErrorCode::fenced_leader_epoch:
    case ErrorCode::new_leader_elected:
    case ErrorCode::unknown_topic_or_partition:
    case ErrorCode::unknown_topic_id:
    case ErrorCode::invalid_request:
      // The controller has newer metadata, which will arrive. Until then the replicas that the proposal adds
      // still count.
      pending_->send_again_ms = kNoDeadline;
      return false;
    default:
      pending_->send_again_ms = now_ms_ + kProposalBackoffMs;
      return false;
  }
}

bool Leader::on_assignment(const Assignment& assignment, Now now) {
  now_ms_ = std::max(now_ms_, now.mono_ms);
  // Within one partition epoch the assignment is fixed; only the brokers' states change.
  if (assignment.partition_epoch < partition_epoch_) return false;
  if (assignment.partition_epoch > partition_epoch_) {
    // An ISR without this broker belongs to a later leader epoch, which will arrive separately.
    if (!std::ranges::contains(assignment.isr, self_)) return false;
    confirm(assignment.partition_epoch, assignment.isr);
  }
  adopt(assignment.replicas);
  return advance();
}

void Leader::adopt(const std::vector<BrokerState>& replicas) {
  std::set<BrokerId> known = isr_;
  if (pending_) known.insert(pending_->isr.begin(), pending_->isr.end());
  for (const BrokerState& b : replicas) {
    known.insert(b.id);
    if (b.id == self_) {
      self_epoch_ = b.epoch;
    } else {
      followers_[b.id].broker = b;
    }
  }
  std::erase_if(followers_, [&known](const auto& e) { return !known.contains(e.first); });
}

/// Applies a state that the controller has confirmed. Earlier proposals can no longer be applied.
void Leader::confirm(int32_t partition_epoch, const std::vector<BrokerId>& isr) {
  partition_epoch_ = partition_epoch;
  for (auto& [id, f] : followers_) {
    if (isr_.contains(id) && !std::ranges::contains(isr, id)) forget_being_caught_up(f);
  }
  isr_ = {isr.begin(), isr.end()};
  pending_.reset();
  for (const BrokerId id : isr_) {
    if (id == self_) continue;
    Follower& f = followers_[id];
    f.broker.id = id;
    // A new member's lag is counted from now on.
    if (!f.last_caught_up_ms) f.last_caught_up_ms = now_ms_;
  }
}

void Leader::propose(std::set<BrokerId> isr) {
  if (pending_ || now_ms_ < propose_after_ms_) return;
  ASSERT(isr.contains(self_));
  Pending p;
  // Unique across leader epochs, because answers to earlier proposals may still arrive.
  p.proposal.number = (static_cast<uint64_t>(epoch_.v) << 32) + ++proposals_;
  p.proposal.leader_epoch = epoch_;
  p.proposal.partition_epoch = partition_epoch_;
  for (const BrokerId id : isr) {
    p.proposal.isr.push_back({id, id == self_ ? self_epoch_ : followers_.at(id).fetched_as});
  }
  p.isr = std::move(isr);
  pending_ = std::move(p);
}

bool Leader::in_maximal_isr(BrokerId id) const {
  return isr_.contains(id) || (pending_ && pending_->isr.contains(id));
}

std::vector<BrokerId> Leader::maximal_isr() const {
  std::set<BrokerId> all = isr_;
  if (pending_) all.insert(pending_->isr.begin(), pending_->isr.end());
  return {all.begin(), all.end()};
}

Offset Leader::log_start_of_isr(Offset local) const {
  if (!enough_in_sync()) return Offset(0);
  for (const auto& [id, f] : followers_) {
    if (in_maximal_isr(id)) local = std::min(local, f.log_start);
  }
  return local;
}

Offset Leader::removable_end(Offset removed_end) const {
  Offset end(INT64_MAX);
  for (const auto& [id, f] : followers_) {
    if (f.ends && may_join(f)) end = std::min(end, f.ends->log_end);
  }
  return end < removed_end ? Offset(0) : end;
}

std::vector<BrokerId> Leader::known_replicas() const {
  std::vector<BrokerId> all;
  for (const auto& [id, f] : followers_) all.push_back(id);
  return all;
}

bool Leader::may_join(const Follower& f) const {
  return f.broker.may_join && f.fetched_as == f.broker.epoch;
}

bool Leader::has_committed(const Follower& f) const {
  return f.ends && f.ends->durable_end >= join_offset(high_watermark_, epoch_start_);
}

bool Leader::caught_up(const Follower& f) const {
  if (f.ends && f.ends->durable_end >= local_.durable_end) return true;
  const std::optional<int64_t> at_ms = std::max(f.last_caught_up_ms, f.last_at_end_ms);
  return at_ms && now_ms_ - *at_ms <= settings_.lag_time_max_ms;
}

std::optional<Ends> Leader::ends_of(BrokerId id) const {
  if (id == self_) return local_;
  const auto f = followers_.find(id);
  return f == followers_.end() ? std::nullopt : f->second.ends;
}

std::optional<int64_t> Leader::last_caught_up_mono_ms(BrokerId id) const {
  const auto f = followers_.find(id);
  return f == followers_.end() ? std::nullopt : f->second.last_caught_up_ms;
}

bool Leader::advance() {
  if (!enough_in_sync()) return false;
  Offset smallest = local_.durable_end;
  for (const auto& [id, f] : followers_) {
    // Also counts a follower that is about to join the ISR: otherwise the high watermark could stay ahead of
    // it for ever.
    if (!in_maximal_isr(id) && !(f.ends && may_join(f) && caught_up(f))) continue;
    Offset end = f.ends ? f.ends->durable_end : Offset(0);
    smallest = std::min(smallest, end);
  }
  if (smallest <= high_watermark_) return false;
  high_watermark_ = smallest;
  return true;
}

}  // namespace millrace::replica
