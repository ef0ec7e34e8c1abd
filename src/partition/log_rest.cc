#include "partition/log_rest.h"

#include <utility>

#include "partition/local_replica.h"
#include "partition/write/group_commit.h"

namespace millrace::partition {

bool LogRest::must_wake_to_read(Offset from) const {
  if (!log_.at_rest()) return false;
  const std::lock_guard lock(local_.mutex());
  return !log_ && from >= log_.outline().log_start && from < log_.outline().log_end;
}

Status LogRest::open(bool for_role) {
  if (!log_.at_rest()) return {};
  Notices notices;
  Status status;
  {
    const std::lock_guard files(local_.files_mutex());
    log::OpenParams params;
    Offset expected;
    uint64_t bytes = 0;
    uint32_t segments = 0;
    {
      const std::lock_guard lock(local_.mutex());
      if (log_) return {};
      const bool begins = for_role && local_.stopped() == ErrorCode::not_leader_or_follower;
      if (local_.stopped() != ErrorCode::none && !begins) return local_.stopped();
      TRY(log_.usable());
      params.directory = log_.path();
      params.config = log_.config()->log;
      params.now = local_.env().clock->now();
      params.clean_shutdown = true;
      params.recovery_point = params.durable_end = expected = log_.outline().log_end;
      params.log_start_offset = log_.outline().log_start;
      params.log_start_exact = true;
      params.cleaned_end = log_.outline().cleaned_end;
      params.create = !log_.outline().on_disk();
      params.written_wall_ms = last_written_ms_;
      bytes = log_.outline().bytes;
      segments = log_.outline().segments;
      params.topic_id = log_.topic_id();
    }
    Result<std::unique_ptr<log::Log>> opened =
        log::Log::open(*local_.env().disk, std::move(params), local_.env().trace.named("log"));
    const std::lock_guard lock(local_.mutex());
    if (opened.ok() && (*opened)->log_end_offset() != expected) {
      opened = Error(ErrorCode::corrupt, log_.path() + " ends at offset " +
                                             std::to_string((*opened)->log_end_offset().v) + ", not at " +
                                             std::to_string(expected.v) + " as when it was closed");
    }
    // A compacted log has gaps in its offsets, so only these numbers show that a segment is missing or
    // shortened.
    if (opened.ok() && segments > 0 &&
        ((*opened)->segment_count() != segments || (*opened)->size_bytes() != bytes)) {
      opened = Error(ErrorCode::corrupt, log_.path() + " has " + std::to_string((*opened)->segment_count()) +
                                             " segments of " + std::to_string((*opened)->size_bytes()) +
                                             " bytes, not " + std::to_string(segments) + " of " +
                                             std::to_string(bytes) + " as when it was closed");
    }
    if (opened.ok()) {
      log_.set_opened(std::move(*opened));
      if (local_.leader()) {
        log_->begin_epoch(local_.leader()->epoch(), true);
        log_->on_high_watermark(local_.leader()->high_watermark());
      }
    } else {
      const bool full = opened.code() == ErrorCode::no_space;
      status = Error(full ? ErrorCode::no_space : ErrorCode::kafka_storage_error, opened.error().message);
      if (opened.code() == ErrorCode::no_space) {
        local_.env().trace.warn("{}: {}", log_.name().text(),
                                opened.error().message);  // there may be space later
      } else if (opened.code() == ErrorCode::io_error) {
        local_.fail_locked(opened.error(), notices);
      } else {
        local_.env().trace.error("{}: {}; the partition is offline", log_.name().text(),
                                 opened.error().message);
        if (opened.code() == ErrorCode::corrupt) log_.mark_damaged();
        local_.on_unreadable_log_locked(notices);
      }
    }
  }
  local_.notify(std::move(notices));
  return status;
}

// Closes an idle log in two steps, so that no request has to wait long for it: first everything is written
// and synced; then, if the log was not used meanwhile, it is closed. If a sync was requested meanwhile, this
// function runs it, because the append saw that a sync was running.
void LogRest::lay_to_rest() {
  log::SyncPlan plan;
  const auto begin_sync_locked = [&](log::SyncScope scope) {
    Result<log::SyncPlan> made = log_->sync().plan_sync(scope);
    if (!made.ok()) return false;
    plan = std::move(*made);
    commit_.begin_external_sync_locked();
    return true;
  };
  {
    const std::lock_guard lock(local_.mutex());
    if (!log_ || log_->failed() || log_->closed() || log_.offline() || log_.exchanging()) return;
    if (local_.follower() || local_.replicas() > 1) return;  // it fetches, or others fetch from it
    if (log_.home().state && log_.home().state->full()) return;
    if (commit_.busy_locked() || commit_.sync_wanted_locked() || !local_.waits().empty()) return;
    if (log_.config()->log.compact_policy || log_->files().has_pending_removals()) return;
    if (!log_->prepare_close().ok() || !begin_sync_locked(log::SyncScope::everything)) return;
  }
  for (bool again = true; again;) {
    Status synced;
    {
      const std::lock_guard files(local_.files_mutex());
      if (!log_.removed()) synced = plan.run(*local_.env().disk);
      if (synced.ok()) synced = log_.usable();
    }
    Notices notices;
    {
      const std::lock_guard files(local_.files_mutex());
      std::unique_ptr<log::Log> idle;
      {
        const std::lock_guard lock(local_.mutex());
        again = commit_.end_external_sync_locked();
        log_.mark_changed();
        if (!log_) return;  // closed meanwhile
        log_->sync().synced(plan, synced);
        if (!synced.ok() && synced.code() != ErrorCode::no_space) {
          local_.fail_locked(synced.error(), notices);
          again = false;
        } else {
          log_.record_durable_end();
          local_.on_ends_locked(notices);
          if (again) {
            // Without releasing the lock, so that no other sync begins in between.
            again = begin_sync_locked(log::SyncScope::records);
          } else if (synced.ok() && !log_.used() && !commit_.checkpoint_running_locked() &&
                     local_.replicas() <= 1 && local_.leader() && local_.waits().empty() &&
                     local_.leader()->high_watermark() == log_->log_end_offset() &&
                     log_->durable_end() == log_->log_end_offset()) {
            // From now on an append waits until the log is closed, and then opens it again.
            idle = log_.take_out(/*to_rest=*/true);
          }
        }
      }
      if (idle && !idle->at_rest().ok()) {
        const std::lock_guard lock(local_.mutex());
        log_.put_back(std::move(idle));  // retention needs data that its files do not give: it stays open
      }
      const Status laid = idle ? put_to_rest(std::move(idle)) : Status();
      if (!laid.ok() && laid.code() != ErrorCode::no_space) {
        const std::lock_guard lock(local_.mutex());
        local_.fail_locked(laid.error(), notices);
      }
    }
    local_.notify(std::move(notices));
  }
}

bool LogRest::prepare_close() {
  const std::lock_guard files(local_.files_mutex());
  const std::lock_guard lock(local_.mutex());
  if (!log_ || log_->failed() || log_->closed() || log_.offline()) return false;
  return log_->write_for_close().ok() && !log_->sync().settled();  // after an error, closing tries again
}

Status LogRest::put_to_rest(std::unique_ptr<log::Log> log) {
  const Status closed = log->close(true);
  const Result<log::RestingLog> rest = closed.ok() ? log->at_rest() : closed.error();
  const std::lock_guard lock(local_.mutex());
  if (closed.ok() && log_.home().recorder && !log_.removed())
    log_.home().recorder->note(log_.commit_key(), log->durable_end(), log->log_start_offset());
  if (!rest.ok()) {
    if (closed.ok())
      local_.env().trace.warn("{}: {}", log_.name().text(),
                              rest.error().message);  // the next start has to open the log
    log_.put_back(std::move(log));
    return closed;
  }
  last_written_ms_ = log->retention().last_written_ms();
  log_.set_closed(*rest);
  return {};
}

}  // namespace millrace::partition
