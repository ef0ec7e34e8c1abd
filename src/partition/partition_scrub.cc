#include "partition/partition_scrub.h"

#include <utility>

#include "partition/local_replica.h"
#include "partition/log_rest.h"

namespace millrace::partition {

std::optional<log::ScrubTarget> PartitionScrub::target(Offset from) {
  {
    const std::lock_guard lock(local_.mutex());
    if (!log_ && log_.outline().segments < 2) return std::nullopt;  // only closed segments are scrubbed
  }
  if (!rest_.open().ok()) return std::nullopt;  // open() has logged the reason
  const std::lock_guard lock(local_.mutex());
  if (!log_) return std::nullopt;
  return log_->damage().scrub_target(from);
}

bool PartitionScrub::note_damage(log::DamagedRange range, const std::shared_ptr<const io::File>& file) {
  const std::lock_guard lock(local_.mutex());
  const Offset base = range.segment;
  if (!log_ || !log_->damage().note_damage(std::move(range), file)) return false;
  const log::SegmentList& segments = log_->segment_list();
  log_.mark_damaged_below(segments[segments.index_of(base) + 1].base_offset());  // only closed ones are noted
  return true;
}

// Reads the whole segment from a copy of the log. The index files are replaced only if the segment has not
// been exchanged meanwhile.
Status PartitionScrub::rebuild_indexes_of(Offset base) {
  std::unique_ptr<log::Log> copy;
  {
    const std::lock_guard lock(local_.mutex());
    if (!log_ || log_->closed()) return {};
    copy = log_->copy();
  }
  TRY(copy->segment_list().rebuild_indexes_of(base));
  const std::lock_guard files(local_.files_mutex());
  {
    const std::lock_guard lock(local_.mutex());
    if (log_.removed() || !log_ || log_->version() != copy->version() ||
        log_->segment_list().file_of(base) != copy->segment_list().file_of(base))
      return {};
  }
  TRY(copy->segment_list().replace_index_files_of(base));
  const std::lock_guard lock(local_.mutex());
  if (log_) log_.take_over(*copy);
  return {};
}

Status PartitionScrub::rebuild_txn_indexes(Offset first, Offset last) {
  std::unique_ptr<log::Log> copy;
  {
    const std::lock_guard lock(local_.mutex());
    if (!log_ || log_->closed()) return {};
    copy = log_->copy();
  }
  log::SegmentList& read = copy->segment_list();
  for (size_t i = read.index_of(first); i <= read.index_of(last); ++i) {
    const Result<log::TxnIndex*> rebuilt = copy->producer_history().rebuild_txn_index(i);
    const std::lock_guard files(local_.files_mutex());  // the segment stays in the log
    std::unique_lock lock(local_.mutex());
    log_.forget_verified();
    TRY(rebuilt);
    TRY(log_.usable());
    if (!log_ || log_->version() != copy->version()) return {};
    log::SegmentList& segments = log_->segment_list();
    log::Segment& segment = segments[segments.index_of(read[i].base_offset())];
    if (segment.file() != read[i].file() || segment.empty()) continue;
    const log::TxnIndex index = segment.correct_txn_index(**rebuilt, log_.aborts().indexed_from());
    lock.unlock();
    TRY(local_.env().disk->replace_file(read[i].path_of(log::FileKind::txn_index), index.encode()));
    lock.lock();
    segment.txn_file_replaced(index.size());
  }
  return {};
}

size_t PartitionScrub::damaged_ranges() const {
  const std::lock_guard lock(local_.mutex());
  return log_ ? log_->damage().damaged_ranges() : 0;
}

}  // namespace millrace::partition
