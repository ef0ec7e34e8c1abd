#include "platform/connectors/cdc/mysql/binlog/compression.h"

#include <zlib.h>
#include <zstd.h>

#include "platform/connectors/cdc/mysql/binlog/event.h"

namespace millrace::connectors::cdc::mysql {

// One byte: 0 if the rest is not compressed; else 0x80, 8 if zlib's header is left out, and the size of the length.
// The length before compression follows, big-endian.
Result<ByteView> inflated(ByteView data, Bytes& buffer) {
  constexpr size_t kDeflateRatioMax = 1032;
  ByteReader in(data);
  const uint8_t head = in.byte();
  if (head == 0) return in.rest();
  const uint64_t size = big_endian(in.bytes(head & 7));
  if (head >> 4 != 8 || !in.ok() || size > std::min(kEventBytesMax, data.size() * kDeflateRatioMax))
    return malformed("compressed data");
  buffer.resize(size + 1);
  z_stream stream{};
  stream.next_in = const_cast<uint8_t*>(in.rest().data());
  stream.avail_in = static_cast<uInt>(in.rest().size());
  stream.next_out = buffer.data();
  stream.avail_out = static_cast<uInt>(buffer.size());
  if (inflateInit2_(&stream, (head & 8) != 0 ? -MAX_WBITS : MAX_WBITS, ZLIB_VERSION, sizeof(stream)) != Z_OK)
    return Error(ErrorCode::invalid_record, "zlib is out of memory");
  const bool is_whole = inflate(&stream, Z_FINISH) == Z_STREAM_END && stream.total_out == size;
  inflateEnd(&stream);
  if (!is_whole) return malformed("compressed data");
  return ByteView(buffer).first(size);
}

// Fields of type, length and value until the type 0, and then the payload.
Status PayloadReader::start(ByteView body) {
  constexpr uint64_t kAlgorithm = 2, kPlainSize = 3, kZstd = 0, kNone = 255;
  ByteReader in(body);
  uint64_t algorithm = kNone;
  bytes_left_ = 0;
  while (const uint64_t type = take_packed(in)) {
    ByteReader field_value(in.bytes(take_packed(in)));
    const uint64_t value = take_packed(field_value);
    if (type == kAlgorithm) algorithm = value;
    if (type == kPlainSize) bytes_left_ = value;
  }
  input_ = in.rest();
  is_compressed_ = algorithm == kZstd;
  if (algorithm == kNone) bytes_left_ = input_.size();
  if (!in.ok() || bytes_left_ == 0) return malformed("a compressed transaction");
  if (algorithm == kNone) return {};
  if (!is_compressed_)
    return Error(ErrorCode::invalid_record, fmt::format("the compression {} is not known", algorithm));
  if (!zstd_) zstd_.reset(ZSTD_createDCtx(), ZSTD_freeDCtx);
  if (!zstd_) return Error(ErrorCode::invalid_record, "zstd is out of memory");
  ZSTD_DCtx_reset(zstd_.get(), ZSTD_reset_session_only);
  return {};
}

Result<ByteView> PayloadReader::next() {
  if (bytes_left_ == 0) return ByteView();
  event_.clear();
  TRY(fill(kEventHeaderBytes));
  const uint64_t size = little_endian(ByteView(event_).subspan(9, 4));
  if (size < kEventHeaderBytes || size > std::min<uint64_t>(kEventBytesMax, bytes_left_))
    return malformed("a compressed transaction");
  // In steps, so that a wrong size allocates little.
  while (event_.size() < size) TRY(fill(std::min<size_t>(size, 2 * event_.size() + (64 << 10))));
  bytes_left_ -= size;
  return ByteView(event_);
}

Status PayloadReader::fill(size_t size) {
  const size_t filled = event_.size();
  if (!is_compressed_) {
    if (size - filled > input_.size()) return malformed("a transaction's payload");
    event_.insert(event_.end(), input_.data(), input_.data() + (size - filled));
    input_ = input_.subspan(size - filled);
    return {};
  }
  event_.resize(size);
  ZSTD_outBuffer out{.dst = event_.data(), .size = size, .pos = filled};
  while (out.pos < size) {
    ZSTD_inBuffer in{.src = input_.data(), .size = input_.size(), .pos = 0};
    const size_t before = out.pos;
    if (ZSTD_isError(ZSTD_decompressStream(zstd_.get(), &out, &in)) != 0 ||
        (in.pos == 0 && out.pos == before))
      return malformed("a compressed transaction");
    input_ = input_.subspan(in.pos);
  }
  return {};
}

}  // namespace millrace::connectors::cdc::mysql
