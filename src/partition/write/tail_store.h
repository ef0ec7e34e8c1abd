// The memory of a tail buffer (tail_buffer.h): the two mapped files of log/directory/tail_index.h, in pieces of equal
// size. Thread-safe; a TailPiece is written by one thread at a time.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <queue>
#include <string>
#include <vector>

#include "io/disk.h"
#include "log/directory/tail_index.h"

namespace millrace::partition {

class TailStore;

/// Holds the bytes of one segment between two multiples of the piece size, or a part of them. Its memory is
/// used again when the last owner has released it. A piece that was not retired keeps its bytes for the next
/// start. Errors of all calls: io_error.
class TailPiece {
 public:
  TailPiece(std::shared_ptr<TailStore> store, uint32_t number);
  ~TailPiece();
  TailPiece(const TailPiece&) = delete;
  TailPiece& operator=(const TailPiece&) = delete;

  /// Names the place of the first byte.
  Status begin(const log::SegmentName& segment, uint64_t position);
  /// The bytes must fit. They survive the end of the process only after publish().
  Status add(ByteView bytes);
  Status publish();
  /// Call it when the segment's file has all bytes. They can still be read here.
  Status retire();

  /// `position` is in the segment. See io::Mapping for the use of view().
  Status load(uint64_t position, MutableByteView out) const;
  ByteView view(uint64_t position, size_t length) const;

 private:
  uint64_t buffer_position(uint64_t position) const;
  uint64_t entry_position() const { return uint64_t{number_} * log::kTailEntryBytes; }

  const std::shared_ptr<TailStore> store_;
  const uint32_t number_;
  uint64_t first_ = 0;  // position in the segment
  uint32_t bytes_ = 0;
  uint32_t crc_ = 0;
  bool begun_ = false;  // and not retired
};

class TailStore final : public std::enable_shared_from_this<TailStore> {
 public:
  /// Creates and maps the files; blocks. Errors: invalid_argument (see io::File::map()), no_space, io_error.
  static Result<std::shared_ptr<TailStore>> create(io::Disk& disk, const std::string& data_directory,
                                                   size_t pieces, size_t piece_bytes);

  /// Null if all pieces have an owner. The piece that was released last is used first, so that light traffic
  /// touches few pages.
  std::shared_ptr<TailPiece> take();
  /// Takes the first page faults of the next few pieces. That of a huge page stops a thread for milliseconds. Blocks.
  void touch_ahead();
  /// The bytes of all pieces that are begun and not retired.
  uint64_t held_bytes() const { return held_.load(std::memory_order_relaxed) * piece_bytes_; }
  /// After this, a power failure brings back no piece that was retired before. Blocks.
  Status sync_index() { return index_file_->sync(); }
  /// Fails if pieces may have lost bytes; see io::Mapping::check_write_back().
  Status check_intact() const { return buffer_->check_write_back(); }

 private:
  friend class TailPiece;
  TailStore(size_t pieces, size_t piece_bytes) : pieces_(pieces), piece_bytes_(piece_bytes) {}

  const size_t pieces_;
  const size_t piece_bytes_;
  std::shared_ptr<io::File> index_file_;
  std::unique_ptr<io::Mapping> index_;
  std::unique_ptr<io::Mapping> buffer_;
  std::atomic<uint64_t> held_{0};
  std::mutex mutex_;
  // The lowest first, so that few large pages are changed.
  std::priority_queue<uint32_t, std::vector<uint32_t>, std::greater<>> free_;
  uint32_t touched_ = 0;  // the pieces from this number on were never used, and are not in `free_`
};

}  // namespace millrace::partition
