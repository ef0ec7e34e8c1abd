// The sparse offset index of one segment: one entry about every index.interval.bytes, with the last offset
// and the position of a batch. An entry takes the same 8 bytes in memory as in the file. The segment's owner
// (the partition log) writes the file, whole or in part. File: entries back to back, big-endian, ascending,
// no header:
//
//   0 last offset of the batch, relative to the segment's base offset i32 | 4 position of the batch i32
//
// There is no checksum: an index that does not fit its segment is rebuilt from the segment.
#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "log/segment/growing_array.h"

namespace millrace::log {

class OffsetIndex {
 public:
  static constexpr size_t kEntrySize = 8;
  struct Entry {
    int32_t relative_offset = 0;
    int32_t position = 0;
    bool operator==(const Entry&) const = default;
  };

  /// Parses the index file of a segment of `segment_bytes` bytes. Errors: corrupt (size is no multiple of an
  /// entry, entries not ascending, a position outside the segment).
  static Result<OffsetIndex> parse(ByteView file, uint64_t segment_bytes);
  /// The entries before the first one that parse() would refuse. For a file that a crash has damaged.
  static OffsetIndex sound_prefix(ByteView file, uint64_t segment_bytes);
  /// Entries from number `first` on, in file order.
  Bytes encode(size_t first = 0) const;

  void append(int32_t relative_offset, int32_t position) { entries_.push_back({relative_offset, position}); }
  /// The last entry with an offset <= `relative_offset`; nullopt: begin at position 0.
  std::optional<Entry> floor_offset(int64_t relative_offset) const;
  /// The last entry with a position <= `position`.
  std::optional<Entry> floor_position(uint64_t position) const;
  /// Drops entries at or beyond `position`.
  void truncate_to_position(uint64_t position);
  /// Drops entries whose offset is at or beyond `relative_offset`.
  void truncate_to_offset(int64_t relative_offset);

  const GrowingArray<Entry>& entries() const { return entries_; }
  size_t size() const { return entries_.size(); }
  bool empty() const { return entries_.empty(); }

 private:
  GrowingArray<Entry> entries_;
};

}  // namespace millrace::log
