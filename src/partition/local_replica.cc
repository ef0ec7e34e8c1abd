#include "partition/local_replica.h"

#include <algorithm>
#include <utility>

namespace millrace::partition {
namespace {

// A follower in the ISR that has not been caught up for this time may follow another leader: it normally
// fetches at least once per replica.fetch.wait.max.ms, half a second.
constexpr int64_t kFollowedWithinMs = 2'000;

}  // namespace

replica::Assignment Leadership::assignment() const {
  replica::Assignment a;
  a.partition_epoch = partition_epoch;
  a.isr = isr;
  a.replicas = brokers;
  if (a.replicas.empty()) {
    for (const BrokerId id : isr) a.replicas.push_back({id, replica::kNoBrokerEpoch, true});
  }
  return a;
}

LocalReplica::LocalReplica(std::enable_shared_from_this<Partition>& owner, PartitionEnvironment environment,
                           PartitionLog& log, Offset high_watermark)
    : owner_(owner),
      env_(std::move(environment)),
      log_(log),
      known_high_watermark_(std::clamp(high_watermark, log.start(), log.end())) {}

void LocalReplica::notify(Notices notices) {
  for (CommitWaits::Fired& f : notices.commits) {
    io::Loop& loop = f.waiter->loop();
    if (loop.is_here()) {
      f.waiter->on_commit(f.tag, f.outcome);
    } else {
      loop.post([f = std::move(f)] { f.waiter->on_commit(f.tag, f.outcome); });
    }
  }
  for (DataWatches::Watch& w : notices.data) {
    w.waiter->loop().post([w = std::move(w)] { w.waiter->on_data(w.tag); });
  }
  if (notices.fetcher) {
    io::Loop& loop = notices.fetcher->loop();
    loop.post([f = std::move(notices.fetcher), tag = notices.fetcher_tag] { f->on_data(tag); });
  }
  if (notices.storage_failure) {
    env_.trace.error("{}: {}; the partition is offline", log_.name().text(),
                     notices.storage_failure->message);
    if (env_.on_storage_failure) env_.on_storage_failure(log_.home().path, *notices.storage_failure);
  }
}

// --- state ---

ErrorCode LocalReplica::serving_locked(EpochCheck check) const {
  const bool follows = follower_ && check.from_follower;
  if (stopped_ != ErrorCode::none && !follows) return stopped_;
  if (log_.offline()) return ErrorCode::kafka_storage_error;
  ASSERT(follows || leader_.has_value());
  if (check.current == kNoLeaderEpoch) return ErrorCode::none;
  const LeaderEpoch epoch = follows ? follower_->epoch() : leader_->epoch();
  if (check.current < epoch) return ErrorCode::fenced_leader_epoch;
  if (check.current > epoch) return ErrorCode::unknown_leader_epoch;
  return ErrorCode::none;
}

// While the whole ISR fetches from this leader, no other leader was elected: its followers would fetch from
// that one. If the ISR has no other member, only an unclean election or a reset replaces it. Two kinds of replicas outside
// the confirmed ISR can be elected, too: one that a pending proposal adds, and below min.insync.replicas the
// eligible leader replicas (KIP-966).
bool LocalReplica::in_doubt_locked(int64_t now_mono_ms) const {
  if (!leader_ || !env_.lease || !env_.lease->session_over(now_mono_ms)) return false;
  if (!leader_->enough_in_sync()) return true;
  const std::vector<BrokerId> isr = leader_->maximal_isr();
  if (isr.size() == 1) return !env_.lease->may_lead_alone(now_mono_ms);
  return std::ranges::any_of(isr, [&](BrokerId id) {
    if (id == env_.self) return false;
    // The replica may fetch other partitions from this broker, but this one from a newer leader.
    if (!leader_->ends_of(id)) return true;  // it has not fetched in this leader epoch
    const std::optional<int64_t> here = leader_->last_caught_up_mono_ms(id);
    return !env_.lease->hears(id, now_mono_ms) || (here && now_mono_ms - *here > kFollowedWithinMs);
  });
}

LeaderEpoch LocalReplica::epoch_locked() const {
  return leader_ ? leader_->epoch() : follower_ ? follower_->epoch() : damaged_in_;
}

Offsets LocalReplica::offsets_locked() const {
  Offsets o;
  o.local_start = log_.start();
  o.log_end = log_.end();
  o.log_start = std::min(log_.config()->log_start(o.local_start), o.log_end);
  const Offset deleted_end = std::max(o.log_start, o.local_start);
  o.high_watermark = leader_     ? leader_->high_watermark()
                     : follower_ ? follower_->high_watermark()
                                 : known_high_watermark_;
  o.end_known = leader_ && leader_->knows_committed_end();
  o.high_watermark = std::max(o.high_watermark, deleted_end);
  // If an open transaction began below the log start offset, the last stable offset is the log start offset.
  o.last_stable = std::max(log_ ? log_->last_stable_offset(o.high_watermark)
                                : std::min(log_.outline().last_stable, o.high_watermark),
                           deleted_end);
  return o;
}

// --- changes of role ---

// Records that were appended since the sync in LeaderRole::lead() are not durable yet. They lie above the
// durable end, so another sync follows.
void LocalReplica::lead_locked(const Leadership& leadership, Notices& notices) {
  if (leader_) known_high_watermark_ = std::max(known_high_watermark_, leader_->high_watermark());
  if (follower_) known_high_watermark_ = std::max(known_high_watermark_, follower_->high_watermark());
  follower_.reset();
  replicas_ = leadership.replicas;
  if (log_) log_->begin_epoch(leadership.epoch, /*lazily=*/leadership.replicas > 1);
  const replica::LeaderSettings settings{min_insync_locked(), leadership.lag_time_max_ms};
  const bool synced = log_.config()->fsync;
  // A single replica commits its durable records; otherwise replica::Leader waits for the rest of the ISR.
  leader_.emplace(env_.self, leadership.epoch, leadership.assignment(), settings,
                  replica::Ends{log_.end(), synced ? log_.durable_end() : log_.end()},
                  std::max(known_high_watermark_, log_.start()), env_.clock->now());
  stopped_ = ErrorCode::none;
  log_.record_durable_end();
  on_ends_locked(notices);
  on_high_watermark_locked(notices);
}

void LocalReplica::follow_locked(Notices& notices) {
  end_leadership_locked(notices);
  stopped_ = ErrorCode::not_leader_or_follower;
  if (!follower_) {
    follower_.emplace(local_log_locked(), std::max(known_high_watermark_, log_.start()));
    if (log_) log_->on_high_watermark(follower_->high_watermark());
  }
}

void LocalReplica::stop_locked(ErrorCode why, Notices& notices) {
  end_leadership_locked(notices);
  follower_.reset();
  stopped_ = why;
}

void LocalReplica::fail_locked(const Error& error, Notices& notices) {
  // Damaged records are no failure of the directory. One failure causes many errors: only the first is reported.
  // If a write to an unreadable log has failed, the disk has reported that itself.
  if (error.code == ErrorCode::corrupt || log_.unreadable()) {
    log_.mark_damaged();
    damaged_in_ = epoch_locked();
  } else if (!failure_told_) {
    notices.storage_failure = error;
  }
  failure_told_ = true;
  stop_locked(ErrorCode::kafka_storage_error, notices);
}

void LocalReplica::on_unreadable_log_locked(Notices& notices) {
  stopped_ = ErrorCode::kafka_storage_error;
  leader_.reset();
  watches_.notify_consumers(notices);
}

// The records of waiting produce requests were appended and may or may not survive, so the only correct error
// is request_timed_out.
void LocalReplica::end_leadership_locked(Notices& notices) {
  if (leader_) known_high_watermark_ = std::max(known_high_watermark_, leader_->high_watermark());
  if (leader_) ++leadership_id_;
  leader_.reset();
  waits_.time_out_all(notices);
  watches_.notify_requests(notices);
}

bool LocalReplica::set_replicas_locked(size_t replicas) {
  replicas_ = replicas;
  return leader_ && leader_->set_min_insync(min_insync_locked());
}

// --- changes of the log ---

void LocalReplica::on_ends_locked(Notices& notices) {
  if (follower_) on_follower_log_locked(notices);
  if (!leader_ || !log_) return;  // all records of a log at rest are committed
  const Offset end = log_->log_end_offset();
  if (end > leader_->local().log_end) watches_.notify_replicas(notices);
  waits_.on_durable_end(log_->durable_end(), notices);
  waits_.on_high_watermark(leader_->high_watermark(), notices);
  if (leader_->on_local(
          {end, log_.config()->fsync ? std::max(log_->durable_end(), leader_->local().durable_end) : end})) {
    on_high_watermark_locked(notices);
  }
  waits_.complete_late(leader_->high_watermark(), log_->durable_end(), notices);
}

void LocalReplica::on_high_watermark_locked(Notices& notices) {
  if (log_) log_->on_high_watermark(leader_->high_watermark());
  waits_.on_high_watermark(leader_->high_watermark(), notices);
  watches_.notify_requests(notices);
}

void LocalReplica::on_follower_log_locked(Notices& notices) {
  if (!log_) return;
  if (follower_->on_local(local_log_locked())) {
    log_->on_high_watermark(follower_->high_watermark());
    watches_.notify_consumers(notices);
  }
  known_high_watermark_ = std::min(follower_->high_watermark(), log_->log_end_offset());
  if (follower_->durable_end_untold()) watches_.notify_fetcher(notices);
}

replica::LocalLog LocalReplica::local_log_locked() const {
  replica::LocalLog local;
  local.log_start = log_.start();
  local.ends.log_end = log_.end();
  local.ends.durable_end =
      log_.config()->fsync ? std::min(log_.durable_end(), local.ends.log_end) : local.ends.log_end;
  if (local.log_start < local.ends.log_end)
    local.last_epoch = log_ ? log_->epochs().epoch_of(local.ends.log_end - 1) : log_.outline().last_epoch;
  if (log_) {
    local.horizon = log_->compactor().horizon();
    local.blank = log_->size_bytes() == 0 && !log_->producers().in_transaction_below(local.ends.log_end);
  }
  return local;
}

void LocalReplica::note_roll_locked(const log::AppendResult& appended) {
  if (appended.rolled && log_.config()->log.compact_policy && env_.closed_compacted)
    env_.closed_compacted->store(true, std::memory_order_relaxed);
}

}  // namespace millrace::partition
