#include "partition/partition_compaction.h"

#include <utility>

#include "partition/local_replica.h"
#include "partition/write/group_commit.h"

namespace millrace::partition {

Result<log::CompactionNeed> PartitionCompaction::need(Now now) {
  std::unique_ptr<log::Log> copy;
  Offset stable;
  {
    std::unique_lock lock(local_.mutex());
    if (const ErrorCode why = local_.hosting_locked(); why != ErrorCode::none) return why;
    // A log at rest that may need compaction is opened by housekeeping (keep_house).
    if (!log_ || paused_) return log::CompactionNeed();
    if (const Status rolled = log_->compactor().roll_overdue(now); !rolled.ok()) {
      Notices notices;
      if (log_->failed()) local_.fail_locked(rolled.error(), notices);
      lock.unlock();
      local_.notify(std::move(notices));
      return rolled.error();
    }
    stable = compactable_end_locked(now);
    copy = log_->copy();
  }
  Result<log::CompactionNeed> found = copy->compactor().compaction_need(now, stable);
  const std::lock_guard lock(local_.mutex());
  if (log_) log_.take_over(*copy);
  return found;
}

Result<std::unique_ptr<log::Compaction>> PartitionCompaction::begin(const log::CompactionLimits& limits,
                                                                    Now now) {
  std::unique_ptr<log::Log> copy;
  Offset stable;
  {
    const std::lock_guard lock(local_.mutex());
    if (const ErrorCode why = local_.hosting_locked(); why != ErrorCode::none) return why;
    if (!log_ || paused_) return std::unique_ptr<log::Compaction>();
    if (log_->failed()) return Error(ErrorCode::kafka_storage_error, log_.name().text());
    stable = compactable_end_locked(now);
    copy = log_->copy();
  }
  TRY_ASSIGN(log::CompactionPlan plan, copy->compactor().plan_compaction(now, stable));
  if (plan.sources.empty()) return std::unique_ptr<log::Compaction>();
  {
    const std::lock_guard lock(local_.mutex());
    if (!log_) return Error(ErrorCode::cancelled, log_.name().text() + ": was closed");
    log_.take_over(*copy);
    TRY(log_->compactor().add_producers(plan));
    plan.removable_end = removable_end_locked();
  }
  return std::make_unique<log::Compaction>(*local_.env().disk, std::move(plan), limits);
}

Result<bool> PartitionCompaction::compact(log::Compaction& run, uint64_t bytes, Now now) {
  Result<log::Compaction::State> state = compact_step(run, bytes, now);
  {
    const std::lock_guard lock(local_.mutex());
    compacting_ = false;
  }
  if (state.ok()) {
    if (*state != log::Compaction::State::done) return true;
    const std::lock_guard lock(local_.mutex());
    if (is_current_locked(run)) log_->compactor().set_cleaned_end(run.cleaned_end());
    log_.mark_changed();
    return false;
  }
  run.abandon();
  Notices notices;
  Error error = state.error();
  {
    const std::lock_guard lock(local_.mutex());
    log_.forget_verified();
    if (!is_current_locked(run)) {
      // The data that was read may have been truncated meanwhile, so the error says nothing about the log.
      error = Error(ErrorCode::cancelled, log_.name().text() + ": closed or truncated during compaction");
    } else if (log_->failed() || run.write_failed()) {
      local_.fail_locked(error, notices);
    }
  }
  local_.notify(std::move(notices));
  return error;
}

Result<log::Compaction::State> PartitionCompaction::compact_step(log::Compaction& run, uint64_t bytes,
                                                                 Now now) {
  {
    const std::lock_guard lock(local_.mutex());
    if (local_.hosting_locked() != ErrorCode::none || paused_ || !is_current_locked(run))
      return Error(ErrorCode::cancelled, log_.name().text() + ": is offline or being copied, or has changed");
    compacting_ = true;
  }
  TRY_ASSIGN(const log::Compaction::State state, run.step(bytes));
  if (state == log::Compaction::State::done) {
    // Also if nothing was removed: a cleaned end beyond the horizon looks like the work of an earlier release.
    const std::lock_guard files(local_.files_mutex());
    TRY(raise_horizon(run, {.compacted_end = run.cleaned_end()}));
  }
  if (state != log::Compaction::State::group_ready) return state;
  TRY(swap_in(run, now));
  run.group_swapped();
  return log::Compaction::State::working;
}

bool PartitionCompaction::is_current_locked(const log::Compaction& run) const {
  return log_ && !log_->closed() && log_->segment_list().generation() == run.plan().generation;
}

Offset PartitionCompaction::compactable_end_locked(Now now) const {
  const Offset stable = log_->last_stable_offset(local_.offsets_locked().high_watermark);
  const LogHold* hold = log_.hold(now);
  if (hold == nullptr) return stable;
  // A run also drops the records below the log start.
  return hold->keep_from < log_.start() ? Offset(0) : std::min(stable, hold->compactable_end);
}

Offset PartitionCompaction::removable_end_locked() const {
  if (!local_.leader()) return Offset(INT64_MAX);
  return local_.leader()->removable_end(log_->compactor().horizon().removed_end);
}

Status PartitionCompaction::raise_horizon(const log::Compaction& run, const log::CompactionHorizon& to) {
  log::CompactionHorizon raised;
  {
    const std::lock_guard lock(local_.mutex());
    if (!is_current_locked(run))
      return Error(ErrorCode::cancelled, log_.name().text() + ": was closed or truncated");
    if (to.removed_end > removable_end_locked())
      return Error(ErrorCode::cancelled, log_.name().text() + ": a follower has begun to copy it");
    // After a restart the last stable offset can be beyond a transaction whose marker may still be truncated.
    if (to.compacted_end > local_.offsets_locked().high_watermark)
      return Error(ErrorCode::cancelled, log_.name().text() + ": a transaction marker is not committed yet");
    raised = log_->compactor().horizon().raised_to(to);
    // An earlier release has copied this log from a compacted one, so it is unknown what the gaps held.
    if (run.last_gap_end() > log_->compactor().horizon().compacted_end)
      raised.removed_end = raised.compacted_end;
    if (raised == log_->compactor().horizon()) return {};
  }
  TRY(log_.usable());
  TRY(log::write_horizon(*local_.env().disk, log_.path(), raised));
  const std::lock_guard lock(local_.mutex());
  log_->compactor().set_horizon(raised);
  return {};
}

// While files are exchanged, the data directory's journal takes no records of this partition: after a crash
// it would write them to their old position, where another segment may be by then.
Status PartitionCompaction::swap_in(const log::Compaction& run, Now now) {
  commit_.bypass_journal(true);
  Notices notices;
  const Status swapped = exchange_files(run, now, notices);
  commit_.bypass_journal(false);
  local_.notify(std::move(notices));
  return swapped;
}

Status PartitionCompaction::exchange_files(const log::Compaction& run, Now now, Notices& notices) {
  const Error closed(ErrorCode::cancelled, log_.name().text() + ": was closed");
  {
    const std::lock_guard files(local_.files_mutex());
    // The markers that decided about these records may lie in later segments, and a crash must not lose them.
    const bool unsynced = [&] {
      const std::lock_guard lock(local_.mutex());
      return log_.durable_end() < run.ready().horizon.compacted_end;
    }();
    const auto sync = [&] { return commit_.sync_held(log::SyncScope::records, notices); };
    if (unsynced) TRY(sync());
    TRY(log_.home().release(log_.directory_name(), sync));
    TRY(raise_horizon(run, run.ready().horizon));
    const std::lock_guard lock(local_.mutex());
    if (!log_) return closed;
    TRY(log_->compactor().begin_swap(run.ready()));
  }
  // After a crash from here on, the next start completes the swap. The old segments may be removed only when
  // the new names are on disk.
  const Status synced = local_.env().disk->sync_directory(run.plan().directory);
  // The files are renamed with the lock held, together with the change of the log's segment list: an index
  // that is opened by name must belong to its segment.
  const std::lock_guard files(local_.files_mutex());
  const std::lock_guard lock(local_.mutex());
  if (!log_) return closed;
  log_.note_compacted(run.ready());
  return log_->compactor().finish_swap(run.ready(), synced, now);
}

void PartitionCompaction::pause(bool paused) {
  const std::lock_guard lock(local_.mutex());
  paused_ = paused;
}

}  // namespace millrace::partition
