#include "partition/replication/log_truncation.h"

#include <algorithm>
#include <utility>

#include "partition/local_replica.h"

namespace millrace::partition {

namespace {

/// Where the log ends if the batch that holds `offset` and all later ones are removed. Compaction may have left
/// a gap before that batch.
Result<Offset> end_after_truncation(log::Log& log, Offset offset) {
  const auto batch_from = [&](Offset at) { return log.reader().read(at, 1, log.log_end_offset(), true); };
  TRY_ASSIGN(const log::ReadResult removed, batch_from(offset));
  Offset high = std::min(offset, removed.base_offset);
  Offset low = log.log_start_offset();
  for (Offset probe = high - 1; low < high; probe = low + (high - low) / 2) {
    const Result<log::ReadResult> found = batch_from(probe);
    if (found.ok() && found->base_offset == removed.base_offset) {
      high = probe;
    } else {
      low = probe + 1;
    }
  }
  return high;
}

}  // namespace

Status LogTruncation::truncate_to(Offset offset, Now now) {
  const std::lock_guard files(local_.files_mutex());
  std::unique_ptr<log::Log> log;
  {
    const std::lock_guard lock(local_.mutex());
    ASSERT(!local_.leader());
    if (!log_ || log_->failed() || log_->closed())
      return Error(ErrorCode::kafka_storage_error, log_.name().text());
    log = log_.take_out();
  }
  const Status done = cut(
      std::move(log), [&](log::Log& taken, Offset& cut_at) { return truncate(taken, offset, now, cut_at); });
  Notices notices;
  {
    const std::lock_guard lock(local_.mutex());
    if (local_.follower()) local_.on_follower_log_locked(notices);
  }
  local_.notify(std::move(notices));
  return done;
}

Status LogTruncation::cut(std::unique_ptr<log::Log> log, const CutWork& work) {
  Offset cut_at = log->log_end_offset();
  Status done = work(*log, cut_at);
  // A sync that was requested meanwhile found no log: do it here.
  if (done.ok() && (log->durable_end() < log->log_end_offset() || log->sync().cut_unsynced()))
    done = sync_records(*log);
  const std::lock_guard lock(local_.mutex());
  log_.note_cut(cut_at);
  local_.on_cut_locked(cut_at);
  log_.put_back(std::move(log));
  log_.record_durable_end();
  return done;
}

Status LogTruncation::truncate(log::Log& log, Offset offset, Now now, Offset& cut_at) const {
  if (offset >= log.log_end_offset()) return {};
  Offset end{0};
  if (offset >= log.log_start_offset()) {
    TRY_ASSIGN(end, end_after_truncation(log, offset));
  } else if (const Offset first = log.segments().front().base_offset; offset >= first) {
    end = first;
  }
  TRY(give_up_from(log, end));
  TRY(log.truncate_to(offset, now));
  cut_at = log.log_end_offset();
  return {};
}

Status LogTruncation::restart(log::Log& log, Offset offset, Now now, Offset& cut_at) const {
  // The segments are removed one by one, the last first, so the durable end is lowered to 0 until the new
  // segment exists. The new log start is written to disk before that: otherwise, after a crash, the log would
  // seem to lack its first segments.
  TRY(give_up_from(log, Offset(0), offset));
  TRY(log.truncate_fully_and_start_at(offset, now));
  cut_at = offset;
  return {};
}

Status LogTruncation::give_up_from(log::Log& log, Offset end, std::optional<Offset> new_start) const {
  TRY(log_.home().release(log_.directory_name(), [&] { return sync_records(log); }));
  const Offset promised = std::max({log.durable_end(), log.recovery_point(), log.log_start_offset()});
  if (!log_.home().recorder || (end >= promised && !new_start)) return {};
  return log_.home().recorder->lower(log_.commit_key(), end, new_start);
}

// With a full disk the partition can still serve: only the records are synced, and the small files are
// written at the next checkpoint.
Status LogTruncation::flush(log::Log& log) const {
  TRY(log_.usable());
  Status flushed = log.sync().flush();
  return flushed.code() == ErrorCode::no_space ? sync_records(log) : flushed;
}

Status LogTruncation::sync_records(log::Log& log) const {
  TRY_ASSIGN(const log::SyncPlan plan, log.sync().plan_sync(log::SyncScope::records));
  Status synced = plan.run(*local_.env().disk);
  if (synced.ok()) synced = log_.usable();  // another sync may have got the error
  log.sync().synced(plan, synced);
  return synced;
}

}  // namespace millrace::partition
