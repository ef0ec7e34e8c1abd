// snappy: raw blocks through the library, the xerial stream around them by hand.
#include <snappy.h>

#include <algorithm>
#include <array>

#include "base/binary/endian.h"
#include "record/codec_contexts.h"

namespace millrace::record {

namespace {

constexpr std::array<uint8_t, 8> kXerialMagic = {0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0};
constexpr size_t kXerialHeaderSize = 16;
constexpr int32_t kXerialVersion = 1;
constexpr size_t kXerialBlockSize = size_t{32} * 1024;
constexpr size_t kXerialLengthSize = 4;
// The best possible ratio: three bytes encode a copy of 64. A block that claims more is corrupt.
constexpr size_t kSnappyRatioMax = 22;

Error snappy_corrupt() {
  return Error(ErrorCode::corrupt, "malformed snappy data");
}

const char* chars(ByteView b) {
  return reinterpret_cast<const char*>(b.data());
}

bool begins_with_xerial_header(ByteView in) {
  return in.size() >= kXerialHeaderSize && std::equal(kXerialMagic.begin(), kXerialMagic.end(), in.begin());
}

// Older kafka-python and aiokafka recognise a xerial stream only if both version numbers are 1.
Status check_xerial_version(ByteView header, Framing framing) {
  const int32_t version = load_be<int32_t>(header.data() + kXerialMagic.size());
  const int32_t compatible = load_be<int32_t>(header.data() + kXerialMagic.size() + sizeof(int32_t));
  const bool known = framing == Framing::portable ? version == kXerialVersion && compatible == kXerialVersion
                                                  : compatible <= kXerialVersion;
  if (!known) return Error(ErrorCode::corrupt, "xerial stream of another version");
  return {};
}

Status inflate_raw_block(ByteView block, InflatedOutput& out) {
  size_t length = 0;
  if (!snappy::GetUncompressedLength(chars(block), block.size(), &length)) return snappy_corrupt();
  if (length > block.size() * kSnappyRatioMax) return snappy_corrupt();
  TRY(out.make_room(std::max<size_t>(length, 1)));
  if (!snappy::RawUncompress(chars(block), block.size(), reinterpret_cast<char*>(out.tail())))
    return snappy_corrupt();
  out.advance(length);
  return {};
}

class SnappyCompressor final : public Compressor {
 public:
  Status decompress(ByteView in, Framing framing, InflatedOutput& out) override {
    if (!begins_with_xerial_header(in)) return inflate_raw_block(in, out);
    bool first = true;
    while (!in.empty()) {
      // Streams may follow one another, so a header may occur wherever a block may.
      if (begins_with_xerial_header(in)) {
        if (framing == Framing::portable && !first)
          return Error(ErrorCode::corrupt, "a second xerial stream after the first");
        first = false;
        TRY(check_xerial_version(in, framing));
        in = in.subspan(kXerialHeaderSize);
        continue;
      }
      if (in.size() < kXerialLengthSize) return snappy_corrupt();
      const int32_t length = load_be<int32_t>(in.data());
      in = in.subspan(kXerialLengthSize);
      if (length < 0 || static_cast<size_t>(length) > in.size()) return snappy_corrupt();
      TRY(inflate_raw_block(in.first(static_cast<size_t>(length)), out));
      in = in.subspan(static_cast<size_t>(length));
    }
    return {};
  }

  Result<Bytes> compress(ByteView in, int /*level*/) override {
    const size_t blocks = (in.size() + kXerialBlockSize - 1) / kXerialBlockSize;
    Bytes out(kXerialHeaderSize +
              blocks * (kXerialLengthSize + snappy::MaxCompressedLength(kXerialBlockSize)));
    std::copy(kXerialMagic.begin(), kXerialMagic.end(), out.begin());
    store_be<int32_t>(out.data() + 8, kXerialVersion);
    store_be<int32_t>(out.data() + 12, kXerialVersion);
    size_t end = kXerialHeaderSize;
    while (!in.empty()) {
      const ByteView block = in.first(std::min(in.size(), kXerialBlockSize));
      uint8_t* to = out.data() + end;
      size_t length = 0;
      snappy::RawCompress(chars(block), block.size(), reinterpret_cast<char*>(to + kXerialLengthSize),
                          &length);
      store_be<int32_t>(to, static_cast<int32_t>(length));
      end += kXerialLengthSize + length;
      in = in.subspan(block.size());
    }
    out.resize(end);
    return out;
  }
};

}  // namespace

std::unique_ptr<Compressor> make_snappy() {
  return std::make_unique<SnappyCompressor>();
}

}  // namespace millrace::record
