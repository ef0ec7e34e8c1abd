#include "replica/follower.h"

#include <algorithm>

#include "base/assert.h"

namespace millrace::replica {

Follower::Follower(LocalLog local, Offset high_watermark, FollowerSettings settings)
    : local_(local), high_watermark_(std::min(high_watermark, local.ends.log_end)), settings_(settings) {
  ASSERT(local.ends.durable_end <= local.ends.log_end);
}

bool Follower::on_leader(LeaderEpoch epoch, BrokerId leader, Now now) {
  if (epoch < epoch_ || (epoch == epoch_ && leader == leader_)) return false;
  epoch_ = epoch;
  leader_ = leader;
  removals_.reset();
  leader_high_watermark_ = Offset(0);
  fetching_ = false;
  told_durable_end_ = kNoOffset;
  backoff_ms_ = 0;
  fetch_at_ms_ = now.mono_ms;
  return true;
}

bool Follower::on_local(const LocalLog& local) {
  ASSERT(local.ends.durable_end <= local.ends.log_end);
  local_ = local;
  const Offset before = high_watermark_;
  // Records that retention has removed were committed.
  const Offset known = std::max({high_watermark_, leader_high_watermark_, local_.log_start});
  high_watermark_ = std::min(known, local_.ends.log_end);
  return high_watermark_ > before;
}

std::optional<FetchPosition> Follower::next_fetch(Now now) {
  if (leader_ == kNoBroker || fetching_ || now.mono_ms < fetch_at_ms_) return std::nullopt;
  fetching_ = true;
  told_durable_end_ = local_.ends.durable_end;
  asked_offset_ = local_.ends.log_end;
  return FetchPosition{++fetches_,        epoch_,          local_.ends.log_end, reported_durable_end(),
                       local_.last_epoch, local_.log_start};
}

int64_t Follower::next_deadline_mono_ms() const {
  return leader_ == kNoBroker || fetching_ ? kNoDeadline : fetch_at_ms_;
}

std::optional<FetchPosition> Follower::tell_durable_end() {
  if (!durable_end_untold()) return std::nullopt;
  told_durable_end_ = local_.ends.durable_end;
  return FetchPosition{fetches_,          epoch_,          asked_offset_, reported_durable_end(),
                       local_.last_epoch, local_.log_start};
}

Step Follower::back_off(Step step, ErrorCode problem, Now now) {
  step.problem = problem;
  backoff_ms_ = std::clamp(backoff_ms_ * 2, settings_.backoff_min_ms, settings_.backoff_max_ms);
  fetch_at_ms_ = now.mono_ms + backoff_ms_;
  return step;
}

void Follower::on_failed_step(Now now) {
  (void)back_off({}, ErrorCode::none, now);
}

Step Follower::on_answer(const FetchAnswer& answer, const log::EpochCache& epochs, Now now, bool in_sync) {
  if (!fetching_ || answer.leader_epoch != epoch_ || answer.number != fetches_) return {};
  fetching_ = false;
  // The log has changed since the fetch was sent (by a late or incomplete step).
  if (asked_offset_ != local_.ends.log_end) return back_off({}, ErrorCode::none, now);
  if (answer.error == ErrorCode::offset_out_of_range) return on_out_of_range(answer, now);
  if (answer.error != ErrorCode::none) return back_off({}, answer.error, now);
  if (answer.diverging) return on_diverging(answer, epochs, now);
  if (answer.may_differ && answer.log_start == local_.ends.log_end) {
    // The leader has deleted all that it could compare, so the producers and transactions here may not be its own.
    Step step;
    step.reset_to = answer.log_start;
    return step;
  }
  if (must_rebuild(answer)) return rebuild(answer, in_sync, now);
  if (!answer.records) return on_records(answer, now);
  began_blank_ = local_.blank || (began_blank_ && removals_);
  removals_ = answer.removals;
  if (answer.horizon.compacted_end <= std::max(local_.ends.log_end, local_.horizon.removed_end))
    return on_records(answer, now);
  // The horizon must be on disk before the compacted records, which are then fetched again. It covers all of
  // them: they do not show where leader epochs began, so as a leader this replica could miss a divergence there.
  Step step;
  step.horizon = local_.horizon.raised_to(log::CompactionHorizon::at(answer.horizon.compacted_end));
  return step;
}

bool Follower::must_rebuild(const FetchAnswer& answer) const {
  if (incomplete() && !removals_) return true;
  if (!answer.records || local_.blank || (began_blank_ && removals_ == answer.removals)) return false;
  return local_.ends.log_end < answer.horizon.removed_end;
}

Step Follower::rebuild(const FetchAnswer& answer, bool in_sync, Now now) {
  // Only committed records are compacted, so this replica can be in the ISR only after a loss. The leader will
  // remove it for its lag; until then it could be elected.
  if (in_sync && !local_.blank) return back_off({}, ErrorCode::replica_not_available, now);
  if (answer.log_start < Offset(0)) return back_off({}, ErrorCode::corrupt_message, now);
  Step step;
  step.reset_to = answer.log_start;
  step.horizon.emplace();
  high_watermark_ = std::min(high_watermark_, answer.log_start);
  removals_.reset();
  return step;
}

Step Follower::on_diverging(const FetchAnswer& answer, const log::EpochCache& epochs, Now now) {
  const Offset end = local_.ends.log_end;
  const log::EpochEnd theirs = *answer.diverging;
  if (theirs.end_offset < Offset(0) || theirs.epoch > epoch_) {
    return back_off({}, ErrorCode::corrupt_message, now);
  }
  // The largest epoch of this log that is not above the leader's. If it is smaller than the leader's, the
  // next fetch checks again from there: the logs may differ from an even earlier offset on.
  const log::EpochEnd ours = epochs.end_offset_for(theirs.epoch, end);
  Offset target = theirs.end_offset;
  if (ours.end_offset != kNoOffset) {
    target = ours.epoch == theirs.epoch ? std::min(ours.end_offset, theirs.end_offset) : ours.end_offset;
  }
  // Nothing to truncate: the leader reports a difference where there cannot be one.
  if (target >= end) return back_off({}, ErrorCode::corrupt_message, now);
  Step step;
  step.lost_committed = target < high_watermark_;
  // The leader cannot tell whether the logs also differ below its log start, so none of those records is kept.
  if (target <= std::max(local_.log_start, answer.log_start)) {
    step.reset_to = target;
  } else {
    step.truncate_to = target;
  }
  high_watermark_ = std::min(high_watermark_, target);
  removals_.reset();
  backoff_ms_ = 0;
  fetch_at_ms_ = now.mono_ms;
  return step;
}

Step Follower::on_out_of_range(const FetchAnswer& answer, Now now) {
  const Offset end = local_.ends.log_end;
  const bool empty = local_.log_start == end;
  // Either the leader's retention has removed records that this log still lacks, or this log is empty and
  // begins elsewhere than the leader's. It then restarts at the leader's log start. In any other case the
  // fetch offset is valid and the epochs decide.
  if (answer.log_start == kNoOffset || answer.log_start == end || (answer.log_start < end && !empty)) {
    return back_off({}, answer.error, now);
  }
  Step step;
  step.reset_to = answer.log_start;
  high_watermark_ = std::min(high_watermark_, answer.log_start);
  backoff_ms_ = 0;
  fetch_at_ms_ = now.mono_ms;
  return step;
}

Step Follower::on_records(const FetchAnswer& answer, Now now) {
  Step step;
  Offset end = local_.ends.log_end;
  if (answer.records) {
    const FetchedRange& r = *answer.records;
    // This log ends at the leader's log start, which lies within a batch. The leader sends whole batches, so
    // the log restarts at the batch's base offset, and the log start advances to the leader's again. The
    // records are appended at once: a later fetch from the base offset would be refused.
    if ((local_.log_start == end || answer.log_start == end) && r.base_offset < end && r.next_offset > end) {
      if (r.last_epoch < r.first_epoch || r.last_epoch > epoch_)
        return back_off(step, ErrorCode::corrupt_message, now);
      step.reset_to = r.base_offset;
      step.append = true;
      // Keep the log start and the high watermark from this answer: the leader does not send them again.
      leader_high_watermark_ = std::max(leader_high_watermark_, answer.high_watermark);
      if (answer.log_start > r.base_offset && answer.log_start <= r.next_offset)
        step.advance_log_start = answer.log_start;
      high_watermark_ = std::min(high_watermark_, r.base_offset);
      backoff_ms_ = 0;
      fetch_at_ms_ = now.mono_ms;
      return step;
    }
    // Records may begin above this log's end: compaction leaves gaps at the leader. Leader epochs never
    // decrease along a log, and none is above the leader's own (KAFKA-18723: a broker that lost leadership
    // while it read the answer).
    if (r.base_offset < end || r.next_offset <= r.base_offset || r.first_epoch < local_.last_epoch ||
        r.last_epoch < r.first_epoch || r.last_epoch > epoch_) {
      return back_off(step, ErrorCode::corrupt_message, now);
    }
    step.append = true;
    end = r.next_offset;
  }
  learn(answer, step, end);
  backoff_ms_ = 0;
  fetch_at_ms_ = now.mono_ms;
  return step;
}

/// Takes over the high watermark and the log start of a valid answer. `end`: the log end offset after the
/// append.
void Follower::learn(const FetchAnswer& answer, Step& step, Offset end) {
  leader_high_watermark_ = std::max(leader_high_watermark_, answer.high_watermark);
  if (!step.append) {
    high_watermark_ = std::max(high_watermark_, std::min(leader_high_watermark_, end));
  }
  if (answer.log_start > local_.log_start && answer.log_start <= end) {
    step.advance_log_start = answer.log_start;
  }
}

}  // namespace millrace::replica
