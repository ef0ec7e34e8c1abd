// Compression of a batch's records: gzip, snappy, lz4 and zstd as Kafka's clients frame them.
//
//   gzip    RFC 1952 members, one or several
//   snappy  read: xerial stream (below) or one raw block; written: xerial stream, blocks of 32 KiB
//           82 'SNAPPY' 00 | version i32 = 1 | compatible i32 = 1 | { length i32, raw snappy block }*
//   lz4     one LZ4 frame; written with independent blocks of 64 KiB, as Java reads no others
//   zstd    frames (RFC 8878), content size usually unknown
//
// Compressed records are portable if every common client can read them (Java's clients, librdkafka, franz-go,
// sarama, kafka-python, kafkajs). That requires exactly one gzip member, xerial stream or lz4/zstd frame with
// nothing after it, no dictionary, and a zstd window of at most 128 MiB. librdkafka reads only the first gzip
// member and fails at a second xerial header. Java stops after the first lz4 frame, or at an empty block in
// it, and fails at linked blocks.
#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "base/result.h"
#include "record/batch.h"

namespace millrace::record {

inline constexpr int kDefaultLevel = INT32_MIN;
/// No record blob can be longer: record and batch lengths are 31 bits.
inline constexpr size_t kInflatedBytesMax = 0x7fffffff;
/// The window of zstd level 22, and the largest window that consumers accept by default (128 MiB).
inline constexpr int kZstdWindowLogMax = 27;

/// Receives inflated bytes in pieces.
class InflatedReader {
 public:
  virtual ~InflatedReader() = default;
  /// `bytes` starts with the bytes that the previous call has not consumed. Returns how many are consumed;
  /// the next call gets the rest again, followed by more. `last` is true in the final call. An error ends the
  /// decompression.
  virtual Result<size_t> take(ByteView bytes, bool last) = 0;
};

/// Compression contexts. They are expensive to create, and are created at first use. One object per loop or
/// caller; not for two threads at once.
class Codecs {
 public:
  Codecs();
  ~Codecs();
  Codecs(Codecs&&) noexcept;
  Codecs& operator=(Codecs&&) noexcept;

  /// Returns the inflated bytes. The output grows with the bytes that are really inflated, never with a size
  /// that a header claims, and stops at `inflated_max`. Errors: limit_exceeded (more than `inflated_max`, or
  /// a zstd window past the limit), corrupt (malformed, truncated, or bytes after the end),
  /// unsupported_compression_type (codec bits 5-7).
  Result<Bytes> decompress(Codec codec, ByteView in, size_t inflated_max);

  /// Inflates portable records (see above) and passes them to `reader` through a buffer of 1 MiB that is kept
  /// between calls. The buffer grows only for a snappy block or unconsumed bytes that do not fit, and shrinks
  /// afterwards. Errors: those of decompress() and of `reader`; corrupt if the records are not portable.
  Status read_portable(Codec codec, ByteView in, size_t inflated_max, InflatedReader& reader);

  /// Errors: invalid_argument (level outside level_range()), unsupported_compression_type, internal.
  Result<Bytes> compress(Codec codec, ByteView in, int level = kDefaultLevel);

  /// Bytes inflated so far, including those of failed calls.
  uint64_t inflated_bytes() const { return inflated_bytes_; }

 private:
  struct Contexts;
  std::unique_ptr<Contexts> contexts_;
  uint64_t inflated_bytes_ = 0;
};

/// Levels of `compression.<codec>.level` (KIP-390); codecs without levels have min == max == 0.
struct LevelRange {
  int min = 0;
  int max = 0;
  int standard = 0;
};
LevelRange level_range(Codec codec);

/// "none", "gzip", "snappy", "lz4", "zstd".
std::string_view codec_name(Codec codec);
/// A producer's `compression.type`. Errors: invalid_argument.
Result<Codec> parse_codec(std::string_view name);

/// A topic's `compression.type`: the codec that the leader converts to; nullopt for "producer" (keep the
/// codec of the producer). In this setting, Codec::none is called "uncompressed".
using TopicCompression = std::optional<Codec>;

}  // namespace millrace::record
