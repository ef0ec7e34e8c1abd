// Removes data from the log: retention, DeleteRecords, truncation, deletion of the log.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>

#include "base/plants.h"
#include "base/saturating.h"
#include "log/file_names.h"
#include "log/log.h"

namespace millrace::log {

namespace {

constexpr size_t kKeptSnapshotBytesMax = 512u << 20;

}  // namespace

// Renames the files of a segment. They leave the log at once (also for a later open) and are removed later,
// when readers of the segment have had time to finish. The indexes go first, because a segment without them
// can be repaired.
Status Log::retire(Segment& segment, Now now) {
  constexpr std::array kKinds{FileKind::offset_index, FileKind::time_index, FileKind::txn_index,
                              FileKind::log};
  PendingRemoval removal;
  removal.due_mono_ms = saturating_add(now.mono_ms, config_.file_delete_delay_ms);
  for (const FileKind kind : kKinds) {
    const std::string path = segment.path_of(kind);
    const std::string to = path + std::string(kDeletedSuffix);
    Status renamed = disk_.rename(path, to);
    if (!renamed) {
      if (renamed.code() == ErrorCode::not_found && kind != FileKind::log) continue;
      return renamed;
    }
    removal.paths.push_back(to);
  }
  ++names_version_;
  std::erase(loaded_, segment.base_offset());
  pending_.push_back(std::move(removal));
  return {};
}

// The time that counts for the age of records without timestamps: the last append to their segment. For a
// segment without an append since the open it is the last known append before that.
int64_t Log::written_by(const Segment& segment) const {
  return segment.last_append_wall_ms.value_or(written_before_ms_);
}

int64_t Log::last_written_ms() const {
  int64_t last = written_before_ms_;
  for (const auto& segment : segments_) last = std::max(last, written_by(*segment));
  return last;
}

Result<ExpiredSegments> Log::find_expired(Now now, Offset high_watermark) {
  const ScratchLease lease(scratch_);
  ExpiredSegments out;
  out.generation = generation_;
  const auto too_old = [&](Segment& segment) -> Result<bool> {
    if (!config_.delete_policy || config_.retention_ms < 0 || segment.empty()) return false;
    TRY_ASSIGN(int64_t latest, segment.max_timestamp(scratch_, config_.index_interval_bytes));
    if (planted(Plant::retention_by_oldest)) {
      TRY_ASSIGN(const std::optional<BatchHeader> first, segment.first_header(scratch_));
      latest = first ? first->max_timestamp : latest;
    }
    if (latest >= 0) return now.wall_ms - latest > config_.retention_ms;
    if (segment.next_offset() <= cleaned_end_ && !segment.holds_records(scratch_)) return true;
    return now.wall_ms - written_by(segment) > config_.retention_ms;
  };
  // Bytes that may be deleted before the log is smaller than retention.bytes.
  uint64_t excess = 0;
  if (config_.delete_policy && config_.retention_bytes >= 0 &&
      size_bytes_ > static_cast<uint64_t>(config_.retention_bytes)) {
    excess = size_bytes_ - static_cast<uint64_t>(config_.retention_bytes);
  }
  for (size_t i = 0; i < segments_.size(); ++i) {
    Segment& segment = *segments_[i];
    const bool is_active = i + 1 == segments_.size();
    if (segment.dirty || segment.next_offset() > high_watermark) break;
    TRY_ASSIGN(const bool aged, too_old(segment));
    if (segment.next_offset() <= log_start_offset_ && !is_active) {
      out.reason = "log start offset";
    } else if (aged) {
      out.reason = "retention.ms";
    } else if ((excess >= segment.size_bytes() || (excess > 0 && planted(Plant::retention_below_limit))) &&
               !segment.empty() && !is_active) {
      out.reason = "retention.bytes";
    } else {
      break;
    }
    excess -= std::min(excess, segment.size_bytes());
    out.end = is_active ? log_end_offset_ : segments_[i + 1]->base_offset();
  }
  return out;
}

// True if compaction has removed no batch: the last batch of each producer is then enough to know its state.
bool Log::holds_all_batches() const {
  return !config_.compact_policy && cleaned_end_ <= segments_.front()->base_offset();
}

bool Log::knows_producers_at(Offset at) const {
  return std::binary_search(snapshots_.begin(), snapshots_.end(), at) ||
         (holds_all_batches() && !producers_.in_transaction_below(at));
}

Result<ProducerState> Log::producers_at(Offset at, int64_t mono_ms) {
  const ScratchLease lease(scratch_);
  ProducerState state(config_.producer_ids_max);
  Offset from = segments_.front()->base_offset();
  for (auto known = snapshots_.rbegin(); known != snapshots_.rend(); ++known) {
    if (*known > at || *known < from) continue;
    const Result<Bytes> content = disk_.read_file(
        io::join_path(directory_, file_name(*known, FileKind::snapshot)), kKeptSnapshotBytesMax);
    if (!content || !state.load_snapshot(*content, mono_ms)) continue;
    from = *known;
    break;
  }
  const auto ignore = [](Segment&, const AbortedTxn&) { return Status(); };
  TRY(replay(state, from, at, mono_ms, ignore, nullptr));
  return state;
}

Result<Retention> Log::plan_retention(const ExpiredSegments& expired, Now now) {
  TRY(usable());
  Retention out;
  if (expired.empty() || expired.generation != generation_) return out;
  if (expired.end == log_end_offset_ && !active().empty()) TRY(roll_at(log_end_offset_, now));
  // Compaction may have merged segments below the end since then, or may be about to.
  size_t count = 0;
  while (count + 1 < segments_.size() && segments_[count + 1]->base_offset() <= expired.end &&
         (swap_base_ == kNoOffset || segments_[count]->next_offset() <= swap_base_)) {
    ++count;
  }
  if (count == 0) return out;
  // Saves the producer state at the new log start, because the batches that it follows from will be deleted.
  const Offset front = segments_[count]->base_offset();
  if (!std::binary_search(snapshots_.begin(), snapshots_.end(), front)) {
    const std::optional<ProducerState> seen = expired.producers && front == expired.end ? expired.producers
                                              : holds_all_batches() ? producers_.last_seen_below(front)
                                                                    : std::nullopt;
    if (!seen) return out;  // retried next time
    TRY(write_snapshot_of(*seen, front));
  }
  out.log_start = std::max(log_start_offset_, front);
  out.generation = generation_;
  out.reason = expired.reason;
  TRY(advance_log_start(out.log_start));
  return out;
}

Result<Retention> Log::plan_retention(Now now, Offset high_watermark) {
  TRY(usable());
  TRY_ASSIGN(ExpiredSegments expired, find_expired(now, high_watermark));
  if (!expired.empty() && !knows_producers_at(expired.end)) {
    TRY_ASSIGN(expired.producers, producers_at(expired.end, now.mono_ms));
  }
  return plan_retention(expired, now);
}

Result<DeletedSegments> Log::retire_below(const Retention& retention, Now now, size_t segments_max) {
  TRY(usable());
  DeletedSegments out;
  out.log_start_offset = log_start_offset_;
  out.reason = retention.reason;
  if (retention.empty() || retention.generation != generation_) return out;
  while (segments_.size() > 1 && segments_.front()->next_offset() <= retention.log_start &&
         out.base_offsets.size() < segments_max) {
    Segment& segment = *segments_.front();
    if (swap_base_ != kNoOffset && segment.next_offset() > swap_base_) break;  // retried next time
    TRY(retire(segment, now));
    out.base_offsets.push_back(segment.base_offset());
    out.bytes += segment.size_bytes();
    size_bytes_ -= segment.size_bytes();
    segments_.erase(segments_.begin());
  }
  if (out.empty()) return out;
  remove_snapshots(Offset(0), segments_.front()->base_offset());
  trace_.info("{}: {} segments, {} bytes deleted ({}), log starts at {}", directory_, out.base_offsets.size(),
              out.bytes, out.reason, log_start_offset_.v);
  return out;
}

Result<DeletedSegments> Log::delete_old_segments(Now now, Offset high_watermark) {
  TRY_ASSIGN(const Retention retention, plan_retention(now, high_watermark));
  return retire_below(retention, now);
}

std::vector<std::string> Log::take_removals(Now now, bool all) {
  std::vector<std::string> paths;
  std::erase_if(pending_, [&](PendingRemoval& removal) {
    if (!all && removal.due_mono_ms > now.mono_ms) return false;
    std::move(removal.paths.begin(), removal.paths.end(), std::back_inserter(paths));
    return true;
  });
  return paths;
}

size_t Log::remove_files(io::Disk& disk, const std::vector<std::string>& paths, const Trace& trace) {
  size_t removed = 0;
  for (const std::string& path : paths) {
    const Status status = disk.remove(path);
    if (status) {
      ++removed;
    } else if (status.code() != ErrorCode::not_found) {
      trace.warn("{}: not removed, next open will: {}", path, status.error().message);
    }
  }
  return removed;
}

Status Log::advance_log_start(Offset offset) {
  if (offset > log_end_offset_) {
    return Error(ErrorCode::offset_out_of_range,
                 fmt::format("log start {} would be beyond the log end {}", offset.v, log_end_offset_.v));
  }
  if (offset <= log_start_offset_) return {};
  log_start_offset_ = offset;
  if (epochs_.truncate_from_start(offset)) ++epochs_version_;
  return {};
}

void Log::lower_ends(Offset end) {
  log_end_offset_ = end;
  log_start_offset_ = std::min(log_start_offset_, end);
  durable_end_ = std::min(durable_end_, end);
  recovery_point_ = std::min(recovery_point_, end);
  cleaned_end_ = std::min(cleaned_end_, active().base_offset());
  ++generation_;
  reserved_until_ = durable_bytes_ = 0;
  forget_places();
  size_bytes_ = 0;
  for (const auto& segment : segments_) size_bytes_ += segment->size_bytes();
}

// Called before anything is appended: a power failure must not bring back the cut bytes in front of new ones.
Status Log::sync_cut() {
  TRY(active().file()->sync());
  return disk_.sync_directory(directory_);
}

Status Log::truncate_to(Offset offset, Now now) {
  const ScratchLease lease(scratch_);
  TRY(usable());
  if (offset >= log_end_offset_) return {};
  if (offset < segments_.front()->base_offset()) return truncate_fully_and_start_at(offset, now);
  const auto cut = [&]() -> Status {
    TRY(cancel_swap());
    // From the end, so that a crash in between leaves a log without holes. A segment that begins at `offset`
    // is only emptied: if a segment before it was lost, appending to an earlier one would hide that loss.
    while (active().base_offset() > offset) {
      TRY(retire(active(), now));
      segments_.pop_back();
    }
    TRY(active().load_indexes(scratch_, config_.index_interval_bytes, nullptr));
    (void)txn_index_of(segments_.size() - 1);  // truncate_to() reports the error
    std::erase(loaded_, active().base_offset());
    TRY(active().truncate_to(offset, scratch_));
    return sync_cut();
  };
  Status status = cut();
  if (status) {
    const Offset end = active().next_offset();
    lower_ends(end);
    if (!planted(Plant::keep_epochs_on_truncate) && epochs_.truncate_from_end(end)) ++epochs_version_;
    remove_snapshots(end + 1, Offset(INT64_MAX));
    const std::vector<CompletedTxn> completed = producers_.completed_below(end);
    if (!planted(Plant::keep_producers_on_truncate)) status = rebuild_producers(end, now.mono_ms, nullptr);
    producers_.restore_completed(completed);
  }
  if (!status) {
    failed_ = true;
    trace_.error("{}: truncation to {} failed: {}", directory_, offset.v, status.error().message);
    return status;
  }
  trace_.info("{}: truncated to {}, log ends at {}", directory_, offset.v, log_end_offset_.v);
  return {};
}

Status Log::truncate_fully_and_start_at(Offset offset, Now now) {
  TRY(usable());
  const auto restart = [&]() -> Status {
    TRY(cancel_swap());
    remove_snapshots(Offset(0), Offset(INT64_MAX));  // first: none may reappear beside the new segment
    while (!segments_.empty()) {
      TRY(retire(active(), now));
      segments_.pop_back();
    }
    TRY_ASSIGN(std::unique_ptr<Segment> fresh, Segment::create(disk_, directory_, offset));
    segments_.push_back(std::move(fresh));
    return sync_cut();
  };
  Status status = restart();
  if (!status) {
    failed_ = true;
    trace_.error("{}: starting anew at {} failed: {}", directory_, offset.v, status.error().message);
    // A log without segments cannot be used any more.
    if (segments_.empty()) closed_ = true;
    return status;
  }
  producers_.clear();
  epochs_.clear();
  ++epochs_version_;
  ++names_version_;
  // Unsynced files that belonged to the segments are gone. partition.metadata is still there.
  std::erase_if(unsynced_, [](const auto& file) { return !file->path().ends_with(kPartitionMetadataName); });
  lower_ends(offset);
  log_start_offset_ = durable_end_ = recovery_point_ = offset;
  active().dirty = true;
  trace_.info("{}: emptied, log starts at {}", directory_, offset.v);
  return {};
}

Status Log::close(bool clean) {
  if (closed_) return {};
  if (clean) {
    TRY(usable());
    (void)remove_pending({}, true);
    TRY(prepare_close());
    if (!settled()) TRY(flush());
    if (reserved_until_ > 0) TRY(active().trim_reserved());
  }
  closed_ = true;
  return {};
}

Status Log::prepare_close() {
  if (settled() && !snapshots_.empty() && snapshots_.back() == log_end_offset_) return {};
  active().finish_time_index();
  return write_snapshot();
}

RestingLog Log::outline() const {
  RestingLog out;
  out.log_start = log_start_offset_;
  out.log_end = log_end_offset_;
  out.last_stable = std::max(last_stable_offset(log_end_offset_), log_start_offset_);
  out.first_epoch = epochs_.epoch_of(log_start_offset_);
  for (const EpochStart& e : epochs_.entries()) {
    if (e.start_offset >= log_end_offset_) continue;
    out.last_epoch = e.epoch;
    out.last_epoch_start = e.start_offset;
  }
  out.cleaned_end = cleaned_end_;
  out.bytes = size_bytes_;
  out.segments = static_cast<uint32_t>(segments_.size());
  // A log that could not be created again on a full disk has no segment.
  out.oldest_bytes = segments_.empty() ? 0 : segments_.front()->size_bytes();
  out.oldest_end = segments_.empty() ? log_end_offset_ : segments_.front()->next_offset();
  return out;
}

Result<RestingLog> Log::at_rest() {
  const ScratchLease lease(scratch_);
  RestingLog out = outline();
  Segment& oldest = *segments_.front();
  TRY_ASSIGN(out.oldest_timestamp, oldest.max_timestamp(scratch_, config_.index_interval_bytes));
  if (out.oldest_timestamp < 0) out.oldest_timestamp = written_by(oldest);
  return out;
}

Status Log::rename_for_removal(const std::string& new_directory) {
  TRY(disk_.rename(directory_, new_directory));
  closed_ = true;
  ++generation_;
  pending_.clear();  // removed with the directory
  directory_ = new_directory;
  return disk_.sync_directory(io::parent_path(new_directory));
}

}  // namespace millrace::log
