#include "partition/write/mirror_appender.h"

#include "partition/log_restore.h"
#include "partition/write/group_commit.h"

namespace millrace::partition {

Error refusal_of_mirror(meta::MirrorPhase phase) {
  if (is_promoting(phase) || phase == meta::MirrorPhase::sealing)
    return Error(ErrorCode::not_enough_replicas, "the topic is a mirror that is about to become writable");
  return Error(ErrorCode::policy_violation, "the topic is a read-only mirror; see `millrace mirror promote`");
}

Status MirrorAppender::append(ByteView batches, Offset log_end, LeaderEpoch epoch, io::Loop& loop, Now now) {
  Notices notices;
  std::unique_lock lock(local_.mutex());
  TRY(admit_locked(epoch, Origin::client));
  if (!copies_records(*log_.config()->mirror) || log_.end() != log_end)
    return ErrorCode::not_leader_or_follower;
  const Status written = write_locked(batches, loop, now, notices);
  lock.unlock();
  local_.notify(std::move(notices));
  return written;
}

Result<int32_t> MirrorAppender::seal(LeaderEpoch epoch, io::Loop& loop, Now now) {
  Notices notices;
  std::unique_lock lock(local_.mutex());
  TRY(admit_locked(epoch, Origin::broker));
  if (log_.config()->mirror != meta::MirrorPhase::sealing) return ErrorCode::not_leader_or_follower;
  const Offset end = log_.end();
  if (end == Offset(0)) return 0;
  const Status written = write_locked(sealing_batches(*log_, epoch, epoch, now.wall_ms), loop, now, notices);
  const auto aborts = static_cast<int32_t>(log_.end() - end - 1);
  lock.unlock();
  local_.notify(std::move(notices));
  TRY(written);
  return aborts;
}

Status MirrorAppender::admit_locked(LeaderEpoch epoch, Origin origin) const {
  if (local_.stopped() != ErrorCode::none) return local_.stopped();
  if (local_.leader()->epoch() != epoch || !log_ || log_.exchanging() || !log_.config()->mirror)
    return ErrorCode::not_leader_or_follower;
  if (!local_.leader()->enough_in_sync())
    return Error(ErrorCode::not_enough_replicas, "fewer replicas in sync than min.insync.replicas");
  return log_.home().state ? log_.home().state->may_append(origin) : Status();
}

Status MirrorAppender::write_locked(ByteView batches, io::Loop& loop, Now now, Notices& notices) {
  log_.mark_used();
  const Result<log::AppendResult> appended =
      log_->sync().cut_unsynced() ? ErrorCode::no_space : log_->append_as_follower(batches, now);
  if (appended) {
    commit_.count_batches_locked(appended->batches);
    log_.mark_changed();
    local_.note_roll_locked(*appended);
    if (log_.home().tail_buffer) (void)log_.home().tail_buffer->charge(batches.size(), log_.config()->fsync);
    commit_.request_sync_locked(loop, log_.config()->fsync);
    local_.on_ends_locked(notices);
  } else if (appended.code() == ErrorCode::no_space && log_.home().state) {
    log_.home().state->note_no_space();
  }
  if (log_->failed()) {
    local_.fail_locked(
        appended ? Error(ErrorCode::kafka_storage_error, "the log has failed") : appended.error(), notices);
  } else if (log_->sync().cut_unsynced()) {
    commit_.request_sync_locked(loop, true);
  }
  TRY(appended);
  return {};
}

}  // namespace millrace::partition
