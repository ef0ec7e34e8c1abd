// The 61 fixed bytes of a record batch (layout in record/batch.h) as a struct, and a scanner for the batches
// of a file. The scanner reads headers and skips the records. It reads a whole batch only in crc_matches(),
// verify() and bytes().
#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "io/disk.h"
#include "record/batch.h"

namespace millrace::log {

struct BatchHeader {
  Offset base_offset = kNoOffset;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  ProducerId producer_id = kNoProducerId;
  int64_t max_timestamp = -1;
  uint32_t size = 0;  // whole batch, bytes
  int32_t last_offset_delta = 0;
  int32_t base_sequence = -1;
  int32_t record_count = 0;
  int16_t attributes = 0;
  ProducerEpoch producer_epoch = kNoProducerEpoch;

  Offset last_offset() const { return base_offset + last_offset_delta; }
  Offset next_offset() const { return base_offset + last_offset_delta + 1; }
  bool is_transactional() const { return (attributes & 0x10) != 0; }
  bool is_control() const { return (attributes & 0x20) != 0; }
  /// See record::ControlType::seal. No other control batch of a partition lacks a producer.
  bool is_seal() const { return is_control() && !has_producer(); }
  /// False if compaction has removed all records of the batch. A batch that is longer than its header
  /// although its record count is 0 is damaged, and counts as having records.
  bool has_records() const { return record_count > 0 || size > record::kBatchHeaderSize; }
  /// The timestamp for the time index; -1 if compaction has removed all records.
  int64_t indexed_timestamp() const { return record_count > 0 ? max_timestamp : -1; }
  bool has_producer() const { return producer_id != kNoProducerId; }
  int32_t last_sequence() const;
  /// Whether this batch reaches beyond `next`, but would fit between `floor` and `next`. If it is known to lie between these, its
  /// base offset has become too high: no checksum covers that field.
  bool is_moved_up(Offset floor, Offset next) const {
    return next_offset() > next && floor + last_offset_delta < next;
  }

  static BatchHeader of(const record::BatchView& batch);
  /// Decodes a header from at least kBatchHeaderSize bytes. Errors: corrupt (impossible length, delta or
  /// count), unsupported_for_message_format (magic).
  static Result<BatchHeader> decode(ByteView header);
};

/// `sequence` moved back by `count` >= 0 records: the number before 0 is 2^31 - 1.
constexpr int32_t retreat_sequence(int32_t sequence, int32_t count) {
  return static_cast<int32_t>((static_cast<uint32_t>(sequence) - static_cast<uint32_t>(count)) & 0x7fffffffu);
}

enum class ReadMode : uint8_t {
  may_block,
  cached_only,  // reads cached pages only; would_block() is true if they do not suffice
};

/// The largest batch that is held whole in memory. The limit is needed because a damaged length field can
/// have any value.
inline constexpr size_t kBatchBytesMax = 256u << 20;

/// Whether [position, end) of `file` has only zeros, as a writer leaves them ahead of its records
/// (segment_writer.h). Errors: io_error.
Result<bool> has_only_zeros(const io::File& file, uint64_t position, uint64_t end);

/// Walks the batches of `file` in [position, end). The caller's scratch buffer is reused from walk to walk.
class BatchScanner {
 public:
  BatchScanner(const io::File& file, uint64_t position, uint64_t end, Bytes& scratch, size_t window = 8192,
               ReadMode mode = ReadMode::may_block)
      : file_(file), position_(position), end_(end), scratch_(scratch), window_(window), mode_(mode) {}

  /// Moves to the next batch and returns true. Returns false at `end` or if would_block(). Errors: corrupt
  /// (with position), io_error. After corrupt, next_position() is where the damage begins.
  Result<bool> next();
  const BatchHeader& header() const { return header_; }
  /// Where the current batch begins.
  uint64_t position() const { return current_; }
  /// Where the next batch begins (after the current one), or where the damage is.
  uint64_t next_position() const { return position_; }
  /// Whether the current batch's checksum is right; reads it in pieces of bounded size.
  Result<bool> crc_matches();
  /// Like crc_matches(), but a wrong checksum is an error. Errors: corrupt (with position), io_error.
  Status verify();
  /// Checks the current batch's base offset, which no checksum covers, against its neighbours. `floor` is the end of the batch
  /// before, and advances to the end of this one. No batch may reach beyond `limit`. After a gap, this reads the next headers too,
  /// because a batch that was moved up overlaps its successor. If either of the two may be wrong, `floor` also advances far enough
  /// to reject the successor. Errors: corrupt (with position; the scan can continue), io_error.
  Status check_offsets(Offset& floor, Offset limit);
  /// The whole current batch; valid until the next call. Errors: limit_exceeded (kBatchBytesMax), io_error.
  Result<ByteView> bytes();
  bool would_block() const { return would_block_; }

 private:
  /// Makes [position, position + count) available in the scratch buffer; fewer bytes at the end of the file.
  Result<ByteView> fill(uint64_t position, size_t count);
  /// nullopt if there is no valid header at `position`, or if would_block().
  Result<std::optional<BatchHeader>> peek(uint64_t position);

  const io::File& file_;
  uint64_t position_;
  uint64_t end_;
  Bytes& scratch_;
  size_t window_;
  ReadMode mode_;
  uint64_t current_ = 0;
  uint64_t buffered_from_ = 0;
  size_t buffered_ = 0;
  BatchHeader header_;
  bool would_block_ = false;
};

}  // namespace millrace::log
