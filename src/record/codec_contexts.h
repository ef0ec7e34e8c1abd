// The four compressors behind Codecs, which own the contexts of their libraries, and the buffers that they
// write to. Only for use inside this folder.
#pragma once

#include <algorithm>
#include <memory>

#include "record/codec.h"

namespace millrace::record {

/// The output of a decompressor. It accepts one byte more than the limit: if that byte is written, the limit
/// was exceeded. So a decompressor need not know the limit.
class InflatedOutput {
 public:
  explicit InflatedOutput(size_t inflated_max);
  virtual ~InflatedOutput() = default;
  InflatedOutput(const InflatedOutput&) = delete;
  InflatedOutput& operator=(const InflatedOutput&) = delete;

  /// Provides at least `wanted` (> 0) contiguous bytes at tail(). Errors: limit_exceeded, and those of an
  /// InflatedReader.
  Status make_room(size_t wanted = 1);
  uint8_t* tail() { return buffer_.data() + used_; }
  size_t room() const { return std::min(buffer_.size() - used_, left_); }
  void advance(size_t count) {
    ASSERT(count <= room());
    used_ += count;
    left_ -= count;
  }
  /// Bytes written so far.
  size_t total() const { return limit_ - left_; }

 protected:
  /// Makes `wanted` bytes of room in buffer_; `wanted` <= left_.
  virtual Status extend(size_t wanted) = 0;
  size_t left() const { return left_; }
  Status check_limit() const;

  MutableByteView buffer_;
  size_t used_ = 0;

 private:
  size_t limit_;
  size_t left_;
};

/// Collects all bytes in a buffer that grows by doubling.
class InflatedBytes final : public InflatedOutput {
 public:
  InflatedBytes(size_t compressed_size, size_t inflated_max);
  /// The bytes, or limit_exceeded.
  Result<Bytes> finish() &&;

 private:
  Status extend(size_t wanted) override;

  size_t first_size_;
  Bytes bytes_;
};

/// The buffer of InflatedPieces, kept between batches.
struct InflationBuffer {
  std::unique_ptr<uint8_t[]> bytes;
  size_t size = 0;
};

/// Passes the bytes to a reader whenever the buffer is full. The buffer grows only if the reader leaves more
/// than half of it unconsumed, which happens with a long record.
class InflatedPieces final : public InflatedOutput {
 public:
  InflatedPieces(InflationBuffer& buffer, size_t inflated_max, InflatedReader& reader);
  ~InflatedPieces() override;
  InflatedPieces(const InflatedPieces&) = delete;
  InflatedPieces& operator=(const InflatedPieces&) = delete;

  /// Passes the rest to the reader.
  Status finish();

 private:
  Status extend(size_t wanted) override;

  InflationBuffer& kept_;
  InflatedReader& reader_;
};

/// What a decompressor accepts: everything its library reads, or portable records only (see codec.h).
enum class Framing : uint8_t { any, portable };

/// One compressor. `level` is inside level_range().
class Compressor {
 public:
  virtual ~Compressor() = default;
  virtual Status decompress(ByteView in, Framing framing, InflatedOutput& out) = 0;
  virtual Result<Bytes> compress(ByteView in, int level) = 0;
};

std::unique_ptr<Compressor> make_gzip();
std::unique_ptr<Compressor> make_snappy();
std::unique_ptr<Compressor> make_lz4();
std::unique_ptr<Compressor> make_zstd();

}  // namespace millrace::record
