#include "partition/replication/follower_role.h"

#include <utility>

#include "log/compaction/cleaned_batch.h"
#include "log/inspect/set_aside.h"
#include "log/segment/file_names.h"
#include "partition/local_replica.h"
#include "partition/replication/log_truncation.h"
#include "partition/write/append_gate.h"
#include "partition/write/group_commit.h"
#include "record/batch_iterator.h"

namespace millrace::partition {
namespace {

// How often a fetcher that is held back checks whether it may continue.
constexpr int64_t kHeldStepMs = 5;
// While the log is being truncated, a new fetcher checks at this interval whether that is done.
constexpr int64_t kCutLookMs = 10;

// Checks the leader's records before anything is written. Nothing: there is no complete batch. An incomplete
// batch at the end is dropped from `records`; the next fetch returns it whole.
Result<std::optional<replica::FetchedRange>> judge_records(ByteView& records) {
  std::optional<replica::FetchedRange> range;
  record::BatchIterator batches(records);
  while (true) {
    TRY_ASSIGN(const std::optional<record::BatchView> batch, batches.next());
    if (!batch) break;
    if (!batch->crc_matches()) return Error(ErrorCode::corrupt_message, "checksum does not match");
    if (!range) {
      range = replica::FetchedRange{batch->base_offset(), batch->next_offset(), batch->leader_epoch(),
                                    batch->leader_epoch()};
    } else if (batch->base_offset() < range->next_offset || batch->leader_epoch() < range->last_epoch) {
      return Error(ErrorCode::corrupt_message, "offsets or epochs out of order");
    }
    if (batch->base_offset() > range->next_offset) range->last_gap_end = batch->base_offset();
    if (batch->record_count() <= batch->last_offset_delta()) range->last_gap_end = batch->next_offset();
    range->next_offset = batch->next_offset();
    range->last_epoch = batch->leader_epoch();
  }
  records = records.first(batches.position());
  return range;
}

// Two leaders of a mirror can see a gap in the source at different sizes, in the same epoch of the source. If the log ends within
// the first batch, and that one only fills a gap, the result fills what is left of it. Otherwise it is empty.
Bytes rest_of_filler(ByteView records, Offset log_end) {
  const record::BatchView first = record::BatchView::parse(records).value();
  if (first.record_count() > 0 || first.base_offset() >= log_end || first.next_offset() <= log_end) return {};
  return log::filler_batch(log_end, first.next_offset(), first.leader_epoch(), -1);
}

// A leader of an earlier release reports no horizon, and neither does one whose log such a release had copied.
// Then only the gaps in the records that follow `log_end` show that something was removed.
void raise_horizon_to_gaps(replica::FetchAnswer& answer, Offset log_end) {
  const Offset gap_end = std::max(answer.records->base_offset, answer.records->last_gap_end);
  if (gap_end > std::max(log_end, answer.horizon.compacted_end))
    answer.horizon = log::CompactionHorizon::at(gap_end);
}

}  // namespace

void FollowerRole::follow(LeaderEpoch epoch, BrokerId leader) {
  if (log_.at_rest()) return;
  Notices notices;
  {
    const std::lock_guard lock(local_.mutex());
    if (local_.leader() && epoch <= local_.leader()->epoch()) return;
    if (local_.stopped() != ErrorCode::none && local_.stopped() != ErrorCode::not_leader_or_follower) return;
    if (log_.offline() || (log_ && log_->failed())) return;
    local_.follow_locked(notices);
    if (local_.follower()->on_leader(epoch, leader, local_.env().clock->now())) cut_.reset();
    begin_epoch_if_empty_locked();
    local_.watches().rearm_fetcher();
  }
  local_.notify(std::move(notices));
}

// A log that began empty at its leader's log start has no epoch, and would seem to have missed every unclean
// election. In the ISR it has reached the start of the leader's epoch. The answer shows that this is current.
void FollowerRole::begin_epoch_if_empty_locked() {
  if (!log_ || log_->closed() || log_->epochs().latest_epoch() != kNoLeaderEpoch) return;
  const bool emptied = log_.start() == log_.end() && log_.end() > Offset(0);
  if (!emptied || !noted_in_sync() || answered_in_ != local_.follower()->epoch()) return;
  log_->begin_epoch(answered_in_);
  log_.mark_changed();
}

bool FollowerRole::may_have_lost_records(LeaderEpoch unclean_epoch) const {
  const std::lock_guard lock(local_.mutex());
  const LeaderEpoch last = local_.local_log_locked().last_epoch;
  const bool agrees_with_leader =
      noted_in_sync() && unclean_epoch_.load(std::memory_order_relaxed) == unclean_epoch;
  return !agrees_with_leader && last != kNoLeaderEpoch && last < unclean_epoch;
}

std::optional<replica::LocalLog> FollowerRole::local_log() const {
  const std::lock_guard lock(local_.mutex());
  if (log_.offline() || local_.stopped() == ErrorCode::kafka_storage_error) return std::nullopt;
  return local_.local_log_locked();
}

Offset FollowerRole::start_of(LeaderEpoch epoch) const {
  const std::lock_guard lock(local_.mutex());
  if (!log_) return log_.end();
  for (const auto& [known, start] : log_->epochs().entries()) {
    if (known == epoch) return start;
  }
  return log_.end();
}

LeaderEpoch FollowerRole::epoch_of(Offset offset) const {
  const std::lock_guard lock(local_.mutex());
  return log_ ? log_->epochs().epoch_of(offset) : kNoLeaderEpoch;
}

void FollowerRole::set_fetcher(std::shared_ptr<DataWaiter> fetcher, uint64_t tag, uint64_t ticket) {
  const std::lock_guard lock(local_.mutex());
  if (ticket < fetcher_ticket_) return;
  fetcher_ticket_ = ticket;
  local_.watches().set_fetcher(std::move(fetcher), tag);
  if (local_.follower()) local_.follower()->give_up_fetch();
}

std::optional<replica::FetchPosition> FollowerRole::next_fetch(Now now, const DataWaiter* asker) {
  const std::lock_guard lock(local_.mutex());
  if (!local_.follower() || log_.offline() || cut_ || gate_.fetch_held_locked() || !log_ ||
      !local_.watches().is_fetcher(asker))
    return std::nullopt;
  local_.watches().rearm_fetcher();
  const std::optional<replica::FetchPosition> position = local_.follower()->next_fetch(now);
  if (position) asked_in_sync_ = noted_in_sync();
  return with_recorded_start(position);
}

// The leader answers DeleteRecords when all followers have reported the new start, so it must be on disk.
std::optional<replica::FetchPosition> FollowerRole::with_recorded_start(
    std::optional<replica::FetchPosition> position) const {
  if (position && start_unrecorded_) position->log_start = Offset(0);
  return position;
}

int64_t FollowerRole::next_fetch_mono_ms() const {
  const std::lock_guard lock(local_.mutex());
  if (gate_.fetch_held_locked()) return local_.env().clock->now().mono_ms + kHeldStepMs;
  if (!local_.follower() || cut_) return kNoDeadline;
  return log_ ? local_.follower()->next_deadline_mono_ms() : local_.env().clock->now().mono_ms + kCutLookMs;
}

std::optional<replica::FetchPosition> FollowerRole::owed_durable_end(const DataWaiter* asker) {
  const std::lock_guard lock(local_.mutex());
  if (!local_.watches().is_fetcher(asker)) return std::nullopt;
  local_.watches().rearm_fetcher();
  return local_.follower() ? with_recorded_start(local_.follower()->tell_durable_end()) : std::nullopt;
}

Followed FollowerRole::on_replica_answer(const ReplicaAnswer& answer, io::Loop& loop, Now now,
                                         ErrorCode& problem) {
  problem = ErrorCode::none;
  replica::FetchAnswer told{answer.number,    answer.leader_epoch, answer.error,
                            answer.diverging, std::nullopt,        answer.high_watermark,
                            answer.log_start, answer.horizon,      answer.removals};
  ByteView records = answer.records;
  Bytes rest;
  if (told.error == ErrorCode::none && !told.diverging) {
    const auto judged = judge_records(records);
    if (judged.ok()) {
      told.records = *judged;
    } else {
      told.error = ErrorCode::corrupt_message;
    }
  }
  Notices notices;
  Followed outcome = Followed::done;
  {
    const std::lock_guard lock(local_.mutex());
    if (!local_.follower() || !log_ || log_->failed() || log_->closed()) return Followed::done;
    log_.mark_changed();
    if (told.records && log_.start() < log_.end() && answer.log_start != log_.end())
      rest = rest_of_filler(records, log_.end());
    if (!rest.empty()) told.records = *judge_records(records = rest);
    // In a mirror, the source has removed those records before any replica had them.
    if (told.records && log_.config()->log.compact_policy && !log_.config()->mirror)
      raise_horizon_to_gaps(told, log_.end());
    const LeaderEpoch latest = log_->epochs().latest_epoch();
    told.may_differ = !asked_in_sync_ && latest != kNoLeaderEpoch && latest < unclean_epoch();
    const replica::Step step = local_.follower()->on_answer(told, log_->epochs(), now, noted_in_sync());
    if (step.reset_to && step.horizon) {
      local_.env().trace.warn(
          "{}: compaction has removed records that this replica needs to continue at offset {}; "
          "it is rebuilt from the leader",
          log_.name().text(), log_.end().v);
    }
    problem = step.problem;
    if (step.lost_committed) {
      local_.env().trace.error(
          "{}: the leader of epoch {} has lost committed records; this replica truncates them, too",
          log_.name().text(), local_.follower()->epoch().v);
    }
    // The second case follows a crash between the reset and the snapshot.
    const bool begins_at_leaders_start =
        step.reset_to
            ? step.reset_to == answer.log_start
            : log_.end() == answer.log_start && log_->size_bytes() == 0 && log_->producers().size() == 0;
    const bool takes_producers = begins_at_leaders_start && !answer.tiered_producers.empty();
    if (step.truncate_to || step.reset_to || step.horizon || takes_producers) {
      cut_ = std::make_unique<Cut>();
      if (takes_producers) cut_->producers = to_bytes(answer.tiered_producers);
      cut_->step = step;
      cut_->epoch = local_.follower()->epoch();
      if (step.append) cut_->records = to_bytes(records);
      outcome = Followed::cut;
    } else {
      Status done;
      if (step.append) {
        const Result<log::AppendResult> appended =
            log_.exchanging() ? Error(ErrorCode::kafka_storage_error, "the log is moving between directories")
                              : append_followed(*log_, records, now);
        if (appended.ok()) {
          commit_.count_batches_locked(1);
          local_.note_roll_locked(*appended);
          commit_.request_sync_locked(loop, log_.config()->fsync);  // producers wait at the leader for this
        } else {
          done = appended.error();
        }
      }
      // On a full disk, only the leader's log start lets retention make room.
      if (step.advance_log_start && (done.ok() || (done.code() == ErrorCode::no_space && !log_->failed()))) {
        const Status advanced = log_->retention().advance_log_start(*step.advance_log_start);
        if (advanced.ok()) log_.record_durable_end();
        start_unrecorded_ |= advanced.ok() && log_.home().recorder;
        if (done.ok()) done = advanced;
      }
      if (told.error == ErrorCode::none && !told.diverging) answered_in_ = told.leader_epoch;
      if (done.ok()) begin_epoch_if_empty_locked();
      // Also after each later answer, until it succeeds: the disk may be full.
      if (done.ok() && start_unrecorded_ && step.problem == ErrorCode::none) {
        cut_ = std::make_unique<Cut>();
        outcome = Followed::start_moved;
      }
      if (!done.ok()) {
        problem = done.code();
        if (log_->failed()) {
          local_.fail_locked(done.error(), notices);
        } else {
          local_.follower()->on_failed_step(now);
        }
      }
      if (local_.follower()) local_.on_follower_log_locked(notices);
      // Consumers that read from this follower are also notified if only the high watermark advanced.
      if (local_.follower() && !step.append && step.problem == ErrorCode::none) {
        log_->on_high_watermark(local_.follower()->high_watermark());
        local_.watches().notify_consumers(notices);
      }
    }
  }
  local_.notify(std::move(notices));
  return outcome;
}

Result<log::AppendResult> FollowerRole::append_followed(log::Log& log, ByteView records, Now now) const {
  TRY(log_.usable());
  // Only producers can be throttled: a follower that paused would fall out of the ISR.
  if (log_.config()->fsync && log_.home().tail_buffer)
    (void)log_.home().tail_buffer->charge(records.size(), true);
  Result<log::AppendResult> appended = log.append_as_follower(records, now);
  if (appended.code() == ErrorCode::no_space && log_.home().state) log_.home().state->note_no_space();
  return appended;
}

// The new log start offset, if recording it is the only pending work.
std::optional<Offset> FollowerRole::take_moved_start() {
  const std::lock_guard lock(local_.mutex());
  if (!cut_ || cut_->changes_log() || !log_) return std::nullopt;
  cut_.reset();
  return log_->log_start_offset();
}

// After a crash the high watermark is too low to show which records were committed. So everything is kept that
// was written before an unclean election.
Status FollowerRole::set_aside_before(const replica::Step& step, log::Log& log) {
  const Offset end = log.log_end_offset();
  const Offset from = step.reset_to ? log.log_start_offset() : step.truncate_to.value_or(end);
  if (from >= end) return {};
  // Also if the leader's log begins after this one: it may have deleted other records at these offsets.
  const bool before_unclean = log.epochs().epoch_of(end - 1) < unclean_epoch();
  owes_set_aside_ = owes_set_aside_ || step.lost_committed || before_unclean;
  if (!owes_set_aside_) {
    if (step.reset_to && step.horizon) keep_outdated_copy(log);
    return {};
  }

  const Result<std::string> copy = log::set_aside(*local_.env().disk, log, log_.path(), from);
  if (copy.code() == ErrorCode::corrupt) log_.mark_damaged();  // then the whole log is renamed
  TRY(copy);
  owes_set_aside_ = false;
  local_.env().trace.error(
      "{}: offsets {} to {} are removed from this replica, although the leader may lack them; a copy is in "
      "{}",
      log_.name().text(), from.v, end.v - 1, *copy);
  return {};
}

// An unclean election changes the name, so a copy from before it is never deleted.
std::string FollowerRole::outdated_copy_path() const {
  return log::stray_path(log_.path(), fmt::format("outdated{}", unclean_epoch().v + 1));
}

// If the other replicas are lost during a rebuild, the outdated records are the best that is left. But the rebuild
// is what restores the redundancy, so the copy must not take its space or stop it.
void FollowerRole::keep_outdated_copy(log::Log& log) {
  constexpr uint64_t kFreeSpaceFactor = 4;
  io::Disk& disk = *local_.env().disk;
  const std::string path = outdated_copy_path();
  if (disk.exists(path)) return;  // the rebuild begins again
  const Status kept = [&]() -> Status {
    TRY_ASSIGN(const uint64_t free, disk.free_bytes(io::parent_path(path)));
    if (free / kFreeSpaceFactor < log.size_bytes()) return Error(ErrorCode::no_space, "the disk is too full");
    TRY_ASSIGN(const std::string copy, log::set_aside(disk, log, log_.path(), log.log_start_offset()));
    return disk.rename(copy, path);
  }();
  if (!kept.ok())
    local_.env().trace.warn("{}: no copy of the outdated records is kept during the rebuild: {}",
                            log_.name().text(), kept.error().message);
}

void FollowerRole::drop_outdated_copy() {
  if (!noted_in_sync()) return;
  std::string path;
  {
    const std::lock_guard lock(local_.mutex());
    if (!log_ || log_->compactor().horizon().compacted_end == Offset(0)) return;
    path = outdated_copy_path();
  }
  if (local_.env().disk->exists(path)) (void)local_.env().disk->remove_tree(path);  // or at the next call
}

void FollowerRole::cut_log(Now now) {
  Notices notices;
  if (const std::optional<Offset> start = take_moved_start()) {
    // The recorder logs why it fails.
    const bool recorded = log_.home().recorder->advance_start(log_.commit_key(), *start).ok();
    const std::lock_guard lock(local_.mutex());
    if (recorded) start_unrecorded_ = false;
    if (!recorded && local_.follower()) local_.follower()->on_failed_step(now);
    return;
  }
  const std::lock_guard files(local_.files_mutex());
  std::unique_ptr<Cut> told;
  std::unique_ptr<log::Log> log;
  {
    const std::lock_guard lock(local_.mutex());
    told = std::move(cut_);
    if (!told || !local_.follower() || !log_ || log_->failed() || local_.follower()->epoch() != told->epoch)
      return;
    log = log_.take_out();
  }
  LogTruncation truncation(local_, log_);
  const replica::Step& step = told->step;
  Offset before, after;
  LeaderEpoch ended_in;
  const auto work = [&](log::Log& l, Offset& cut_at) -> Status {
    before = l.log_end_offset();
    ended_in = l.epochs().latest_epoch();
    TRY(set_aside_before(step, l));
    if (step.reset_to) TRY(truncation.restart(l, *step.reset_to, now, cut_at));
    if (step.truncate_to) TRY(truncation.truncate(l, *step.truncate_to, now, cut_at));
    if (!told->producers.empty()) {
      TRY(l.producer_history().state().load_snapshot(told->producers, now.mono_ms));
      TRY(l.producer_history().write_snapshot_of(l.producers(), l.log_end_offset()));
      TRY(truncation.flush(l));
    }
    if (step.horizon) {
      // This replica's own compaction may have raised the horizon since the answer arrived.
      const log::CompactionHorizon horizon =
          step.reset_to ? *step.horizon : step.horizon->raised_to(l.compactor().horizon());
      TRY(log::write_horizon(*local_.env().disk, log_.path(), horizon));
      l.compactor().set_horizon(horizon);
    }
    if (step.append) {
      TRY(append_followed(l, told->records, now));
      TRY(truncation.flush(l));
      if (step.advance_log_start) {
        TRY(l.retention().advance_log_start(*step.advance_log_start));
        if (log_.home().recorder)
          TRY(log_.home().recorder->advance_start(log_.commit_key(), l.log_start_offset()));
      }
    }
    after = l.log_end_offset();
    return {};
  };
  const Status done = truncation.cut(std::move(log), work);
  {
    const std::lock_guard lock(local_.mutex());
    if (done.ok()) {
      if (step.truncate_to || step.reset_to)
        local_.env().trace.info("{}: truncated from {}, in epoch {}, to {}, to match the leader of epoch {}",
                                log_.name().text(), before.v, ended_in.v, after.v, told->epoch.v);
    } else {
      local_.env().trace.error("{}: could not be truncated: {}", log_.name().text(), done.error().message);
      if (log_ && log_->failed()) {
        local_.fail_locked(done.error(), notices);
      } else if (local_.follower()) {
        local_.follower()->on_failed_step(now);
      }
    }
    if (local_.follower()) local_.on_follower_log_locked(notices);
  }
  local_.notify(std::move(notices));
}

}  // namespace millrace::partition
