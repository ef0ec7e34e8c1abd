// The part of Partition that the background scrub uses.
#include "partition/partition.h"

namespace millrace::partition {

std::optional<log::ScrubTarget> Partition::scrub_target(Offset from) {
  {
    const std::lock_guard lock(mutex_);
    if (rest_ && rest_->segments < 2) return std::nullopt;  // only closed segments are scrubbed
  }
  if (!open().ok()) return std::nullopt;  // open() has logged the reason
  const std::lock_guard lock(mutex_);
  if (!log_) return std::nullopt;
  return log_->damage().scrub_target(from);
}

bool Partition::note_damage(log::DamagedRange range, const std::shared_ptr<const io::File>& file) {
  const std::lock_guard lock(mutex_);
  const bool noted = log_ && log_->damage().note_damage(std::move(range), file);
  if (noted) mark_damaged();
  return noted;
}

// Reads the whole segment from a copy of the log. The index files are replaced only if the segment has not
// been exchanged meanwhile.
Status Partition::rebuild_indexes_of(Offset base) {
  std::unique_ptr<log::Log> copy;
  {
    const std::lock_guard lock(mutex_);
    if (!log_ || log_->closed()) return {};
    copy = log_->copy();
  }
  TRY(copy->segment_list().rebuild_indexes_of(base));
  const std::lock_guard files(files_mutex_);
  {
    const std::lock_guard lock(mutex_);
    if (removed_ || !log_ || log_->version() != copy->version() ||
        log_->segment_list().file_of(base) != copy->segment_list().file_of(base))
      return {};
  }
  TRY(copy->segment_list().replace_index_files_of(base));
  const std::lock_guard lock(mutex_);
  if (log_) take_over_locked(*copy);
  return {};
}

size_t Partition::damaged_ranges() const {
  const std::lock_guard lock(mutex_);
  return log_ ? log_->damage().damaged_ranges() : 0;
}

}  // namespace millrace::partition
