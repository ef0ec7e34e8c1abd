#include "partition/log_exchange.h"

#include <utility>

#include "partition/local_replica.h"
#include "partition/log_copy.h"
#include "partition/log_rest.h"
#include "partition/partition_compaction.h"
#include "partition/write/group_commit.h"

namespace millrace::partition {

Result<uint64_t> LogExchange::cuts() const {
  const std::lock_guard lock(local_.mutex());
  if (log_.removed()) return Error(ErrorCode::cancelled, "it was deleted, or moved to another broker");
  return log_.cuts();
}

Result<log::ProducerState> LogExchange::producers_at(Offset at) {
  TRY(rest_.open());
  std::unique_lock lock(local_.mutex());
  if (!log_) return ErrorCode::not_leader_or_follower;
  const std::unique_ptr<log::Log> read = log_->copy();
  lock.unlock();
  Result<log::ProducerState> state =
      read->producer_history().producers_at(at, local_.env().clock->now().mono_ms);
  lock.lock();
  log_.forget_verified();
  // Retention removes the snapshots from which the state is replayed.
  const Offset front = read->segment_list().front().base_offset();
  if (front > at || !log_ || log_->version() != read->version() ||
      log_->segment_list().front().base_offset() != front)
    return ErrorCode::not_leader_or_follower;
  return state;
}

// After a crash the next start uses the old directory or, if that is already renamed, the new one. The copy takes
// no appends while it has its mark. If the exchange fails, the original goes on, and a copy that is left is outdated.
Result<bool> LogExchange::replace_log(log::Log& copy, const LogHome& to, uint64_t cuts,
                                      const std::string& left) {
  TRY(rest_.open());
  const LogHome& from = log_.home();
  const std::string name = log_.directory_name();
  log::OpenParams params;
  params.directory = io::join_path(to.path, name);
  params.clean_shutdown = true;
  params.log_start_exact = true;
  params.topic_id = log_.topic_id();
  const std::string copied_to = copy.files().path();
  Offset compacted_end;

  const std::lock_guard files(local_.files_mutex());
  {
    const std::lock_guard lock(local_.mutex());
    if (log_.removed() || local_.hosting_locked() != ErrorCode::none)
      return Error(ErrorCode::cancelled, log_.name().text() + " is not online");
    TRY(log_.usable());
    if (!log_ || log_->failed() || log_->closed() || log_.cuts() != cuts || compaction_.running_locked() ||
        commit_.busy_locked() || log_->sync().cut_unsynced() ||
        log_->log_end_offset() != copy.log_end_offset())
      return false;
    log_.set_exchanging(true);
    params.config = log_.config()->log;
    params.log_start_offset = log_->log_start_offset();
    params.recovery_point = params.durable_end = log_->log_end_offset();
    params.cleaned_end = log_->compactor().cleaned_end();
    compacted_end = log_->compactor().horizon().compacted_end;
    params.written_wall_ms = log_->retention().last_written_ms();
  }
  std::unique_ptr<log::Log> other;
  Notices notices;
  Status done = [&]() -> Status {
    // The log may come back to this directory with other bytes.
    TRY(from.release(name, [&] { return commit_.sync_held(log::SyncScope::records, notices); }));
    TRY(copy.close(true));
    // Like a follower's copy (replica/follower.cc), this one gets a horizon that covers all compacted records.
    if (compacted_end > Offset(0))
      TRY(log::write_horizon(*local_.env().disk, copied_to, log::CompactionHorizon::at(compacted_end)));
    // The next start reads the log's start and end from the files of the data directory that holds the log.
    // They may still have higher offsets from an earlier stay.
    if (to.recorder) TRY(to.recorder->lower(log_.commit_key(), Offset(0), params.log_start_offset));
    TRY(local_.env().disk->rename(copied_to, params.directory));
    TRY(local_.env().disk->sync_directory(to.path));
    params.now = local_.env().clock->now();
    TRY_ASSIGN(other, log::Log::open(*local_.env().disk, params, local_.env().trace.named("log")));
    exchange(other, to);  // from now on readers open the new files
    return other->rename_for_removal(left);
  }();
  // Before the next append, because a start removes a marked directory if the partition has another one.
  const Status confirmed = done.ok() ? confirm_copy(*local_.env().disk, params.directory) : Status();
  const bool exchanged = &log_.home() != &from;
  bool original_stays = !exchanged;
  {
    const std::lock_guard lock(local_.mutex());
    log_.set_exchanging(false);
    if (done.ok()) {
      log_.mark_changed();
      log_.record_durable_end();
      local_.on_ends_locked(notices);
      if (!confirmed.ok()) local_.fail_locked(confirmed.error(), notices);
    } else if (exchanged) {
      log_.exchange(other, from);
      original_stays = !log_->closed() && done.code() != ErrorCode::io_error;
      if (log_->closed())
        local_.fail_locked(done.error(), notices);  // the directory's new name may not be on disk
    }
  }
  local_.notify(std::move(notices));
  const auto forget_offsets = [this](const LogHome& home) {
    if (!home.recorder) return;
    home.recorder->forget(log_.commit_key());
    (void)home.recorder->flush();  // or a start could take them for those of a log moved by hand
  };
  if (!done.ok()) {
    // If the old directory may already be renamed, the copy keeps its name: the next start needs one of the
    // two.
    if (original_stays) {
      (void)local_.env().disk->rename(params.directory, copied_to);
      forget_offsets(to);
    }
    return std::move(done).error();
  }
  if (from.state) from.state->forget_unreadable(name);
  if (to.recorder) {
    to.recorder->note_served(log_.commit_key());
    // First, so that one of the two directories has the durable end after a crash.
    (void)to.recorder->flush();
  }
  forget_offsets(from);
  return true;
}

void LogExchange::exchange(std::unique_ptr<log::Log>& other, const LogHome& to) {
  const std::lock_guard lock(local_.mutex());
  log_.exchange(other, to);
  log_->configure(log_.config()->log);
  if (local_.leader()) {
    log_->begin_epoch(local_.leader()->epoch(), true);
    log_->on_high_watermark(local_.leader()->high_watermark());
  } else if (local_.follower()) {
    log_->on_high_watermark(local_.follower()->high_watermark());
  }
  log_.verified().reset(log_->log_end_offset());
}

}  // namespace millrace::partition
