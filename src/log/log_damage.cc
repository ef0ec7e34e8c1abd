#include "log/log_damage.h"

#include <algorithm>

#include "log/log_directory.h"
#include "log/segment/segment_list.h"

namespace millrace::log {

namespace {

constexpr size_t kDamagedRangesMax = 1000;  // per log; beyond that, one per segment covers several

}  // namespace

void LogDamage::copy_from(const LogDamage& other) {
  damaged_ = other.damaged_;
  lost_ = other.lost_;
}

std::optional<ScrubTarget> LogDamage::scrub_target(Offset from) const {
  if (files_.closed() || files_.failed()) return std::nullopt;
  for (size_t i = 0; i + 1 < segments_.size(); ++i) {
    const Segment& s = segments_[i];
    if (s.base_offset() < from || s.empty()) continue;
    return ScrubTarget{s.base_offset(), segments_[i + 1].base_offset(), s.file(), s.size_bytes(),
                       files_.path()};
  }
  return std::nullopt;
}

bool LogDamage::note_damage(DamagedRange range, const std::shared_ptr<const io::File>& file) {
  for (size_t i = 0; i + 1 < segments_.size(); ++i) {
    if (segments_[i].base_offset() != range.segment || segments_[i].file() != file) continue;
    for (const DamagedRange& known : damaged_) {
      if (known.file == file && known.position <= range.position && range.end <= known.end) return false;
    }
    range.file = file;
    const auto same =
        std::ranges::find_if(damaged_, [&](const DamagedRange& known) { return known.file == file; });
    if (damaged_.size() < kDamagedRangesMax || same == damaged_.end()) {
      damaged_.push_back(std::move(range));
    } else {
      // The list is full: one range covers several, and what lies between them is not served either.
      same->position = std::min(same->position, range.position);
      same->end = std::max(same->end, range.end);
    }
    return true;
  }
  return false;  // retention or compaction has removed the segment
}

size_t LogDamage::damaged_ranges() {
  std::erase_if(damaged_, [&](const DamagedRange& range) {
    return std::ranges::none_of(segments_, [&](const auto& s) { return s->file() == range.file; });
  });
  return damaged_.size();
}

Status LogDamage::check_undamaged(const Segment& segment, const Place& start, Place& end, ReadMode mode,
                                  bool& would_block) {
  for (const DamagedRange& range : damaged_) {
    if (range.file != segment.file() || range.end <= start.position) continue;
    if (range.position <= start.position) return Error(ErrorCode::corrupt, range.what);
    if (range.position >= end.position) continue;
    // The bytes before the damage may be served. They end at a batch boundary.
    BatchScanner scanner(*segment.file(), start.position, range.position, segments_.scratch(), 8192, mode);
    Offset next = start.offset;
    while (true) {
      TRY_ASSIGN(const bool more, scanner.next());
      if (scanner.would_block()) would_block = true;
      if (!more) break;
      next = scanner.header().next_offset();
    }
    end = {range.position, next};
  }
  return {};
}

Status LogDamage::withdraw_lost_beyond(Offset log_end) {
  return withdraw_lost_ranges(files_.disk(), files_.path(), log_end, lost_);
}

}  // namespace millrace::log
