// The files of a data directory's tail buffer (partition/write/tail_buffer.h), and how a start puts their bytes into
// the segments. `tail-buffer` has pieces of segments. `tail-buffer-index` has an entry of 512 bytes for each
// piece (big-endian):
//
//   0 bytes in the piece u32; 0: the entry is not in use | 4 CRC-32C u32 of the rest, then of those bytes
//   8 position in tail-buffer u64 | 16 topic id | 32 base offset of the segment i64 | 40 position in it u64
//   48 partition directory u16 + bytes
//
// The first 8 bytes change in one step, after the bytes that they cover. So when the process is killed, the
// files have every appended byte that the segments lack. After a power failure they have a mix of old pages,
// and nothing in them is needed. An old entry that verifies then names bytes that the segment has or had: the
// index is synced before a segment is truncated or replaced.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/uuid.h"
#include "io/disk.h"

namespace millrace::log {

inline constexpr std::string_view kTailBufferName = "tail-buffer";
inline constexpr std::string_view kTailIndexName = "tail-buffer-index";
inline constexpr size_t kTailEntryBytes = 512;
inline constexpr size_t kTailExtentBytes = 8;  // the first part of an entry

/// A segment file, within its data directory.
struct SegmentName {
  std::string partition;  // the directory
  Uuid topic_id;
  Offset base_offset = kNoOffset;
};

/// The first part of an entry, as one number.
constexpr uint64_t tail_extent(uint32_t bytes, uint32_t crc) {
  return uint64_t{bytes} << 32 | crc;
}
/// The rest of the entry.
Bytes encode_tail_place(uint64_t buffer_position, const SegmentName& segment, uint64_t position);

struct TailEntry {
  SegmentName segment;
  uint64_t position = 0;
  uint64_t buffer_position = 0;
  uint32_t bytes = 0;
  uint32_t crc = 0;
  uint32_t place_crc = 0;  // of the entry alone

  /// Whether `piece` has the bytes that the entry was written for.
  bool verifies(ByteView piece) const;
};
/// The entries in use, ordered by partition, segment and position. Leaves out impossible ones.
std::vector<TailEntry> parse_tail_index(ByteView index);

/// The entries that the next start will use. Errors: io_error, limit_exceeded.
Result<std::vector<TailEntry>> read_tail_index(io::Disk& disk, const std::string& data_directory);
/// Writes the bytes that only the tail buffer has to their segments, and removes the buffer. Returns their
/// number. It only continues segments: it leaves no gap and overwrites nothing but zeros. The bytes of a
/// partition directory that is not there are kept (log/directory/pending_records.h). Blocks. Errors: io_error, no_space, limit_exceeded.
Result<uint64_t> restore_tails(io::Disk& disk, const std::string& data_directory);
/// Durable on return.
Status remove_tail_buffer(io::Disk& disk, const std::string& data_directory);

}  // namespace millrace::log
