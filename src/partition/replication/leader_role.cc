#include "partition/replication/leader_role.h"

#include <algorithm>
#include <utility>

#include "log/inspect/set_aside.h"
#include "partition/local_replica.h"
#include "partition/log_rest.h"
#include "partition/replication/follower_role.h"
#include "partition/replication/log_truncation.h"
#include "partition/write/group_commit.h"

namespace millrace::partition {

Status LeaderRole::lead(const Leadership& leadership) {
  // With other replicas the log must stay open, because they fetch from it.
  if (leadership.replicas > 1 || !continues_tier(leadership)) TRY(rest_.open(true));
  const auto refusal_locked = [&]() -> Status {
    // New records would have a lower epoch than those before them, and the next recovery would remove them.
    if (const LeaderEpoch last = local_.local_log_locked().last_epoch; last > leadership.epoch) {
      return Error(
          ErrorCode::unknown_leader_epoch,
          fmt::format("the log has leader epoch {}, but the metadata only {}. If they were restored, see "
                      "\"Restoring a backup\" in docs/operating/recovery.md",
                      last.v, leadership.epoch.v));
    }
    if (leadership.epoch >= local_.epoch_locked() && std::ranges::contains(leadership.isr, local_.env().self))
      return {};
    return Error(ErrorCode::not_leader_or_follower, log_.name().text() + ": epoch " +
                                                        std::to_string(leadership.epoch.v) +
                                                        " has ended, or belongs to another leader");
  };
  // Held so that a running checkpoint cannot overwrite the leader epochs that are synced here with older
  // ones.
  const std::lock_guard files(local_.files_mutex());
  {
    const std::lock_guard lock(local_.mutex());
    if (local_.leader() && local_.leader()->epoch() == leadership.epoch) return {};
    TRY(refusal_locked());
  }
  Notices notices;
  Status outcome;
  // Clients wait for all partitions of a broker that stops or fails. With other replicas only the records are
  // synced here: indexes and leader epochs wait for the next checkpoint, as they do on a follower.
  const bool replicated = leadership.replicas > 1;
  outcome = commit_.sync_held(replicated ? log::SyncScope::records : log::SyncScope::everything, notices);
  // With a full disk the partition can still serve: the small files are written at the next checkpoint.
  if (outcome.code() == ErrorCode::no_space) outcome = commit_.sync_held(log::SyncScope::records, notices);
  if (outcome.ok() && !continues_tier(leadership)) outcome = restart_after_tier(leadership, notices);
  if (outcome.ok()) outcome = settle_incomplete_log(leadership, notices);
  {
    const std::lock_guard lock(local_.mutex());
    if (outcome.ok()) outcome = log_.usable();
    if (!outcome.ok()) {
      // A lack of room for the copy is no failure of the directory.
      const bool may_retry = outcome.code() == ErrorCode::no_space && lacks_room_locked() && log_.usable();
      if (!may_retry) local_.fail_locked(outcome.error(), notices);
    } else if (outcome = refusal_locked(); outcome.ok()) {
      following_.cancel_cut_locked();
      local_.lead_locked(leadership, notices);
      told_isr_ = local_.leader()->isr();
    }
  }
  local_.notify(std::move(notices));
  if (!outcome.ok() || replicated) return outcome;
  // The partition already serves. Once the new epoch is on disk, the recovery point can advance with the
  // records.
  Notices later;
  outcome = commit_.sync_held(log::SyncScope::everything, later);
  local_.notify(std::move(later));
  return outcome.code() == ErrorCode::no_space ? Status() : outcome;
}

std::optional<size_t> LeaderRole::proposed_isr_size() const {
  const std::lock_guard lock(local_.mutex());
  return local_.leader() ? local_.leader()->proposed_isr_size() : std::nullopt;
}

bool LeaderRole::lacks_room() const {
  const std::lock_guard lock(local_.mutex());
  return lacks_room_locked();
}

bool LeaderRole::lacks_room_locked() const {
  return no_room_in_ != kNoLeaderEpoch && local_.follower() && local_.epoch_locked() == no_room_in_;
}

// Also false if that cannot be known before the log is opened.
bool LeaderRole::continues_tier(const Leadership& leadership) const {
  if (!leadership.tier) return true;
  const meta::TierState& tier = *leadership.tier;
  const std::lock_guard lock(local_.mutex());
  if (log_.end() < tier.covered_end()) return false;
  const bool may_differ = local_.local_log_locked().last_epoch < leadership.unclean_epoch;
  if (!may_differ || tier.empty() || log_.start() >= tier.end) return true;
  return log_ && log_->epochs().epoch_of(tier.end - 1) == tier.epoch_of(tier.end - 1);
}

// After an unclean election or a loss, the object store can have records that this log lacks. They were committed, so they
// win, and the log begins again where they end. The store is not asked, and may have lost them, so the old records are set aside.
Status LeaderRole::restart_after_tier(const Leadership& leadership, Notices& notices) {
  const Now now = local_.env().clock->now();
  const Offset start = leadership.tier->covered_end();
  std::unique_ptr<log::Log> taken;
  {
    const std::lock_guard lock(local_.mutex());
    if (!log_ || log_->failed()) return Error(ErrorCode::kafka_storage_error, "the log is not open");
    local_.follow_locked(notices);
    (void)local_.follower()->on_leader(leadership.epoch, kNoBroker, now);  // no more appends
    taken = log_.take_out();
  }
  LeaderEpoch no_room_in = kNoLeaderEpoch;
  LogTruncation truncation(local_, log_);
  const Status restarted = truncation.cut(std::move(taken), [&](log::Log& log, Offset& cut_at) -> Status {
    const Offset end = log.log_end_offset();
    if (log.log_start_offset() < end) {
      const Result<std::string> copy =
          log::set_aside(*local_.env().disk, log, log_.path(), log.log_start_offset());
      if (copy.code() == ErrorCode::no_space) no_room_in = leadership.epoch;
      if (!copy)
        return Error(
            copy.code(),
            fmt::format("it lacks records that the object store has, and cannot be led, because its "
                        "records cannot be set aside: {}. See \"Lost disks and restored copies of disks\" in "
                        "docs/operating/tiered-storage.md",
                        copy.error().message));
      local_.env().trace.warn("{}: a copy of its records is in {}", log_.name().text(), *copy);
    }
    local_.env().trace.warn(
        "{}: this log ends at offset {} and lacks records that the object store has; it continues after "
        "them, at {}",
        log_.name().text(), end.v, start.v);
    return truncation.restart(log, start, now, cut_at);
  });
  const std::lock_guard lock(local_.mutex());
  no_room_in_ = no_room_in;
  if (local_.follower()) local_.on_follower_log_locked(notices);
  return restarted;
}

// An unclean election can choose a log that ends below its compaction horizon. It lacks values that other
// replicas have at the same offsets, so all of them must be rebuilt from it. An empty batch below the new
// horizon has that effect, because no other replica has the batch.
Status LeaderRole::settle_incomplete_log(const Leadership& leadership, Notices& notices) {
  const Now now = local_.env().clock->now();
  Offset end;
  {
    const std::lock_guard lock(local_.mutex());
    if (!log_ || log_.end() >= log_->compactor().horizon().compacted_end) return {};
    if (local_.follower())
      (void)local_.follower()->on_leader(leadership.epoch, kNoBroker, now);  // no more appends
    end = log_.end();
  }
  const bool alone = leadership.replicas < 2;
  const auto horizon = log::CompactionHorizon::at(alone ? end : end + 1);
  // On a full disk the higher horizon stays in the file, and the next start repeats this.
  const Status written = log::write_horizon(*local_.env().disk, log_.path(), horizon);
  if (written.code() != ErrorCode::no_space) TRY(written);
  {
    const std::lock_guard lock(local_.mutex());
    log_->compactor().set_horizon(horizon);
    if (alone) return {};
    TRY(log_->append_as_follower(log::filler_batch(end, end + 1, leadership.epoch, now.wall_ms), now));
  }
  return commit_.sync_held(log::SyncScope::records, notices);
}

bool LeaderRole::on_assignment(const Leadership& leadership) {
  Notices notices;
  {
    const std::lock_guard lock(local_.mutex());
    if (!local_.leader() || local_.leader()->epoch() != leadership.epoch) return false;
    bool moved = local_.leader()->on_assignment(leadership.assignment(), local_.env().clock->now());
    local_.leader()->set_lag_time_max_ms(leadership.lag_time_max_ms);
    if (local_.replicas() != leadership.replicas && local_.set_replicas_locked(leadership.replicas))
      moved = true;
    note_isr_locked();
    if (moved) local_.on_high_watermark_locked(notices);
  }
  local_.notify(std::move(notices));
  return true;
}

replica::FetchOutcome LeaderRole::on_replica_fetch(const replica::FollowerFetch& fetch, Now now,
                                                   bool& proposes) {
  Notices notices;
  replica::FetchOutcome outcome;
  {
    const std::lock_guard lock(local_.mutex());
    ErrorCode code = local_.serving_locked({});
    if (code == ErrorCode::none && !log_) code = ErrorCode::not_leader_or_follower;
    if (code != ErrorCode::none) {
      outcome.error = code;
      return outcome;
    }
    const bool before = local_.leader()->proposal_pending();
    outcome = local_.leader()->on_fetch(fetch, log_->log_start_offset(), log_->epochs(), now);
    proposes = !before && local_.leader()->proposal_pending();
    if (outcome.high_watermark_advanced) local_.on_high_watermark_locked(notices);
  }
  local_.notify(std::move(notices));
  return outcome;
}

std::optional<replica::IsrProposal> LeaderRole::tick(Now now) {
  Notices notices;
  std::optional<replica::IsrProposal> proposal;
  {
    const std::lock_guard lock(local_.mutex());
    if (!local_.leader()) return std::nullopt;
    if (local_.leader()->tick(now, log_.start())) local_.on_high_watermark_locked(notices);
    proposal = local_.leader()->take_proposal();
    // The records of waiting produce requests were appended and may or may not survive.
    const bool doubted = local_.in_doubt_locked(now.mono_ms);
    if (doubted) local_.waits().time_out_all(notices);
    if (doubted && !doubted_) local_.watches().notify_consumers(notices);
    doubted_ = doubted;
  }
  local_.notify(std::move(notices));
  return proposal;
}

void LeaderRole::on_isr_answer(const replica::IsrAnswer& answer, Now now) {
  Notices notices;
  {
    const std::lock_guard lock(local_.mutex());
    if (!local_.leader()) return;
    if (local_.leader()->on_answer(answer, now)) local_.on_high_watermark_locked(notices);
    note_isr_locked();
  }
  local_.notify(std::move(notices));
}

void LeaderRole::note_isr_locked() {
  std::vector<BrokerId> isr = local_.leader()->isr();
  if (isr == told_isr_) return;
  std::string text;
  for (const BrokerId id : isr) text += (text.empty() ? "" : ", ") + std::to_string(id.v);
  local_.env().trace.info("{}: the ISR is now {}", log_.name().text(), text);
  told_isr_ = std::move(isr);
}

std::vector<ReplicaState> LeaderRole::replica_states() const {
  const std::lock_guard lock(local_.mutex());
  std::vector<ReplicaState> out;
  if (!local_.leader()) return out;
  const int64_t now_ms = local_.env().clock->now().mono_ms;
  const std::vector<BrokerId> isr = local_.leader()->isr();
  const auto maximal_isr = local_.leader()->maximal_isr();
  for (const BrokerId id : local_.leader()->known_replicas()) {
    ReplicaState& r = out.emplace_back();
    r.id = id;
    r.in_sync = std::ranges::contains(isr, id);
    r.joining = !r.in_sync && std::ranges::contains(maximal_isr, id);
    if (const auto ends = local_.leader()->ends_of(id)) {
      r.log_end = ends->log_end;
      r.durable_end = ends->durable_end;
    }
    if (const auto at = local_.leader()->last_caught_up_mono_ms(id))
      r.behind_ms = std::max<int64_t>(now_ms - *at, 0);
  }
  return out;
}

Result<Offset> LeaderRole::log_start_of_isr() const {
  const std::lock_guard lock(local_.mutex());
  if (!local_.leader())
    return local_.stopped() == ErrorCode::none ? ErrorCode::not_leader_or_follower : local_.stopped();
  return local_.leader()->log_start_of_isr(log_.start());
}

DataWatches::Id LeaderRole::watch_as_replica(std::shared_ptr<DataWaiter> waiter, uint64_t tag) {
  const std::lock_guard lock(local_.mutex());
  return local_.watches().add_replica(std::move(waiter), tag);
}

bool LeaderRole::commits_awaited() const {
  const std::lock_guard lock(local_.mutex());
  return local_.waits().need_commit();
}

}  // namespace millrace::partition
