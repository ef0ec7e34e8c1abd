// zstd frames. Producers seldom write the content size. So frames are decompressed as a stream, unless the
// output has room for the maximum that their blocks can hold.
#include <zstd.h>
#include <zstd_errors.h>

#include <algorithm>
#include <array>

#include "base/binary/byte_reader.h"
#include "record/codec_contexts.h"

namespace millrace::record {

namespace {

// A context keeps the window of the largest frame that it has processed. A context larger than this is not
// kept: otherwise a single client with level 22 would cost 128 MiB on every loop.
constexpr size_t kZstdContextKeptMax = size_t{16} * 1024 * 1024;

constexpr uint32_t kZstdFrameMagic = 0x28b52ffd;  // in file order
constexpr size_t kZstdBlockMax = size_t{128} * 1024;
constexpr size_t kZstdBlockHeaderSize = 3;

Error zstd_truncated() {
  return Error(ErrorCode::corrupt, "zstd data truncated");
}
Error zstd_corrupt() {
  return Error(ErrorCode::corrupt, "malformed zstd data");
}

/// The most bytes that the blocks of a frame (RFC 8878, section 3.1.1) can inflate to, read from their
/// headers. Errors: corrupt if `in` is not exactly one frame, or its window is larger than clients accept.
Result<size_t> zstd_content_max(ByteView in) {
  constexpr std::array<size_t, 4> kDictionaryIdSize = {0, 1, 2, 4};
  constexpr std::array<size_t, 4> kContentSizeSize = {0, 2, 4, 8};
  if (in.size() < 6) return zstd_truncated();  // magic, descriptor, and a window or a content size
  if (load_be<uint32_t>(in.data()) != kZstdFrameMagic) return Error(ErrorCode::corrupt, "not a zstd frame");
  const uint8_t descriptor = in[4];
  const bool single_segment = (descriptor & 0x20) != 0;
  const bool summed = (descriptor & 0x04) != 0;
  size_t at = 5;
  uint64_t window = 0;
  if (!single_segment) {
    const uint64_t base = uint64_t{1} << (10 + (in[at] >> 3));
    window = base + base / 8 * (in[at] & 7u);
    ++at;
  }
  at += kDictionaryIdSize[descriptor & 3];
  const size_t content_size_size =
      single_segment && descriptor < 0x40 ? 1 : kContentSizeSize[descriptor >> 6];
  if (in.size() < at + content_size_size) return zstd_truncated();
  if (single_segment) {
    window = little_endian(in.subspan(at, content_size_size));
    if (content_size_size == 2) window += 256;
  }
  if (window > uint64_t{1} << kZstdWindowLogMax) {
    return Error(ErrorCode::corrupt, "zstd window larger than clients accept");
  }
  at += content_size_size;

  const size_t block_max = std::min<size_t>(window, kZstdBlockMax);
  size_t content_max = 0;
  while (true) {
    if (in.size() < at + kZstdBlockHeaderSize) return zstd_truncated();
    const uint64_t header = little_endian(in.subspan(at, kZstdBlockHeaderSize));
    const auto size = static_cast<size_t>(header >> 3);
    const uint64_t type = header >> 1 & 3;  // 0 raw, 1 one byte repeated, 2 compressed
    if (type == 3 || size > block_max) return zstd_corrupt();
    at += kZstdBlockHeaderSize + (type == 1 ? 1 : size);
    content_max += type == 2 ? block_max : size;
    if ((header & 1) != 0) break;
  }
  at += summed ? sizeof(uint32_t) : 0;
  if (at > in.size()) return zstd_truncated();
  // Older versions of kafka-python read only the first frame.
  if (at < in.size()) return Error(ErrorCode::corrupt, "bytes after the zstd frame");
  return content_max;
}

struct ZstdFree {
  void operator()(ZSTD_DCtx* c) const { (void)ZSTD_freeDCtx(c); }
  void operator()(ZSTD_CCtx* c) const { (void)ZSTD_freeCCtx(c); }
};

class ZstdCompressor final : public Compressor {
 public:
  Status decompress(ByteView in, Framing framing, InflatedOutput& out) override {
    if (in.empty()) return zstd_truncated();
    size_t content_max = SIZE_MAX;
    if (framing == Framing::portable) {
      TRY_ASSIGN(content_max, zstd_content_max(in));
    }
    if (!decompression_) {
      decompression_.reset(ZSTD_createDCtx());
      if (!decompression_ || ZSTD_isError(ZSTD_DCtx_setParameter(decompression_.get(), ZSTD_d_windowLogMax,
                                                                 kZstdWindowLogMax)) != 0) {
        return Error(ErrorCode::internal, "zstd: no context");
      }
    }
    TRY(out.make_room());
    // With a single call the output is also the window, which touches less memory than streaming.
    const Status inflated = content_max <= out.room() ? at_once(in, content_max, out) : stream(in, out);
    if (ZSTD_sizeof_DCtx(decompression_.get()) > kZstdContextKeptMax) decompression_.reset();
    return inflated;
  }

  Result<Bytes> compress(ByteView in, int level) override {
    if (!compression_) compression_.reset(ZSTD_createCCtx());
    if (!compression_) return Error(ErrorCode::internal, "zstd: no context");
    Bytes out(ZSTD_compressBound(in.size()));
    const size_t r =
        ZSTD_compressCCtx(compression_.get(), out.data(), out.size(), in.data(), in.size(), level);
    if (ZSTD_sizeof_CCtx(compression_.get()) > kZstdContextKeptMax) compression_.reset();
    if (ZSTD_isError(r) != 0) return Error(ErrorCode::internal, "zstd: compression failed");
    out.resize(r);
    return out;
  }

 private:
  Status at_once(ByteView in, size_t content_max, InflatedOutput& out) {
    const size_t r = ZSTD_decompressDCtx(decompression_.get(), out.tail(), content_max, in.data(), in.size());
    if (ZSTD_isError(r) != 0) return zstd_corrupt();
    out.advance(r);
    return {};
  }

  Status stream(ByteView in, InflatedOutput& out) {
    ZSTD_DCtx* context = decompression_.get();
    (void)ZSTD_DCtx_reset(context, ZSTD_reset_session_only);  // cannot fail between frames
    ZSTD_inBuffer from{in.data(), in.size(), 0};
    while (true) {
      TRY(out.make_room());
      ZSTD_outBuffer to{out.tail(), out.room(), 0};
      const size_t r = ZSTD_decompressStream(context, &to, &from);
      if (ZSTD_isError(r) != 0) {
        if (ZSTD_getErrorCode(r) == ZSTD_error_frameParameter_windowTooLarge) {
          return Error(ErrorCode::limit_exceeded, "zstd window past the limit");
        }
        return zstd_corrupt();
      }
      out.advance(to.pos);
      const bool all_read = from.pos == from.size;
      if (r == 0 && all_read) return {};  // otherwise the next frame follows
      if (all_read && out.room() > 0) return zstd_truncated();
    }
  }

  std::unique_ptr<ZSTD_DCtx, ZstdFree> decompression_;
  std::unique_ptr<ZSTD_CCtx, ZstdFree> compression_;
};

}  // namespace

std::unique_ptr<Compressor> make_zstd() {
  return std::make_unique<ZstdCompressor>();
}

}  // namespace millrace::record
