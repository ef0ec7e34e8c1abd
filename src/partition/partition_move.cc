// Replaces a partition's log by a copy in another data directory, while the partition serves.
#include <utility>

#include "log/file_names.h"
#include "partition/log_copy.h"
#include "partition/partition.h"
#include "partition/partition_notices.h"

namespace millrace::partition {

void Partition::pause_compaction(bool paused) {
  const std::lock_guard lock(mutex_);
  compaction_paused_ = paused;
}

uint64_t Partition::cuts() const {
  const std::lock_guard lock(mutex_);
  return cuts_;
}

void Partition::move_home(LogHome to) {
  homes_.push_back(std::make_unique<const LogHome>(std::move(to)));
  home_.store(homes_.back().get(), std::memory_order_release);
}

// After a crash the next start uses the old directory or, if that is already renamed, the new one. While both
// directories have the partition's name nothing is appended, so both hold the same records.
Result<bool> Partition::replace_log(log::Log& copy, const LogHome& to, uint64_t cuts,
                                    const std::string& left) {
  TRY(open());
  const LogHome& from = home();
  const std::string name = log::partition_directory_name(name_.topic, name_.partition);
  log::OpenParams params;
  params.directory = io::join_path(to.path, name);
  params.clean_shutdown = true;
  params.log_start_exact = true;
  params.topic_id = topic_id_;
  const std::string copied_to = copy.files().path();

  const std::lock_guard files(files_mutex_);
  {
    const std::lock_guard lock(mutex_);
    if (removed_ || hosting_locked() != ErrorCode::none)
      return Error(ErrorCode::cancelled, name_.text() + " does not serve");
    TRY(usable());
    if (!log_ || log_->failed() || log_->closed() || cuts_ != cuts || compacting_ || sync_scheduled_ ||
        sync_running_ || checkpoint_running_ || log_->sync().cut_unsynced() ||
        log_->log_end_offset() != copy.log_end_offset())
      return false;
    exchanging_ = true;
    params.config = config_->log;
    params.log_start_offset = log_->log_start_offset();
    params.recovery_point = params.durable_end = log_->log_end_offset();
    params.cleaned_end = log_->compactor().cleaned_end();
    params.written_wall_ms = log_->retention().last_written_ms();
  }
  std::unique_ptr<log::Log> other;
  Status done = [&]() -> Status {
    TRY(copy.close(true));
    // The next start reads the log's start and end from the files of the data directory that holds the log.
    if (to.journal && params.log_start_offset > Offset(0))
      TRY(to.journal->advance_start(commit_key(), params.log_start_offset));
    TRY(env_.disk->rename(copied_to, params.directory));
    TRY(env_.disk->sync_directory(to.path));
    params.now = env_.clock->now();
    TRY_ASSIGN(other, log::Log::open(*env_.disk, params, env_.trace.named("log")));
    exchange(other, to);  // from now on readers open the new files
    return other->rename_for_removal(left);
  }();
  const bool exchanged = &home() != &from;
  Notices notices;
  {
    const std::lock_guard lock(mutex_);
    exchanging_ = false;
    if (done.ok()) {
      changed_ = true;
      note_durable_locked();
      on_ends_locked(notices);
    } else if (exchanged) {
      std::swap(log_, other);
      move_home(from);
      if (log_->closed()) fail_locked(done.error(), notices);  // the directory's new name may not be on disk
    }
  }
  tell(std::move(notices));
  if (!done.ok()) {
    // If the old directory may already be renamed, the copy keeps its name: the next start needs one of the
    // two.
    if (!exchanged) (void)env_.disk->rename(params.directory, copied_to);
    return std::move(done).error();
  }
  if (from.shared_sync) (void)from.shared_sync->leave(name, {});  // its records belong to removed files
  if (from.journal) from.journal->forget(commit_key());
  return true;
}

void Partition::exchange(std::unique_ptr<log::Log>& other, const LogHome& to) {
  const std::lock_guard lock(mutex_);
  std::swap(log_, other);
  move_home(to);
  log_->configure(config_->log);
  if (leader_) {
    log_->begin_epoch(leader_->epoch(), true);
    log_->on_high_watermark(leader_->high_watermark());
  } else if (follower_) {
    log_->on_high_watermark(follower_->high_watermark());
  }
  verified_ = {};
  own_from_ = log_->log_end_offset();
}

}  // namespace millrace::partition
