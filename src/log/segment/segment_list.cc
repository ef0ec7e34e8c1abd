#include "log/segment/segment_list.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/saturating.h"
#include "log/log_directory.h"

namespace millrace::log {

namespace {

constexpr size_t kLoadedIndexesMax = 4;  // of closed segments, per log

}  // namespace

void SegmentList::copy_from(const SegmentList& other) {
  log_start_offset_ = other.log_start_offset_;
  log_end_offset_ = other.log_end_offset_;
  size_bytes_ = other.size_bytes_;
  generation_ = other.generation_;
  segments_.reserve(other.size());
  for (const auto& segment : other) segments_.push_back(std::make_unique<Segment>(*segment));
}

void SegmentList::take_over(const SegmentList& copy) {
  auto own = segments_.begin();
  for (const auto& read : copy.segments_) {
    while (own != segments_.end() && (*own)->base_offset() < read->base_offset()) ++own;
    if (own == segments_.end()) return;
    if ((*own)->file() == read->file() && (*own)->take_over(*read)) note_index_use(**own);
  }
}

size_t SegmentList::index_of(Offset offset) const {
  const auto after = std::upper_bound(segments_.begin(), segments_.end(), offset,
                                      [](Offset o, const auto& s) { return o < s->base_offset(); });
  return after == segments_.begin() ? 0 : static_cast<size_t>(after - segments_.begin()) - 1;
}

std::shared_ptr<const io::File> SegmentList::file_of(Offset base) const {
  const Segment& s = *segments_[index_of(base)];
  return s.base_offset() == base ? s.file() : nullptr;
}

Result<std::optional<Place>> SegmentList::locate(size_t segment, Offset offset, ReadMode mode,
                                                 bool& would_block) {
  const bool is_active = segment + 1 == segments_.size();
  if (is_active) {
    if (const std::optional<Place> place = places_.landmark(offset)) return place;
    if (const KnownPlaces::Reached* known = places_.reached(offset)) return std::optional(known->place);
  }
  Result<std::optional<Place>> place =
      segments_[segment]->locate(offset, scratch_, config_.index_interval_bytes, mode, would_block);
  if (!is_active && segments_[segment]->indexes_loaded()) note_index_use(*segments_[segment]);
  return place;
}

void SegmentList::note_index_use(const Segment& segment) {
  std::erase(loaded_, segment.base_offset());
  loaded_.push_back(segment.base_offset());
  while (loaded_.size() > kLoadedIndexesMax) {
    const size_t i = index_of(loaded_.front());
    if (i + 1 < segments_.size() && segments_[i]->base_offset() == loaded_.front())
      segments_[i]->unload_indexes();
    loaded_.erase(loaded_.begin());
  }
}

Status SegmentList::rebuild_indexes_of(Offset base) {
  const ScratchGuard guard(scratch_);
  for (size_t i = 0; i + 1 < segments_.size(); ++i) {
    Segment& s = *segments_[i];
    if (s.base_offset() != base) continue;
    TRY(s.rebuild_indexes(scratch_, config_.index_interval_bytes));
    note_index_use(s);
  }
  return {};
}

Status SegmentList::replace_index_files_of(Offset base) {
  Segment& s = *segments_[index_of(base)];
  return s.base_offset() == base ? s.replace_index_files() : Status();
}

Status SegmentList::load(const std::vector<Offset>& bases) {
  segments_.reserve(bases.size());
  for (size_t i = 0; i < bases.size(); ++i) {
    TRY_ASSIGN(std::shared_ptr<io::File> file,
               files_.disk().open(io::join_path(files_.path(), file_name(bases[i], FileKind::log)),
                                  io::OpenMode::write));
    TRY_ASSIGN(const uint64_t size, file->size());
    if (size > static_cast<uint64_t>(INT32_MAX)) {
      return Error(ErrorCode::corrupt,
                   fmt::format("{}: {} bytes are more than a segment can have", file->path(), size));
    }
    auto segment = std::make_unique<Segment>(files_.disk(), files_.path(), bases[i], std::move(file), size);
    if (i + 1 < bases.size()) segment->set_closed(bases[i + 1]);
    segments_.push_back(std::move(segment));
  }
  return {};
}

void SegmentList::set_range(Offset log_start, Offset log_end) {
  log_start_offset_ = log_start;
  log_end_offset_ = log_end;
  size_bytes_ = 0;
  for (const auto& segment : segments_) size_bytes_ += segment->size_bytes();
}

Status SegmentList::begin_segment(Offset base_offset, Now now) {
  TRY_ASSIGN(std::unique_ptr<Segment> fresh, Segment::create(files_.disk(), files_.path(), base_offset));
  if (!empty() && active().empty()) {
    TRY(retire(active(), now));
    segments_.pop_back();
  } else if (!empty()) {
    note_index_use(active());
  }
  segments_.push_back(std::move(fresh));
  files_.note_names_changed();
  places_.clear();
  return {};
}

void SegmentList::note_appended(const BatchHeader& batch) {
  Segment& segment = active();
  places_.add_landmark(batch.base_offset, segment.size_bytes());
  segment.note_appended(batch, config_.index_interval_bytes);
  size_bytes_ += batch.size;
  log_end_offset_ = segment.next_offset();
}

Status SegmentList::retire(Segment& segment, Now now) {
  TRY(files_.retire(segment, saturating_add(now.mono_ms, config_.file_delete_delay_ms)));
  std::erase(loaded_, segment.base_offset());
  return {};
}

Status SegmentList::retire_first(Now now) {
  TRY(retire(front(), now));
  size_bytes_ -= front().size_bytes();
  segments_.erase(segments_.begin());
  return {};
}

void SegmentList::replace(size_t first, size_t count, std::unique_ptr<Segment> segment) {
  for (size_t i = first; i < first + count; ++i) size_bytes_ -= segments_[i]->size_bytes();
  size_bytes_ += segment->size_bytes();
  segments_[first] = std::move(segment);
  segments_.erase(segments_.begin() + static_cast<std::ptrdiff_t>(first) + 1,
                  segments_.begin() + static_cast<std::ptrdiff_t>(first + count));
  files_.note_names_changed();
}

Status SegmentList::truncate_active(Offset offset) {
  std::erase(loaded_, active().base_offset());
  // The cut relies on an entry of each index. These lookups rebuild an index whose entry is wrong; damage in the
  // segment itself is reported by the cut, if it matters.
  bool would_block = false;
  if (offset > active().base_offset()) (void)locate(size() - 1, offset - 1, ReadMode::may_block, would_block);
  TRY(active().truncate_to(offset, scratch_));
  (void)active().time_floor(INT64_MAX, scratch_, config_.index_interval_bytes);
  return sync_cut();
}

// Called before anything is appended: a power failure must not bring back the cut bytes in front of new ones.
Status SegmentList::sync_cut() {
  TRY(active().file()->sync());
  return files_.disk().sync_directory(files_.path());
}

void SegmentList::next_generation(uint64_t above) {
  generation_ = std::max(generation_, above) + 1;
  places_.clear();
}

}  // namespace millrace::log
