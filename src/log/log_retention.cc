#include "log/log_retention.h"

#include <fmt/format.h>

#include <algorithm>

#include "log/compaction/log_compactor.h"
#include "log/log_appender.h"
#include "log/log_directory.h"
#include "log/log_epochs.h"
#include "log/producers/producer_history.h"
#include "log/segment/segment_list.h"

namespace millrace::log {

Result<ExpiredSegments> LogRetention::find_expired(Now now, Offset high_watermark, RetentionScope scope) {
  const ScratchGuard guard(segments_.scratch());
  ExpiredSegments out;
  out.generation = segments_.generation();
  const auto too_old = [&](Segment& segment) -> Result<bool> {
    if (scope != RetentionScope::all) return false;
    if (!config_.delete_policy || config_.retention_ms < 0 || segment.empty()) return false;
    Result<int64_t> timestamp = segment.max_timestamp(segments_.scratch(), config_.index_interval_bytes);
    if (!timestamp && timestamp.code() == ErrorCode::corrupt) {
      // An error would keep this segment and all later ones until the disk is full.
      files_.trace().warn("{}; retention.ms counts from the last write instead", timestamp.error().message);
      timestamp = int64_t{-1};
    }
    TRY_ASSIGN(const int64_t latest, std::move(timestamp));
    if (latest >= 0) return now.wall_ms - latest > config_.retention_ms;
    if (segment.next_offset() <= compactor_.cleaned_end() && !segment.holds_records(segments_.scratch()))
      return true;
    return now.wall_ms - written_by(segment) > config_.retention_ms;
  };
  // Bytes that may be deleted before the log is smaller than retention.bytes.
  uint64_t excess = 0;
  if (scope != RetentionScope::log_start && config_.delete_policy && config_.retention_bytes >= 0 &&
      segments_.size_bytes() > static_cast<uint64_t>(config_.retention_bytes)) {
    excess = segments_.size_bytes() - static_cast<uint64_t>(config_.retention_bytes);
  }
  for (size_t i = 0; i < segments_.size(); ++i) {
    Segment& segment = segments_[i];
    const bool is_active = i + 1 == segments_.size();
    if (segment.dirty || segment.next_offset() > high_watermark) break;
    TRY_ASSIGN(const bool aged, too_old(segment));
    // No other rule would ever delete the active segment of an idle follower.
    const bool may_go = !is_active || (scope == RetentionScope::log_start && !segment.empty());
    if (segment.next_offset() <= segments_.log_start_offset() && may_go) {
      out.reason = "log start offset";
    } else if (aged) {
      out.reason = "retention.ms";
    } else if (excess >= segment.size_bytes() && !segment.empty() && !is_active) {
      out.reason = "retention.bytes";
    } else {
      break;
    }
    excess -= std::min(excess, segment.size_bytes());
    out.end = is_active ? segments_.log_end_offset() : segments_[i + 1].base_offset();
  }
  return out;
}

// The present state cannot stand in for the one at the end of the expired segments. It does not show which transactions were
// open there, nor the earlier sequence of a producer whose later batches may still be lost in a crash or a truncation.
Status LogRetention::read_producers(ExpiredSegments& expired, Now now) {
  const bool rolls = expired.end == segments_.log_end_offset() && !segments_.active().empty();
  if (expired.empty() || rolls) return {};  // a roll writes a snapshot
  expired.producers = producers_.load_snapshot(expired.end, now.mono_ms);
  if (expired.producers) return {};
  expired.replayed = true;
  Result<ProducerState> replayed = producers_.producers_at(expired.end, now.mono_ms);
  if (!replayed && (replayed.code() == ErrorCode::corrupt || replayed.code() == ErrorCode::limit_exceeded)) {
    // Every later pass would fail, too, until the disk is full. The batches before the damage are not used: a
    // transaction that seems to be open may have ended in the part that cannot be read.
    files_.trace().warn("{}; the segment has expired, and is deleted nevertheless", replayed.error().message);
    replayed = ProducerState(config_.producer_ids_max);
  }
  TRY_ASSIGN(expired.producers, std::move(replayed));
  return {};
}

Result<Retention> LogRetention::plan_retention(const ExpiredSegments& expired, Now now) {
  TRY(files_.usable());
  Retention out;
  if (expired.empty() || expired.generation != segments_.generation()) return out;
  if (expired.end == segments_.log_end_offset()) TRY(appender_.roll(now));
  // Compaction may have merged segments below the end since then, or may be about to.
  size_t count = 0;
  while (count + 1 < segments_.size() && segments_[count + 1].base_offset() <= expired.end &&
         !compactor_.swaps_below(segments_[count].next_offset())) {
    ++count;
  }
  if (count == 0) return out;
  // Saves the producer state at the new log start, because the batches that it follows from will be deleted.
  const Offset front = segments_[count].base_offset();
  if (front != expired.end) return out;  // retried next time
  // An existing snapshot is written again: an earlier process may have ended before it was synced, or its sync may have failed.
  if (expired.producers) TRY(producers_.write_snapshot_of(*expired.producers, front));
  if (!producers_.has_snapshot_at(front)) return out;
  out.end = front;
  out.log_start = std::max(segments_.log_start_offset(), front);
  out.generation = segments_.generation();
  out.reason = expired.reason;
  TRY(advance_log_start(out.log_start));
  return out;
}

Result<Retention> LogRetention::plan_retention(Now now, Offset high_watermark) {
  TRY(files_.usable());
  TRY_ASSIGN(ExpiredSegments expired, find_expired(now, high_watermark));
  TRY(read_producers(expired, now));
  return plan_retention(expired, now);
}

Result<DeletedSegments> LogRetention::retire_below(const Retention& retention, Now now, size_t segments_max) {
  TRY(files_.usable());
  DeletedSegments out;
  out.log_start_offset = segments_.log_start_offset();
  out.reason = retention.reason;
  if (retention.empty() || retention.generation != segments_.generation()) return out;
  while (segments_.size() > 1 && segments_.front().next_offset() <= retention.end &&
         out.base_offsets.size() < segments_max) {
    Segment& segment = segments_.front();
    if (compactor_.swaps_below(segment.next_offset())) break;  // retried next time
    out.base_offsets.push_back(segment.base_offset());
    out.bytes += segment.size_bytes();
    TRY(segments_.retire_first(now));
  }
  if (out.empty()) return out;
  producers_.remove_snapshots(Offset(0), segments_.front().base_offset());
  files_.trace().info("{}: {} segments, {} bytes deleted ({}), log starts at {}", files_.path(),
                      out.base_offsets.size(), out.bytes, out.reason, segments_.log_start_offset().v);
  return out;
}

Result<DeletedSegments> LogRetention::delete_old_segments(Now now, Offset high_watermark) {
  TRY_ASSIGN(const Retention retention, plan_retention(now, high_watermark));
  return retire_below(retention, now);
}

Status LogRetention::advance_log_start(Offset offset) {
  if (offset > segments_.log_end_offset()) {
    return Error(ErrorCode::offset_out_of_range, fmt::format("log start {} would be beyond the log end {}",
                                                             offset.v, segments_.log_end_offset().v));
  }
  if (offset <= segments_.log_start_offset()) return {};
  segments_.set_log_start(offset);
  epochs_.truncate_from_start(offset);
  return {};
}

int64_t LogRetention::last_written_ms() const {
  int64_t last = written_before_ms_;
  for (const auto& segment : segments_) last = std::max(last, written_by(*segment));
  return last;
}

int64_t LogRetention::written_by(const Segment& segment) const {
  return segment.last_append_wall_ms.value_or(written_before_ms_);
}

}  // namespace millrace::log
