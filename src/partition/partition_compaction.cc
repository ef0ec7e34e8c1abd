// Compaction of one partition: the steps of a run. The lock is held only while files are renamed.
#include "partition/partition.h"
#include "partition/partition_notices.h"

namespace millrace::partition {

Result<log::CompactionNeed> Partition::compaction_need(Now now) {
  std::unique_ptr<log::Log> copy;
  Offset stable;
  {
    const std::lock_guard lock(mutex_);
    if (const ErrorCode why = hosting_locked(); why != ErrorCode::none) return why;
    // A log at rest that may need compaction is opened by housekeeping (keep_house).
    if (!log_ || compaction_paused_) return log::CompactionNeed();
    TRY(log_->compactor().roll_overdue(now));
    stable = log_->last_stable_offset(offsets_locked().high_watermark);
    copy = log_->copy();
  }
  Result<log::CompactionNeed> need = copy->compactor().compaction_need(now, stable);
  const std::lock_guard lock(mutex_);
  if (log_) take_over_locked(*copy);
  return need;
}

Result<std::unique_ptr<log::Compaction>> Partition::begin_compaction(const log::CompactionLimits& limits,
                                                                     Now now) {
  std::unique_ptr<log::Log> copy;
  Offset stable;
  {
    const std::lock_guard lock(mutex_);
    if (const ErrorCode why = hosting_locked(); why != ErrorCode::none) return why;
    if (!log_ || compaction_paused_) return std::unique_ptr<log::Compaction>();
    if (log_->failed()) return Error(ErrorCode::kafka_storage_error, name_.text());
    stable = log_->last_stable_offset(offsets_locked().high_watermark);
    copy = log_->copy();
  }
  TRY_ASSIGN(log::CompactionPlan plan, copy->compactor().plan_compaction(now, stable));
  if (plan.sources.empty()) return std::unique_ptr<log::Compaction>();
  {
    const std::lock_guard lock(mutex_);
    if (!log_) return Error(ErrorCode::cancelled, name_.text() + ": was closed");
    take_over_locked(*copy);
    TRY(log_->compactor().add_producers(plan));
  }
  return std::make_unique<log::Compaction>(*env_.disk, std::move(plan), limits);
}

Result<bool> Partition::compact(log::Compaction& run, uint64_t bytes, Now now) {
  Result<log::Compaction::State> state = compact_step(run, bytes, now);
  {
    const std::lock_guard lock(mutex_);
    compacting_ = false;
  }
  if (state.ok()) {
    if (*state != log::Compaction::State::done) return true;
    const std::lock_guard lock(mutex_);
    if (log_ && !log_->closed() && log_->segment_list().generation() == run.plan().generation)
      log_->compactor().set_cleaned_end(run.cleaned_end());
    changed_ = true;
    return false;
  }
  run.abandon();
  Notices notices;
  Error error = state.error();
  {
    const std::lock_guard lock(mutex_);
    forget_verified_locked();
    if (!log_ || log_->closed() || log_->segment_list().generation() != run.plan().generation) {
      // The data that was read may have been truncated meanwhile, so the error says nothing about the log.
      error = Error(ErrorCode::cancelled, name_.text() + ": closed or truncated under compaction");
    } else if (log_->failed() || run.write_failed()) {
      fail_locked(error, notices);
    }
  }
  tell(std::move(notices));
  return error;
}

Result<log::Compaction::State> Partition::compact_step(log::Compaction& run, uint64_t bytes, Now now) {
  {
    const std::lock_guard lock(mutex_);
    if (hosting_locked() != ErrorCode::none || !log_ || log_->closed()) {
      return Error(ErrorCode::cancelled, name_.text() + ": does not serve");
    }
    if (compaction_paused_) return Error(ErrorCode::cancelled, name_.text() + ": is copied");
    compacting_ = true;
  }
  TRY_ASSIGN(const log::Compaction::State state, run.step(bytes));
  if (state != log::Compaction::State::group_ready) return state;
  TRY(swap_in(run, now));
  run.group_swapped();
  return log::Compaction::State::working;
}

// While files are exchanged, the data directory's journal takes no records of this partition: after a crash
// it would write them to their old position, where another segment may be by then.
Status Partition::swap_in(const log::Compaction& run, Now now) {
  {
    const std::lock_guard lock(mutex_);
    out_of_journal_ = true;
  }
  Notices notices;
  const Status swapped = exchange_files(run, now, notices);
  {
    const std::lock_guard lock(mutex_);
    out_of_journal_ = false;
  }
  tell(std::move(notices));
  return swapped;
}

Status Partition::exchange_files(const log::Compaction& run, Now now, Notices& notices) {
  const Error closed(ErrorCode::cancelled, name_.text() + ": was closed");
  {
    const std::lock_guard files(files_mutex_);
    if (is_journaled()) {
      TRY(sync_held(log::SyncScope::records, notices));
      TRY(home().shared_sync->leave(log::partition_directory_name(name_.topic, name_.partition), {}));
    }
    const std::lock_guard lock(mutex_);
    if (!log_) return closed;
    TRY(log_->compactor().begin_swap(run.ready()));
  }
  // After a crash from here on, the next start completes the swap. The old segments may be removed only when
  // the new names are on disk.
  const Status synced = env_.disk->sync_directory(run.plan().directory);
  // The files are renamed with the lock held, together with the change of the log's segment list: an index
  // that is opened by name must belong to its segment.
  const std::lock_guard files(files_mutex_);
  const std::lock_guard lock(mutex_);
  if (!log_) return closed;
  return log_->compactor().finish_swap(run.ready(), synced, now);
}

}  // namespace millrace::partition
