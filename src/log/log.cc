#include "log/log.h"

#include <algorithm>

namespace millrace::log {

Log::Log(io::Disk& disk, std::string directory, const LogConfig& config, Trace trace,
         LogEpochs::VersionOnDisk epochs_on_disk)
    : config_(config),
      files_(disk, std::move(directory), std::move(trace)),
      epochs_(std::move(epochs_on_disk)) {}

Log::~Log() = default;

void Log::configure(const LogConfig& config) {
  config_ = config;
  producers_.state().set_entries_max(config.producer_ids_max);
}

std::unique_ptr<Log> Log::copy() const {
  std::unique_ptr<Log> out(new Log(files_.disk(), files_.path(), config_, files_.trace(), epochs_.on_disk()));
  out->files_.set_failed();
  if (closed()) out->files_.set_closed();
  out->segments_.copy_from(segments_);
  out->producers_.copy_from(producers_);
  out->sync_.copy_from(sync_);
  out->compactor_.copy_from(compactor_);
  out->retention_.copy_from(retention_);
  out->damage_.copy_from(damage_);
  return out;
}

void Log::take_over(const Log& copy) {
  if (!closed() && copy.version() == version()) segments_.take_over(copy.segments_);
}

std::vector<SegmentInfo> Log::segments() const {
  std::vector<SegmentInfo> out;
  out.reserve(segments_.size());
  for (const auto& s : segments_) {
    out.push_back({s->base_offset(), s->next_offset(), s->size_bytes(), s.get() == &segments_.active()});
  }
  return out;
}

EpochEnd Log::end_offset_for_epoch(LeaderEpoch requested) const {
  return epochs_.cache().end_offset_for(requested, segments_.log_end_offset());
}

// --- truncation ---

Status Log::truncate_to(Offset offset, Now now) {
  const ScratchGuard guard(segments_.scratch());
  TRY(files_.usable());
  if (offset >= segments_.log_end_offset()) return {};
  if (offset < segments_.front().base_offset()) return truncate_fully_and_start_at(offset, now);
  const auto cut = [&]() -> Status {
    TRY(compactor_.cancel_swap());
    // From the end, so that a crash in between leaves a log without holes. A segment that begins at `offset`
    // is only emptied: if a segment before it was lost, appending to an earlier one would hide that loss.
    while (segments_.active().base_offset() > offset) {
      TRY(segments_.retire(segments_.active(), now));
      segments_.drop_last();
    }
    TRY(segments_.active().load_indexes(segments_.scratch(), config_.index_interval_bytes, nullptr));
    // Indexes that had to be rebuilt exist only in memory, and the files would keep the entries of removed batches.
    TRY(segments_.active().replace_index_files_unless_full());
    (void)producers_.txn_index_of(segments_.size() - 1);  // truncate_active() reports the error
    TRY(segments_.truncate_active(offset));
    return damage_.withdraw_lost_beyond(segments_.active().next_offset());
  };
  Status status = cut();
  if (status) {
    const Offset end = segments_.active().next_offset();
    truncated(std::min(segments_.log_start_offset(), end), end);
    epochs_.truncate_from_end(end);
    producers_.remove_snapshots(end + 1, Offset(INT64_MAX));
    const std::vector<CompletedTxn> completed = producers_.state().completed_below(end);
    status = producers_.rebuild(end, now.mono_ms, nullptr);
    producers_.state().restore_completed(completed);
  }
  if (!status) {
    // An unreadable sector fails only this log, so checkpoints still get its old recovery point. A power failure
    // must not bring removed segments back behind the one that was cut: no start would see that hole.
    (void)segments_.sync_cut();  // an error takes the data directory offline
    files_.set_failed();
    files_.trace().error("{}: truncation to {} failed: {}", files_.path(), offset.v, status.error().message);
    return status;
  }
  files_.trace().info("{}: truncated to {}, log ends at {}", files_.path(), offset.v,
                      segments_.log_end_offset().v);
  return {};
}

Status Log::truncate_fully_and_start_at(Offset offset, Now now) {
  TRY(files_.usable());
  const auto restart = [&]() -> Status {
    TRY(compactor_.cancel_swap());
    // First, so that no snapshot can reappear beside the new segment.
    producers_.remove_snapshots(Offset(0), Offset(INT64_MAX));
    while (!segments_.empty()) {
      TRY(segments_.retire(segments_.active(), now));
      segments_.drop_last();
    }
    TRY(segments_.begin_segment(offset, now));
    TRY(damage_.withdraw_lost_beyond(offset));
    return segments_.sync_cut();
  };
  Status status = restart();
  if (!status) {
    files_.set_failed();
    files_.trace().error("{}: emptying the log to start at {} failed: {}", files_.path(), offset.v,
                         status.error().message);
    // A log without segments cannot be used any more.
    if (segments_.empty()) files_.set_closed();
    return status;
  }
  producers_.state().clear();
  epochs_.clear();
  truncated(offset, offset);
  sync_.restarted(offset);
  files_.trace().info("{}: emptied, log starts at {}", files_.path(), offset.v);
  return {};
}

void Log::truncated(Offset log_start, Offset log_end) {
  segments_.set_range(log_start, log_end);
  segments_.next_generation();
  sync_.truncated(log_end);
  appender_.writer().reset();
  compactor_.truncated();
}

// --- end of life ---

Status Log::close(bool clean) {
  if (files_.closed()) return {};
  if (clean) {
    TRY(write_for_close());
    if (!sync_.settled()) TRY(sync_.flush());
  }
  files_.set_closed();
  return {};
}

Status Log::write_for_close() {
  TRY(files_.usable());
  (void)files_.remove_pending({}, true);
  TRY(appender_.trim());
  TRY(prepare_close());
  if (!sync_.settled()) TRY(sync_.plan_sync(SyncScope::everything));  // writes the indexes
  return {};
}

Status Log::prepare_close() {
  if (sync_.settled() && producers_.has_snapshot_at_end()) return {};
  segments_.active().finish_time_index();
  return producers_.write_snapshot();
}

RestingLog Log::outline() const {
  RestingLog out;
  out.log_start = segments_.log_start_offset();
  out.log_end = segments_.log_end_offset();
  out.last_stable =
      std::max(producers_.last_stable_offset(segments_.log_end_offset()), segments_.log_start_offset());
  out.first_epoch = epochs_.cache().epoch_of(segments_.log_start_offset());
  for (const EpochStart& e : epochs_.cache().entries()) {
    if (e.start_offset >= segments_.log_end_offset()) continue;
    out.last_epoch = e.epoch;
    out.last_epoch_start = e.start_offset;
  }
  out.cleaned_end = compactor_.cleaned_end();
  out.bytes = segments_.size_bytes();
  out.segments = static_cast<uint32_t>(segments_.size());
  // A log that could not be created again on a full disk has no segment.
  out.oldest_bytes = segments_.empty() ? 0 : segments_.front().size_bytes();
  out.oldest_end = segments_.empty() ? segments_.log_end_offset() : segments_.front().next_offset();
  return out;
}

Result<RestingLog> Log::at_rest() {
  const ScratchGuard guard(segments_.scratch());
  RestingLog out = outline();
  Segment& oldest = segments_.front();
  TRY_ASSIGN(out.oldest_timestamp, oldest.max_timestamp(segments_.scratch(), config_.index_interval_bytes));
  if (out.oldest_timestamp < 0) out.oldest_timestamp = retention_.written_by(oldest);
  return out;
}

Status Log::rename_for_removal(const std::string& new_directory) {
  TRY(files_.rename_for_removal(new_directory));
  segments_.next_generation();
  return files_.disk().sync_directory(io::parent_path(new_directory));
}

}  // namespace millrace::log
