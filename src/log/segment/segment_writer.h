// Writes appended bytes to the active segment of one log, in the cheapest way that its traffic allows:
//
//   a quiet log   through the page cache, into blocks that are reserved ahead
//   a busy log    into the tail buffer (tail_file.h), from which large writes take them to the file
//   a busy log that gets no room in the buffer
//                 through the page cache, over zeros that are written ahead in large pieces. Appends alone make
//                 pages of 4 KiB, whose bookkeeping costs more than the copy. The zeros make large pages.
//
// So the active segment's file may be longer or shorter than its records. After a roll or a clean close it has
// exactly the records; after a crash, recovery cuts the zeros. A part of Log: the rules for locks in log.h
// apply.
#pragma once

#include <cstdint>
#include <span>
#include <utility>

#include "base/time.h"
#include "log/log_config.h"
#include "log/segment/tail_file.h"

namespace millrace::log {

class Segment;

/// The same for all logs of a data directory.
struct WriteOptions {
  static constexpr uint32_t kZerosBytes = 128u << 10;
  /// A log is busy from this many bytes per second on.
  uint32_t busy_bytes = 256u << 10;
  /// Zeros are written ahead in pieces of this size, at most kZerosBytes; 0: never.
  uint32_t zeros_bytes = 0;
};

/// Whether the page cache keeps one large write to a file in `directory` in large pages, as ext4 does since
/// Linux 6.16. Only then do zeros written ahead help. Writes and syncs a small file; blocks.
bool has_large_pages(io::Disk& disk, const std::string& directory);

class SegmentWriter {
 public:
  explicit SegmentWriter(const LogConfig& config) : config_(config) {}
  /// An empty `tail_files` means that there is no tail buffer.
  void set_options(WriteOptions options, TailFileFactory tail_files) {
    options_ = options;
    tail_files_ = std::move(tail_files);
  }

  /// Writes `pieces`, `bytes` in all, at the end of the segment. Errors: those of io::File::write_at.
  Status write(Segment& segment, std::span<const ByteView> pieces, size_t bytes, Now now);
  /// Whether zeros were written ahead, so that trim() or seal() needs a sync.
  bool padded() const { return zeros_until_ > 0; }
  /// Removes the zeros and reserved blocks beyond the end of the segment. May block.
  Status trim(Segment& segment);
  /// As trim(), for a segment that is being closed by a roll. Does not wait for the disk.
  Status seal(Segment& segment);
  /// Call it after a truncation, which removes the zeros and reserved blocks, or with a new active segment.
  void reset() { reserved_until_ = zeros_until_ = 0; }

  /// Reports a large sync of the segment itself. Such syncs would also write the zeros, and need more reserved blocks.
  void note_sync() { synced_ = true; }

 private:
  bool is_busy(size_t bytes, Now now);
  void reserve_ahead(Segment& segment, size_t bytes);
  void write_zeros_ahead(Segment& segment, size_t bytes);

  const LogConfig& config_;
  WriteOptions options_;
  TailFileFactory tail_files_;
  uint64_t reserved_until_ = 0;  // positions in the active segment
  uint64_t zeros_until_ = 0;
  int64_t second_began_ms_ = 0;
  uint64_t bytes_in_second_ = 0;
  bool busy_before_ = false;  // in the second before this one
  bool synced_ = false;       // since zeros were last due
};

}  // namespace millrace::log
