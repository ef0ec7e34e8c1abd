// lz4 frames through lz4frame.
#include <lz4frame.h>

#include <algorithm>

#include "base/binary/endian.h"
#include "record/codec_contexts.h"

namespace millrace::record {

namespace {

constexpr uint32_t kLz4FrameMagic = 0x04224d18;  // in file order; the format stores it little-endian
constexpr size_t kLz4FlagsAt = 4;
constexpr uint8_t kLz4IndependentBlocks = 0x20;
constexpr uint8_t kLz4BlockChecksums = 0x10;
constexpr uint8_t kLz4ContentSize = 0x08;
constexpr uint8_t kLz4DictionaryId = 0x01;
constexpr size_t kLz4HeaderSize = 7;  // without content size and dictionary id
constexpr uint32_t kLz4BlockSizeMask = 0x7fffffff;
// Kafka allows levels up to 17 (those of lz4-java), liblz4 has 12. The standard level selects the fast
// compressor, as it does in producers.
constexpr int kLz4LevelMax = 12;
constexpr int kLz4Fast = 0;

Error lz4_truncated() {
  return Error(ErrorCode::corrupt, "lz4 frame truncated");
}

uint32_t load_le32(const uint8_t* p) {
  return uint32_t{p[0]} | uint32_t{p[1]} << 8 | uint32_t{p[2]} << 16 | uint32_t{p[3]} << 24;
}

/// Refuses frames that liblz4 can read and Java cannot. liblz4 itself checks the sizes and checksums.
Status check_lz4_portable(ByteView in) {
  if (in.size() < kLz4HeaderSize) return lz4_truncated();
  const uint8_t flags = in[kLz4FlagsAt];
  if ((flags & kLz4IndependentBlocks) == 0) return Error(ErrorCode::corrupt, "lz4 frame with linked blocks");
  if ((flags & kLz4DictionaryId) != 0) return Error(ErrorCode::corrupt, "lz4 frame with a dictionary");
  const size_t checksum_size = (flags & kLz4BlockChecksums) != 0 ? sizeof(uint32_t) : 0;
  size_t at = kLz4HeaderSize + ((flags & kLz4ContentSize) != 0 ? sizeof(uint64_t) : 0);
  while (at + sizeof(uint32_t) <= in.size()) {
    const uint32_t block = load_le32(in.data() + at);
    if (block == 0) return {};
    // Java takes an empty block for the end of the frame.
    if ((block & kLz4BlockSizeMask) == 0) return Error(ErrorCode::corrupt, "lz4 frame with an empty block");
    at += sizeof(uint32_t) + (block & kLz4BlockSizeMask) + checksum_size;
  }
  return lz4_truncated();
}

class Lz4Compressor final : public Compressor {
 public:
  Lz4Compressor() = default;
  ~Lz4Compressor() override {
    (void)LZ4F_freeDecompressionContext(decompression_);  // null is allowed, errors cannot be handled
    (void)LZ4F_freeCompressionContext(compression_);
  }
  Lz4Compressor(const Lz4Compressor&) = delete;
  Lz4Compressor& operator=(const Lz4Compressor&) = delete;

  Status decompress(ByteView in, Framing framing, InflatedOutput& out) override {
    // Skippable and legacy frames are lz4 too, but Kafka's consumers do not read them.
    if (in.size() < sizeof(uint32_t) || load_be<uint32_t>(in.data()) != kLz4FrameMagic) {
      return Error(ErrorCode::corrupt, "not an lz4 frame");
    }
    if (framing == Framing::portable) TRY(check_lz4_portable(in));
    if (decompression_ == nullptr) {
      if (LZ4F_isError(LZ4F_createDecompressionContext(&decompression_, LZ4F_VERSION)) != 0) {
        return Error(ErrorCode::internal, "lz4: no context");
      }
    }
    LZ4F_resetDecompressionContext(decompression_);
    while (true) {
      TRY(out.make_room());
      size_t written = out.room();
      size_t read = in.size();
      const size_t r = LZ4F_decompress(decompression_, out.tail(), &written, in.data(), &read, nullptr);
      if (LZ4F_isError(r) != 0) return Error(ErrorCode::corrupt, "malformed lz4 frame");
      out.advance(written);
      in = in.subspan(read);
      if (r == 0) break;
      if (in.empty() && out.room() > 0) return lz4_truncated();
    }
    // Consumers stop at the end of the first frame: they would never see the bytes after it.
    if (!in.empty()) return Error(ErrorCode::corrupt, "bytes after the lz4 frame");
    return {};
  }

  Result<Bytes> compress(ByteView in, int level) override {
    if (compression_ == nullptr) {
      if (LZ4F_isError(LZ4F_createCompressionContext(&compression_, LZ4F_VERSION)) != 0) {
        return Error(ErrorCode::internal, "lz4: no context");
      }
    }
    LZ4F_preferences_t preferences{};
    preferences.frameInfo.blockSizeID = LZ4F_max64KB;
    preferences.frameInfo.blockMode = LZ4F_blockIndependent;
    preferences.compressionLevel =
        level == level_range(Codec::lz4).standard ? kLz4Fast : std::min(level, kLz4LevelMax);
    preferences.autoFlush = 1;
    Bytes out(LZ4F_HEADER_SIZE_MAX + LZ4F_compressBound(in.size(), &preferences));
    size_t end = 0;
    const auto add = [&end](size_t r) {
      if (LZ4F_isError(r) != 0) return false;
      end += r;
      return true;
    };
    const auto tail = [&out, &end] { return out.data() + end; };
    const auto room = [&out, &end] { return out.size() - end; };
    const bool done = add(LZ4F_compressBegin(compression_, tail(), room(), &preferences)) &&
                      (in.empty() || add(LZ4F_compressUpdate(compression_, tail(), room(), in.data(),
                                                             in.size(), nullptr))) &&
                      add(LZ4F_compressEnd(compression_, tail(), room(), nullptr));
    if (!done) return Error(ErrorCode::internal, "lz4: compression failed");
    out.resize(end);
    return out;
  }

 private:
  LZ4F_dctx* decompression_ = nullptr;
  LZ4F_cctx* compression_ = nullptr;
};

}  // namespace

std::unique_ptr<Compressor> make_lz4() {
  return std::make_unique<Lz4Compressor>();
}

}  // namespace millrace::record
