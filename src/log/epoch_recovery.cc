#include "log/epoch_recovery.h"

#include <algorithm>

#include "log/log_directory.h"
#include "log/log_epochs.h"
#include "log/segment/file_names.h"
#include "log/segment/segment_list.h"

namespace millrace::log {

namespace {

constexpr size_t kEpochFileBytesMax = 16u << 20;
constexpr size_t kHeaderWindow = 4096;
constexpr size_t kEpochScanWindow = 256 * 1024;

}  // namespace

std::string EpochRecovery::path() const {
  return io::join_path(files_.path(), kEpochCheckpointName);
}

Status EpochRecovery::load() {
  TRY(read_file());
  check_start();
  batches_end_ = std::max(segments_.front().base_offset(), params_.recovery_point);
  return {};
}

Status EpochRecovery::read_file() {
  Result<Bytes> content = files_.disk().read_file(path(), kEpochFileBytesMax);
  if (content) {
    Result<EpochCache> parsed = EpochCache::parse(as_text(*content));
    if (parsed) {
      epochs_.load(std::move(*parsed));
      known_epochs_ = epochs_.cache().entries();
      if (!params_.clean_shutdown) {
        // The epochs beyond the recovery point are restored from the batches there.
        epochs_.truncate_from_end(params_.recovery_point);
      }
      return {};
    }
    files_.trace().warn("{}: {}; the file will be rebuilt", path(), parsed.error().message);
  } else if (content.code() != ErrorCode::not_found) {
    return std::move(content).error();
  }
  epochs_lost_ = true;
  return {};
}

// The log start comes from its last checkpoint, and may be lower than it was before the crash. The epochs
// below the last start are then missing in the file, and are restored from the batches.
void EpochRecovery::check_start() {
  if (params_.clean_shutdown || epochs_lost_) return;
  const Offset start = std::max(params_.log_start_offset, segments_.front().base_offset());
  const auto& entries = epochs_.cache().entries();
  const Offset known_from = entries.empty() ? params_.recovery_point : entries.front().start_offset;
  if (known_from <= start) return;
  epochs_.clear();
  epochs_lost_ = true;
}

void EpochRecovery::note_batch(const BatchHeader& batch) {
  if (epochs_lost_ || (!params_.clean_shutdown && batch.base_offset >= params_.recovery_point))
    note_epoch(batch);
  batches_end_ = batch.next_offset();
}

Status EpochRecovery::note_segment(const Segment& segment) {
  return for_each_batch(segment, [this](const BatchHeader& h) { note_batch(h); });
}

// Compaction may have removed the first batches of an epoch. The file still has the start of that epoch.
void EpochRecovery::note_epoch(const BatchHeader& batch) {
  if (batch.base_offset > batches_end_) {
    for (const EpochStart& e : known_epochs_) {
      const bool in_hole = e.start_offset >= batches_end_ && e.start_offset <= batch.base_offset;
      if (in_hole && e.epoch > epochs_.cache().latest_epoch() && e.epoch <= batch.leader_epoch)
        epochs_.assign(e.epoch, e.start_offset);
    }
  }
  epochs_.assign(batch.leader_epoch, batch.base_offset);
}

// Kafka's epoch file has no checksum, and a wrong epoch start would make followers cut off committed records.
// So the file is compared with the batches around each epoch start. If anything differs, all epochs are
// restored from the batches.
Status EpochRecovery::compare_with_batches() {
  if (epochs_lost_) return {};
  bool fits = epoch_fits(segments_.log_start_offset()) && epoch_fits(segments_.log_end_offset() - 1);
  for (const EpochStart& e : epochs_.cache().entries()) {
    fits = fits && epoch_fits(e.start_offset - 1) && epoch_fits(e.start_offset, true);
  }
  if (fits) return {};
  EpochCache told;
  LeaderEpoch last = kNoLeaderEpoch;
  bool ascend = true;
  for (const auto& segment : segments_) {
    TRY(for_each_batch(*segment, [&](const BatchHeader& h) {
      ascend = ascend && h.leader_epoch >= last;
      last = h.leader_epoch;
      (void)told.assign(h.leader_epoch, h.base_offset);
    }));
  }
  if (!ascend) {
    // The epoch in a batch is not covered by a checksum either.
    files_.trace().warn("{} does not match the batches, but is kept because their epochs do not ascend",
                        path());
    return {};
  }
  files_.trace().warn("{} does not match the batches and was rebuilt", path());
  (void)told.truncate_from_start(segments_.log_start_offset());
  epochs_.replace(std::move(told));
  return {};
}

std::optional<LeaderEpoch> EpochRecovery::epoch_of_emptied_log() const {
  const Offset end = segments_.log_end_offset();
  if (end == Offset(0) || segments_.log_start_offset() < end) return std::nullopt;
  std::optional<LeaderEpoch> last;
  if (const auto found = epochs_.cache().latest(); found && found->start_offset < end) last = found->epoch;
  for (const EpochStart& e : known_epochs_) {
    if (e.start_offset <= end) last = std::max(last, std::optional(e.epoch));
  }
  return last;
}

// True if the batch at `at` has the epoch that the file gives for it and, with `begins`, if no batch reaches
// across `at`. Also true if there is no such batch or it cannot be read.
bool EpochRecovery::epoch_fits(Offset at, bool begins) {
  if (at < segments_.log_start_offset() || at >= segments_.log_end_offset()) return true;
  const size_t i = segments_.index_of(at);
  const Segment& segment = segments_[i];
  bool would_block = false;
  const Result<std::optional<Place>> place = segments_.locate(i, at, ReadMode::may_block, would_block);
  if (!place || !*place) return true;
  BatchScanner scanner(*segment.file(), (*place)->position, segment.size_bytes(), segments_.scratch(),
                       kHeaderWindow);
  const Result<bool> some = scanner.next();
  if (!some || !*some || scanner.header().leader_epoch == kNoLeaderEpoch) return true;
  if (begins && at > segments_.log_start_offset() && scanner.header().base_offset < at) return false;
  return epochs_.cache().epoch_of(std::max(scanner.header().base_offset, segments_.log_start_offset())) ==
         scanner.header().leader_epoch;
}

Status EpochRecovery::for_each_batch(const Segment& segment,
                                     const std::function<void(const BatchHeader&)>& note) {
  BatchScanner scanner(*segment.file(), 0, segment.size_bytes(), segments_.scratch(), kEpochScanWindow);
  while (true) {
    TRY_ASSIGN(const bool more, scanner.next());
    if (!more) return {};
    note(scanner.header());
  }
}

}  // namespace millrace::log
