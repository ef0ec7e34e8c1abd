// The parts of one log that cannot be read: bytes that the background check (scrub.h) found damaged, and
// offsets that an offline repair (repair.h) removed. A part of Log: the rules for locks in log.h apply.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "log/inspect/lost_ranges.h"
#include "log/inspect/scrub.h"
#include "log/segment/segment.h"

namespace millrace::log {

class LogDirectory;
class SegmentList;

class LogDamage {
 public:
  LogDamage(const LogDirectory& files, SegmentList& segments) : files_(files), segments_(segments) {}
  /// For Log::copy().
  void copy_from(const LogDamage& other);

  /// The first closed segment that begins at or after `from`; nullopt if there is none or the log is
  /// unusable.
  std::optional<ScrubTarget> scrub_target(Offset from) const;
  /// Records a damaged range. From now on a read ends before these bytes or returns corrupt. Returns true if
  /// `file` still belongs to the log and the range was not recorded yet.
  bool note_damage(DamagedRange range, const std::shared_ptr<const io::File>& file);
  /// The number of damaged ranges that are recorded for this log.
  size_t damaged_ranges();
  bool any() const { return !damaged_.empty(); }
  /// Lowers `end` to the first damaged byte after `start`. Errors: corrupt (`start` is damaged), io_error.
  Status check_undamaged(const Segment& segment, const Place& start, Place& end, ReadMode mode,
                         bool& would_block);

  void note_lost(const LostRange& range) { lost_.push_back(range); }
  const std::vector<LostRange>& lost() const { return lost_; }
  /// For a log that was cut: see withdraw_lost_ranges().
  Status withdraw_lost_beyond(Offset log_end);

 private:
  const LogDirectory& files_;
  SegmentList& segments_;
  std::vector<DamagedRange> damaged_;  // found by scrubbing
  std::vector<LostRange> lost_;        // offsets that a repair removed, from the .lost files
};

}  // namespace millrace::log
