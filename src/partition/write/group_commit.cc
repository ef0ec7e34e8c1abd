#include "partition/write/group_commit.h"

#include <algorithm>
#include <utility>

#include "partition/local_replica.h"

namespace millrace::partition {
namespace {

// After an append a sync starts within this time, whatever its acks.
constexpr int64_t kSyncDelayMs = 10;
constexpr uint64_t kLargeSyncBytes = 24u << 10;  // smaller ones say little about a log's traffic

}  // namespace

// Appends of one tick share one sync, which starts at the end of the tick. Records that no request waits for
// are synced a little later, together with further appends.
void GroupCommit::request_sync_locked(io::Loop& loop, bool somebody_waits) {
  if (!somebody_waits) {
    set_sync_timer_locked(loop);
  } else if (sync_running_) {
    sync_wanted_ = true;
  } else if (!sync_scheduled_) {
    sync_scheduled_ = true;
    loop.at_end_of_tick(
        [self = local_.share(this), &loop] { self->begin_sync(loop, log::SyncScope::records); });
  }
}

void GroupCommit::set_sync_timer_locked(io::Loop& loop) {
  const int64_t delay_ms =
      log_.config()->fsync ? std::min(kSyncDelayMs, log_.config()->flush_ms) : log_.config()->flush_ms;
  if (delay_ms >= sync_timer_ms_) return;  // INT64_MAX: no timer, the checkpoint syncs them
  sync_timer_ms_ = delay_ms;
  loop.call_after(delay_ms, [self = local_.share(this), &loop] {
    {
      const std::lock_guard lock(self->local_.mutex());
      self->sync_timer_ms_ = INT64_MAX;
      if (self->log_.durable_end() >= self->log_.end()) return;
    }
    self->begin_sync(loop, log::SyncScope::records);
  });
}

void GroupCommit::sync_tail(io::Loop& loop) {
  const std::lock_guard lock(local_.mutex());
  if (log_ && log_.config()->fsync && log_->durable_end() < log_->log_end_offset())
    request_sync_locked(loop, true);
}

struct GroupCommit::Sync {
  log::SyncPlan plan;
  bool checkpoint = false;
  bool journaled = false;
  uint64_t batches = 0;  // batches_appended_ when it was planned
  Status outcome;
  int64_t took_ns = 0;
};

void GroupCommit::begin_sync(io::Loop& loop, log::SyncScope scope) {
  auto sync = std::make_shared<Sync>();
  sync->checkpoint = scope == log::SyncScope::everything;
  Notices notices;
  const auto plan = [&] {
    if (!sync->checkpoint) sync_scheduled_ = false;
    if (!log_ || log_->closed() || log_.exchanging()) return false;  // these sync everything themselves
    if (sync->checkpoint ? checkpoint_running_ : sync_running_) {
      if (!sync->checkpoint) sync_wanted_ = true;
      return false;
    }
    Result<log::SyncPlan> made = log_->sync().plan_sync(scope);
    if (log_->failed()) {
      // Waiting requests are completed; there are no more syncs.
      if (!sync->checkpoint)
        local_.fail_locked(Error(ErrorCode::kafka_storage_error, "the log has failed"), notices);
      return false;
    }
    if (!made.ok()) {
      local_.env().trace.warn("{}: the indexes could not be written: {}", log_.name().text(),
                              made.error().message);
      return false;
    }
    if (!sync->checkpoint) sync_wanted_ = false;
    sync->plan = std::move(*made);
    sync->batches = batches_appended_;
    if (sync->plan.empty()) {
      log_->sync().synced(sync->plan, {});  // already synced: only updates the ends
      log_.record_durable_end();
      local_.on_ends_locked(notices);
      return false;
    }
    (sync->checkpoint ? checkpoint_running_ : sync_running_) = true;
    return true;
  };
  bool alone = false;
  {
    const std::lock_guard lock(local_.mutex());
    const bool begun = plan();
    alone = begun && !sync_together_locked(loop, sync);
  }
  local_.notify(std::move(notices));
  if (alone) sync_alone(loop, sync);
}

// Called under the same lock as the planning, so that a later truncation finds the request in the journal.
bool GroupCommit::sync_together_locked(io::Loop& loop, const std::shared_ptr<Sync>& sync) {
  const log::Stretch& records = sync->plan.records;
  if (sync->checkpoint || out_of_journal_ || !log_.home().shared_sync || records.file == nullptr ||
      !log_.home().shared_sync->takes(records.to - records.from))
    return false;
  SharedSync::Request request;
  request.loop = &loop;
  request.partition = log_.directory_name();
  request.topic_id = log_.topic_id();
  request.records = records;
  // Weak: the partition owns the SharedSync, which owns the request.
  const std::weak_ptr<GroupCommit> weak = local_.share(this);
  request.done = [weak, sync, &loop, begun_ns = local_.env().clock->mono_ns()](const Status& outcome) {
    const std::shared_ptr<GroupCommit> self = weak.lock();
    if (!self) return;
    sync->outcome = outcome;
    sync->journaled = true;
    sync->took_ns = self->local_.env().clock->mono_ns() - begun_ns;
    self->end_sync(loop, *sync);
  };
  request.alone = [weak, sync, &loop] {
    if (const std::shared_ptr<GroupCommit> self = weak.lock()) self->sync_alone(loop, sync);
  };
  request.settle = [weak]() -> Status {
    const std::shared_ptr<GroupCommit> self = weak.lock();
    if (!self) return {};  // the partition was removed
    Notices notices;
    Status synced = self->sync_own_files(notices);
    self->local_.notify(std::move(notices));
    return synced;
  };
  log_.home().shared_sync->add(std::move(request));
  return true;
}

void GroupCommit::sync_alone(io::Loop& loop, const std::shared_ptr<Sync>& sync) {
  // A checkpoint is not urgent and must not delay group commit.
  const io::Lane lane = sync->checkpoint                     ? io::Lane::background
                        : sync->plan.records.file != nullptr ? io::Lane::segments
                                                             : io::Lane::sync;
  local_.env().disk->run_in(
      lane, loop,
      [self = local_.share(this), sync] {
        const int64_t begun_ns = self->local_.env().clock->mono_ns();
        const std::lock_guard files(self->local_.files_mutex());
        // After Partition::remove() a new partition of the same name may use these paths.
        // A stop may have closed the log, and so synced it, while the checkpoint waited for a thread.
        const bool needless = self->log_.removed() || (sync->checkpoint && self->log_.at_rest());
        if (!needless && !sync->checkpoint) self->extend(*sync);
        if (!needless) sync->outcome = sync->plan.run(*self->local_.env().disk);
        sync->took_ns = self->local_.env().clock->mono_ns() - begun_ns;
      },
      [self = local_.share(this), sync, &loop] { self->end_sync(loop, *sync); });
}

// fdatasync also writes what was appended while the sync waited for a thread.
void GroupCommit::extend(Sync& sync) {
  const std::lock_guard lock(local_.mutex());
  if (!log_ || log_->closed() || log_.exchanging()) return;
  Result<log::SyncPlan> newer = log_->sync().plan_sync(log::SyncScope::records);
  if (!newer.ok()) return;
  const log::Stretch& records = newer->records;
  if (records.file != nullptr && records.to - records.from >= kLargeSyncBytes) log_->writer().note_sync();
  if (records.file != nullptr && records.file == sync.plan.records.file &&
      records.to > sync.plan.records.to && log_.home().shared_sync)
    log_.home().shared_sync->pace().note_growth(records.to - sync.plan.records.to);
  sync_wanted_ = false;
  sync.plan = std::move(*newer);
  sync.batches = batches_appended_;
}

void GroupCommit::end_sync(io::Loop& loop, const Sync& sync) {
  Notices notices;
  bool again = false;
  {
    const std::lock_guard lock(local_.mutex());
    (sync.checkpoint ? checkpoint_running_ : sync_running_) = false;
    // Cancelled because the log is being closed or removed: the disk is healthy.
    if (sync.outcome.code() == ErrorCode::closed) return;
    // If the directory has failed meanwhile, nothing more is acknowledged.
    Status outcome = sync.outcome.ok() ? log_.usable() : sync.outcome;
    log_.mark_changed();
    const Offset before = log_ ? log_->durable_end() : Offset(0);
    if (log_ && sync.journaled && outcome.ok()) {
      log_->sync().journaled(sync.plan);
    } else if (log_) {
      log_->sync().synced(sync.plan, outcome);
    }
    if (log_ && outcome.ok()) {
      if (log_.home().sync.seconds != nullptr && !sync.checkpoint)
        log_.home().sync.seconds->observe_ns(sync.took_ns);
      if (log_.home().sync.records != nullptr && log_->durable_end() > before)
        log_.home().sync.records->add(static_cast<uint64_t>(log_->durable_end() - before));
      if (sync.batches > batches_synced_) {
        if (log_.home().sync.batches != nullptr)
          log_.home().sync.batches->add(sync.batches - batches_synced_);
        batches_synced_ = sync.batches;
      }
    }
    if (!log_) {
      sync_wanted_ = false;  // closed or truncated meanwhile, which syncs everything
    } else if (outcome.ok() || outcome.code() == ErrorCode::no_space) {
      log_.record_durable_end();
      local_.on_ends_locked(notices);
      const bool waited_for = local_.waits().need_sync(log_.config()->fsync);
      again =
          !sync_running_ && (log_->sync().cut_unsynced() ||
                             ((sync_wanted_ || waited_for) && log_->durable_end() < log_->log_end_offset()));
    } else {
      // Never retried: the kernel may have dropped the pages and would report success.
      local_.fail_locked(outcome.error(), notices);
    }
  }
  local_.notify(std::move(notices));
  if (again) begin_sync(loop, log::SyncScope::records);
}

void GroupCommit::checkpoint(io::Loop& loop) {
  if (log_.at_rest()) return;
  begin_sync(loop, log::SyncScope::everything);
}

Status GroupCommit::sync_own_files(Notices& notices) {
  const std::lock_guard files(local_.files_mutex());
  return log_.removed() ? Status() : sync_held(log::SyncScope::records, notices);
}

Status GroupCommit::sync_held(log::SyncScope scope, Notices& notices) {
  log::SyncPlan plan;
  {
    const std::lock_guard lock(local_.mutex());
    if (!log_) return {};  // at rest: everything is synced
    TRY_ASSIGN(plan, log_->sync().plan_sync(scope));
  }
  Status synced = plan.run(*local_.env().disk);
  const std::lock_guard lock(local_.mutex());
  if (synced.ok()) synced = log_.usable();  // another sync may have got the error
  log_->sync().synced(plan, synced);
  if (!synced.ok() && log_->failed()) local_.fail_locked(synced.error(), notices);
  TRY(synced);
  log_.record_durable_end();
  local_.on_ends_locked(notices);
  return {};
}

void GroupCommit::bypass_journal(bool bypass) {
  const std::lock_guard lock(local_.mutex());
  out_of_journal_ = bypass;
}

void GroupCommit::begin_external_sync_locked() {
  sync_running_ = true;
}

bool GroupCommit::end_external_sync_locked() {
  sync_running_ = false;
  return std::exchange(sync_wanted_, false);
}

bool GroupCommit::take_changed() {
  const std::lock_guard lock(local_.mutex());
  return log_.take_changed();
}

}  // namespace millrace::partition
