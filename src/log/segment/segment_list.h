// The segments of one log, and the offsets at which the log begins and ends. Finds the batch for an offset,
// and limits how many closed segments keep their indexes in memory. A part of Log: the rules for locks in
// log.h apply.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "base/time.h"
#include "log/log_config.h"
#include "log/segment/known_places.h"
#include "log/segment/segment.h"

namespace millrace::log {

class LogDirectory;

/// Frees the scratch buffer at the end of a call: a hundred thousand logs must not keep one each.
class ScratchGuard {
 public:
  explicit ScratchGuard(Bytes& scratch) : scratch_(scratch) {}
  ~ScratchGuard() { Bytes().swap(scratch_); }
  ScratchGuard(const ScratchGuard&) = delete;
  ScratchGuard& operator=(const ScratchGuard&) = delete;

 private:
  Bytes& scratch_;
};

class SegmentList {
 public:
  SegmentList(LogDirectory& files, const LogConfig& config) : files_(files), config_(config) {}
  /// For Log::copy().
  void copy_from(const SegmentList& other);
  /// Takes over the indexes that `copy` has loaded or rebuilt. Both lists must have the same generation().
  void take_over(const SegmentList& copy);

  Offset log_start_offset() const { return log_start_offset_; }
  Offset log_end_offset() const { return log_end_offset_; }
  uint64_t size_bytes() const { return size_bytes_; }
  /// Counts truncations. A sync, retention or compaction plan from an earlier generation is invalid.
  uint64_t generation() const { return generation_; }

  size_t size() const { return segments_.size(); }
  bool empty() const { return segments_.empty(); }
  Segment& operator[](size_t i) const { return *segments_[i]; }
  Segment& front() const { return *segments_.front(); }
  Segment& active() const { return *segments_.back(); }
  auto begin() const { return segments_.begin(); }
  auto end() const { return segments_.end(); }
  /// Number of the last segment that begins at or below `offset`; 0 if there is none.
  size_t index_of(Offset offset) const;
  /// The file of the segment with this base offset; null if there is none.
  std::shared_ptr<const io::File> file_of(Offset base) const;

  // --- finding batches ---
  /// Calls Segment::locate() on segment number `segment`, unless places() has the result cached.
  Result<std::optional<Place>> locate(size_t segment, Offset offset, ReadMode mode, bool& would_block);
  KnownPlaces& places() { return places_; }
  /// The buffer for reading batch headers. Every entry point of the log that uses the buffer holds a
  /// ScratchGuard.
  Bytes& scratch() { return scratch_; }
  /// Marks the indexes of this closed segment as recently used, and unloads the least recently used indexes.
  void note_index_use(const Segment& segment);
  /// Rebuilds the indexes of a closed segment. Reads the whole segment; can run on a Log::copy().
  Status rebuild_indexes_of(Offset base);
  /// Replaces the index files of a segment whose indexes were rebuilt. Syncs them.
  Status replace_index_files_of(Offset base);

  // --- growth ---
  /// Opens the segment files with these base offsets, ascending. Errors: corrupt, those of the disk.
  Status load(const std::vector<Offset>& bases);
  /// Sets the offsets of the log and adds up its size, once the end of the active segment is known.
  void set_range(Offset log_start, Offset log_end);
  /// Creates a new active segment. If the current one is empty, it is removed with retire().
  Status begin_segment(Offset base_offset, Now now);
  /// Records a batch that was just written at the end of the active segment.
  void note_appended(const BatchHeader& batch);

  // --- removal ---
  void set_log_start(Offset offset) { log_start_offset_ = offset; }
  /// Renames the files of a segment for later deletion (LogDirectory::retire). The segment stays in the list.
  Status retire(Segment& segment, Now now);
  /// Retires the first segment and takes it out of the list.
  Status retire_first(Now now);
  /// Puts `segment` in the place of `count` retired segments.
  void replace(size_t first, size_t count, std::unique_ptr<Segment> segment);
  /// Takes the last segment, whose files are gone, out of the list. set_range() must follow.
  void drop_last() { segments_.pop_back(); }
  /// Segment::truncate_to() of the active segment, then sync_cut(). set_range() must follow.
  Status truncate_active(Offset offset);
  /// Syncs the active segment and the directory. Blocks.
  Status sync_cut();
  /// Increases generation(), also beyond `above`, which invalidates all plans. Clears places().
  void next_generation(uint64_t above = 0);

 private:
  LogDirectory& files_;
  const LogConfig& config_;
  std::vector<std::unique_ptr<Segment>> segments_;  // ascending, never empty once open
  Offset log_start_offset_{0};
  Offset log_end_offset_{0};
  uint64_t size_bytes_ = 0;
  uint64_t generation_ = 0;
  std::vector<Offset> loaded_;  // closed segments with loaded indexes, most recent last
  KnownPlaces places_;
  Bytes scratch_;
};

}  // namespace millrace::log
