#include "partition/partition_retention.h"

#include <utility>

#include "partition/local_replica.h"
#include "partition/log_rest.h"
#include "partition/write/group_commit.h"

namespace millrace::partition {
namespace {

constexpr size_t kRetiredAtOnce = 8;  // segments renamed in one go, with the lock held

}  // namespace

Result<Offset> PartitionRetention::delete_records(Offset before) {
  TRY(rest_.open());
  Offset start, visible_start;
  Notices notices;
  {
    const std::lock_guard lock(local_.mutex());
    if (local_.stopped() != ErrorCode::none) return local_.stopped();
    if (local_.in_doubt_locked(local_.env().clock->now().mono_ms)) return ErrorCode::not_leader_or_follower;
    TRY(log_.usable());
    const Offsets o = local_.offsets_locked();
    if (before == Offset(-1)) before = o.high_watermark;
    if (before < Offset(0) || before > o.log_end) {
      return Error(ErrorCode::offset_out_of_range, "beyond the log end " + std::to_string(o.log_end.v));
    }
    // Records that are not committed yet can be deleted only later: the client tries again.
    if (before > o.high_watermark) {
      return Error(ErrorCode::request_timed_out,
                   "beyond the high watermark " + std::to_string(o.high_watermark.v));
    }
    if (!log_) return ErrorCode::not_leader_or_follower;
    if (log_.exchanging()) return ErrorCode::not_leader_or_follower;
    const PartitionConfig& config = *log_.config();
    if (config.tiering && before > (config.tier ? config.tier->start : Offset(0)))
      return Error(ErrorCode::request_timed_out,
                   "the controller has not yet moved the start of the tiered records");
    if (before > o.local_start) TRY(log_->retention().advance_log_start(before));
    log_.mark_used();
    log_.mark_changed();
    start = log_->log_start_offset();
    visible_start = std::min(start, config.log_start(start));
    local_.watches().notify_replicas(notices);
  }
  local_.notify(std::move(notices));
  if (log_.home().recorder) TRY(log_.home().recorder->advance_start(log_.commit_key(), start));
  return visible_start;
}

Offset PartitionRetention::deletable_end_locked(Now now) const {
  const Offsets offsets = local_.offsets_locked();
  const Offset end = std::clamp(log_.config()->deletable_end(), offsets.local_start, offsets.high_watermark);
  const LogHold* hold = log_.hold(now);
  return hold != nullptr ? std::min(end, hold->keep_from) : end;
}

// Finds the expired segments in a copy of the log.
Result<Offset> PartitionRetention::retain(Now now, log::RetentionScope scope, Offset confirmed_end,
                                          Notices& notices) {
  std::unique_ptr<log::Log> copy;
  Offset deletable_end;
  Offset safe_end;  // the records from here to `deletable_end` must be found in the object store first
  {
    const std::lock_guard lock(local_.mutex());
    if (local_.hosting_locked() != ErrorCode::none || log_.offline() || !log_ || log_->failed())
      return kNoOffset;
    (void)log_->producer_history().expire_producers(now);
    // A higher log start would spread to all replicas when this one becomes the leader.
    if (local_.follower() || local_.in_doubt_locked(now.mono_ms)) scope = log::RetentionScope::log_start;
    safe_end = deletable_end = deletable_end_locked(now);
    if (const PartitionConfig& config = *log_.config();
        config.tiering && config.tier && !config.tier->empty())
      safe_end = std::max({config.tier->start, log_->log_start_offset(), confirmed_end});
    copy = log_->copy();
  }
  TRY_ASSIGN(log::ExpiredSegments expired, copy->retention().find_expired(now, deletable_end, scope));
  Offset unconfirmed_end = kNoOffset;
  if (const Offset end = std::min(expired.end, deletable_end); end > safe_end) {
    unconfirmed_end = end;
    TRY_ASSIGN(expired, copy->retention().find_expired(now, safe_end, scope));
  }
  TRY(remove_expired(*copy, std::move(expired), deletable_end, now, notices));
  return unconfirmed_end;
}

// Makes the new log start offset durable without the lock, and then removes the segments.
Status PartitionRetention::remove_expired(log::Log& copy, log::ExpiredSegments expired, Offset deletable_end,
                                          Now now, Notices& notices) {
  {
    const std::lock_guard lock(local_.mutex());
    if (!log_) return {};
    log_.take_over(copy);
    if (expired.empty()) return {};
    if (log_.config()->tiering && expired.reason.starts_with("retention."))
      expired.reason.insert(0, "local.");
  }
  TRY(copy.retention().read_producers(expired, now));
  log::Retention retention;
  log::Log::Version version;
  {
    const std::lock_guard lock(local_.mutex());
    if (expired.replayed) log_.forget_verified();
    if (local_.hosting_locked() != ErrorCode::none || log_.offline() || !log_ || log_.exchanging()) return {};
    version = log_->version();
    if (version != copy.version()) return {};
    if (deletable_end_locked(now) < std::min(expired.end, deletable_end))
      return {};  // tiering was just switched on, or a hold has begun
    TRY_ASSIGN(retention, log_->retention().plan_retention(expired, now));
    if (retention.empty()) return {};
  }
  TRY(commit_.sync_own_files(notices));
  {
    const std::lock_guard files(local_.files_mutex());
    if (log_.removed()) return {};
  }
  if (log_.home().recorder) TRY(log_.home().recorder->advance_start(log_.commit_key(), retention.log_start));
  for (size_t retired = kRetiredAtOnce; retired == kRetiredAtOnce;) {
    const std::lock_guard files(local_.files_mutex());
    const std::lock_guard lock(local_.mutex());
    if (local_.hosting_locked() != ErrorCode::none || log_.offline() || !log_ || log_->version() != version)
      return {};
    // The files are renamed with the lock held, so that readers that open the log's files by name find them.
    TRY_ASSIGN(const log::DeletedSegments deleted,
               log_->retention().retire_below(retention, now, kRetiredAtOnce));
    retired = deleted.base_offsets.size();
    if (!deleted.empty()) log_.mark_changed();
    local_.watches().notify_replicas(notices);  // the log start has advanced
  }
  return {};
}

// Whether retention may remove segments of a log that is not open, judged by its oldest segment. A log with
// cleanup.policy=compact is always opened: only its records show whether there is something to compact.
bool PartitionRetention::due_locked(Now now) const {
  const log::LogConfig& config = log_.config()->log;
  const log::RestingLog& r = log_.outline();
  if (r.bytes == 0) return false;
  if (config.compact_policy) return true;
  if (r.segments > 1 && r.oldest_end <= r.log_start) return true;
  if (!config.delete_policy) return false;
  if (config.retention_ms >= 0 && r.oldest_bytes > 0 &&
      (r.oldest_timestamp < 0 || now.wall_ms - r.oldest_timestamp > config.retention_ms)) {
    return true;
  }
  return config.retention_bytes >= 0 && r.segments > 1 &&
         r.bytes >= static_cast<uint64_t>(config.retention_bytes) + r.oldest_bytes;
}

}  // namespace millrace::partition
