// Batches that some common client could not read are refused, and decompression in pieces, which finds them.
#include <cstdlib>
#include <functional>
#include <initializer_list>
#include <new>
#include <string>

#include "base/strings/utf8.h"
#include "fixtures.h"
#include "golden.h"
#include "record/long_record.h"
#include "record/opened_batch.h"
#include "record/validate.h"

// Counts what validate() allocates.
static size_t allocations = 0;
void* operator new(size_t n) {
  ++allocations;
  if (void* p = std::malloc(n == 0 ? 1 : n)) return p;
  throw std::bad_alloc();
}
void* operator new(size_t n, const std::nothrow_t&) noexcept {
  return operator new(n);
}
void operator delete(void* p) noexcept {
  std::free(p);
}
void operator delete(void* p, size_t) noexcept {
  std::free(p);
}

namespace millrace::record {
namespace {

using namespace fixtures;

constexpr Now kGoldenTime{.mono_ms = 1, .wall_ms = 1'700'000'000'000};

void put_le(Bytes& out, uint32_t value, size_t size) {
  for (size_t i = 0; i < size; ++i) out.push_back(static_cast<uint8_t>(value >> (8 * i)));
}

/// `descriptor`: flags to header checksum. The blocks are stored as they are.
Bytes lz4_frame(const Bytes& descriptor, std::initializer_list<ByteView> blocks) {
  Bytes out = joined({Bytes{0x04, 0x22, 0x4d, 0x18}, descriptor});
  for (const ByteView block : blocks) {
    put_le(out, static_cast<uint32_t>(block.size()) | 0x80000000u, 4);
    out.insert(out.end(), block.begin(), block.end());
  }
  put_le(out, 0, 4);
  return out;
}

/// `header`: frame header descriptor to content size. One raw block.
Bytes zstd_frame(const Bytes& header, ByteView content) {
  Bytes out = joined({Bytes{0x28, 0xb5, 0x2f, 0xfd}, header});
  put_le(out, static_cast<uint32_t>(content.size() << 3) | 1, 3);
  out.insert(out.end(), content.begin(), content.end());
  return out;
}

Bytes snappy_stream(ByteView versions, ByteView records) {
  Codecs codecs;
  const Result<Bytes> packed = codecs.compress(Codec::snappy, records);
  REQUIRE(packed.ok());
  return joined({ByteView(*packed).first(8), versions, ByteView(*packed).subspan(16)});
}

/// The three records of golden::kPlainBatch in `blob`.
Bytes batch_around(Codec codec, ByteView blob, int32_t count = 3) {
  const Bytes plain = from_hex(golden::kPlainBatch);
  BatchHeader header = BatchHeader::of(parsed(plain));
  header.codec = codec;
  header.record_count = count;
  header.last_offset_delta = count - 1;
  return assemble_batch(header, blob);
}

ErrorCode verdict(Bytes batch, const ValidationRules& rules = {}) {
  Codecs codecs;
  return validate(batch, rules, kGoldenTime, codecs).code();
}

const Bytes kLz4Independent = {0x60, 0x40, 0x82};
const Bytes kSkippable = {0x50, 0x2a, 0x4d, 0x18, 2, 0, 0, 0, 'n', 'o'};

TEST_CASE("compressed batches that not every client can read are refused") {
  const Bytes plain = from_hex(golden::kPlainBatch);
  const ByteView records = parsed(plain).records();
  const ByteView head = records.first(20);
  const ByteView tail = records.subspan(20);
  const Bytes gzip = [&] {
    Codecs codecs;
    return *codecs.compress(Codec::gzip, records);
  }();
  const Bytes gzip_head(gzip.begin(), gzip.begin() + 10);
  const Bytes junk = repeated("this is no deflate stream ", 4);
  const Bytes xerial = from_hex(golden::kSnappyXerial);
  const Bytes zero = {0};

  struct Case {
    const char* what;
    Codec codec;
    Bytes blob;
  };
  const Case refused[] = {
      {"plain bytes", Codec::gzip, to_bytes(records)},
      {"plain bytes", Codec::snappy, to_bytes(records)},
      {"plain bytes", Codec::lz4, to_bytes(records)},
      {"plain bytes", Codec::zstd, to_bytes(records)},
      {"nothing", Codec::gzip, {}},
      {"nothing", Codec::snappy, {}},
      {"nothing", Codec::lz4, {}},
      {"nothing", Codec::zstd, {}},
      {"another codec's", Codec::zstd, gzip},
      {"garbage behind a header", Codec::gzip, joined({gzip_head, junk})},
      {"two members", Codec::gzip, from_hex(golden::kGzipTwoMembers)},
      {"bytes after the member", Codec::gzip, joined({gzip, zero})},
      {"two streams", Codec::snappy, joined({xerial, ByteView(xerial).first(16)})},
      {"versions of the wrong endianness", Codec::snappy,
       snappy_stream(Bytes{1, 0, 0, 0, 1, 0, 0, 0}, records)},
      {"a later version", Codec::snappy, snappy_stream(Bytes{0, 0, 0, 2, 0, 0, 0, 1}, records)},
      {"half a block length", Codec::snappy, joined({xerial, zero, zero})},
      {"linked blocks", Codec::lz4, lz4_frame({0x40, 0x40, 0xc0}, {records})},
      {"a dictionary", Codec::lz4, lz4_frame({0x61, 0x40, 1, 0, 0, 0, 0xd0}, {records})},
      {"an empty block", Codec::lz4, lz4_frame(kLz4Independent, {head, ByteView(), tail})},
      {"two frames", Codec::lz4,
       joined({lz4_frame(kLz4Independent, {head}), lz4_frame(kLz4Independent, {tail})})},
      {"a skippable frame", Codec::lz4, joined({kSkippable, lz4_frame(kLz4Independent, {records})})},
      {"a skippable frame at the end", Codec::lz4,
       joined({lz4_frame(kLz4Independent, {records}), kSkippable})},
      {"a wrong header checksum", Codec::lz4, lz4_frame({0x60, 0x40, 0x83}, {records})},
      {"two frames", Codec::zstd, from_hex(golden::kZstdTwoFrames)},
      {"a skippable frame", Codec::zstd, joined({kSkippable, zstd_frame({0, 0x58}, records)})},
      {"a skippable frame at the end", Codec::zstd, joined({zstd_frame({0, 0x58}, records), kSkippable})},
      {"bytes after the frame", Codec::zstd, joined({zstd_frame({0, 0x58}, records), zero})},
      {"a window of 256 MiB", Codec::zstd, zstd_frame({0, 0x90}, records)},
      {"a dictionary", Codec::zstd, zstd_frame({1, 0x58, 7}, records)},
  };
  for (const Case& c : refused) {
    CAPTURE(codec_name(c.codec), c.what);
    const Bytes batch = batch_around(c.codec, c.blob);
    CHECK(verdict(batch) == ErrorCode::invalid_record);
    CHECK(verdict(batch, {.timestamp_type = TimestampType::log_append_time}) == ErrorCode::invalid_record);
    CHECK(verdict(batch, {.open_compressed = false}) == ErrorCode::none);
  }

  const Case accepted[] = {
      {"raw", Codec::snappy, from_hex(golden::kSnappyRaw)},
      {"xerial", Codec::snappy, xerial},
      {"content size and checksums", Codec::lz4, from_hex(golden::kLz4SizedAndSummed)},
      {"two blocks", Codec::lz4, lz4_frame(kLz4Independent, {head, tail})},
      {"blocks of up to 4 MiB", Codec::lz4, lz4_frame({0x60, 0x70, 0x73}, {records})},
      {"unsized and summed", Codec::zstd, from_hex(golden::kZstdUnsized)},
      {"a window of 128 MiB", Codec::zstd, zstd_frame({0, 0x88}, records)},
      {"a dictionary id of 0", Codec::zstd, zstd_frame({1, 0x58, 0}, records)},
      {"one segment", Codec::zstd,
       zstd_frame({0x60, static_cast<uint8_t>(records.size() - 256), 0}, records)},
  };
  for (const Case& c : accepted) {
    CAPTURE(codec_name(c.codec), c.what);
    CHECK(verdict(batch_around(c.codec, c.blob)) == ErrorCode::none);
  }
}

TEST_CASE("damaged compressed records are refused, or can be read by everyone who reads them later") {
  Codecs codecs;
  for (const Codec codec : kRealCodecs) {
    const Bytes good = client_batch(codec, 20);
    for (size_t i = kBatchHeaderSize; i < good.size(); ++i) {
      for (const uint8_t flip : {uint8_t{0x01}, uint8_t{0x20}, uint8_t{0x80}, uint8_t{0xff}}) {
        CAPTURE(codec_name(codec), i, flip);
        Bytes bent = good;
        bent[i] ^= flip;
        reseal(bent);
        const Result<ValidatedBatch> valid = validate(bent, {}, kGoldenTime, codecs);
        if (!valid.ok()) continue;
        const Result<OpenedBatch> opened = OpenedBatch::open(parsed(valid->bytes), codecs, kPlenty);
        REQUIRE(opened.ok());
        CHECK(all_records(opened->records(), 20).size() == 20);
      }
    }
  }
}

TEST_CASE("a header that counts other records than there are is refused") {
  const Bytes plain = from_hex(golden::kPlainBatch);
  Codecs codecs;
  for (const Codec codec : kAllCodecs) {
    CAPTURE(codec_name(codec));
    const Result<Bytes> packed = codecs.compress(codec, parsed(plain).records());
    REQUIRE(packed.ok());
    CHECK(verdict(batch_around(codec, *packed, 2)) == ErrorCode::invalid_record);
    CHECK(verdict(batch_around(codec, *packed, 3)) == ErrorCode::none);
    CHECK(verdict(batch_around(codec, *packed, 4)) == ErrorCode::invalid_record);
    CHECK(verdict(batch_around(codec, *packed, 9'000'000)) == ErrorCode::invalid_record);
  }
}

TEST_CASE("malformed records are refused, also in compressed batches") {
  // Length, attributes, timestamp delta, offset delta, key length, value length, header count; all zig-zag.
  const std::pair<const char*, Bytes> refused[] = {
      {"a byte after the headers", {14, 0, 0, 0, 1, 1, 0, 0}},
      {"a length that ends early", {10, 0, 0, 0, 1, 1, 0}},
      {"a key length of -2", {12, 0, 0, 0, 3, 1, 0}},
      {"a value length of -2", {12, 0, 0, 0, 1, 3, 0}},
      {"a value longer than the record", {12, 0, 0, 0, 1, 80, 0}},
      {"a header count of -1", {12, 0, 0, 0, 1, 1, 1}},
      {"a header without a name", {16, 0, 0, 0, 1, 1, 2, 1, 1}},
      {"a header name that is no text", {18, 0, 0, 0, 1, 1, 2, 2, 0xff, 1}},
      {"attributes of two bytes", {12, 0x80, 0, 0, 1, 1, 0}},
      {"a varint of six bytes", {22, 0, 0, 0x80, 0x80, 0x80, 0x80, 0x80, 0, 1, 1, 0}},
      {"a negative length", {1, 0, 0, 0, 1, 1, 0}},
  };
  const std::pair<const char*, Bytes> accepted[] = {
      {"nulls", {12, 0, 0, 0, 1, 1, 0}},
      {"a header with a null value", {18, 0, 0, 0, 1, 1, 2, 2, 'h', 1}},
      {"a header name beyond ASCII", {20, 0, 0, 0, 1, 1, 2, 4, 0xc3, 0xa4, 1}},
      {"a varint longer than need be", {14, 0, 0, 0x80, 0, 1, 1, 0}},
  };
  Codecs codecs;
  const auto judge = [&](Codec codec, const Bytes& records) {
    return verdict(batch_around(codec, *codecs.compress(codec, records), 1));
  };
  for (const Codec codec : kAllCodecs) {
    for (const auto& [what, records] : refused) {
      CAPTURE(codec_name(codec), what);
      CHECK(judge(codec, records) == ErrorCode::invalid_record);
    }
    for (const auto& [what, records] : accepted) {
      CAPTURE(codec_name(codec), what);
      CHECK(judge(codec, records) == ErrorCode::none);
    }
  }
}

// --- in pieces ---

/// Takes all but the last `left` bytes, and checks that nothing is lost or comes twice.
class LazyReader final : public InflatedReader {
 public:
  LazyReader(ByteView expected, size_t left) : expected_(expected), left_(left) {}

  Result<size_t> take(ByteView bytes, bool last) override {
    CHECK(bytes.size() <= expected_.size() - taken_);
    CHECK(std::equal(bytes.begin(), bytes.end(), expected_.begin() + static_cast<std::ptrdiff_t>(taken_)));
    const size_t now = last ? bytes.size() : bytes.size() - std::min(left_, bytes.size());
    taken_ += now;
    return now;
  }
  size_t taken() const { return taken_; }

 private:
  ByteView expected_;
  size_t left_;
  size_t taken_ = 0;
};

TEST_CASE("what is inflated in pieces is whole, whatever its reader leaves lying") {
  Codecs codecs;
  for (const size_t size : {size_t{1}, size_t{1} << 20, (size_t{1} << 20) + 1, size_t{5'000'000}}) {
    const Bytes in = mixed_bytes(size, 11);
    for (const Codec codec : kRealCodecs) {
      const Result<Bytes> packed = codecs.compress(codec, in);
      REQUIRE(packed.ok());
      for (const size_t left : {size_t{0}, size_t{1}, size_t{700'000}, size_t{3'000'000}}) {
        CAPTURE(codec_name(codec), size, left);
        LazyReader reader(in, left);
        REQUIRE(codecs.read_portable(codec, *packed, kPlenty, reader).ok());
        CHECK(reader.taken() == in.size());
      }
      LazyReader reader(in, 0);
      CHECK(codecs.read_portable(codec, *packed, size, reader).ok());
      LazyReader limited(in, 0);
      CHECK(codecs.read_portable(codec, *packed, size - 1, limited).code() == ErrorCode::limit_exceeded);
    }
  }
}

/// Whether LongRecord, fed `step` bytes at a time, finds the same as read_record().
bool agrees_piece_by_piece(ByteView bytes, size_t step) {
  LongRecord pieces;
  size_t used = 0;
  bool valid = true;
  for (size_t end = 0; valid && end < bytes.size();) {
    end = std::min(end + step, bytes.size());
    ByteView rest = bytes.first(end).subspan(used);
    valid = pieces.take(rest);
    used = end - rest.size();
  }
  Record whole;
  const size_t size = read_record(bytes, whole).value_or(0);
  if (!valid || !pieces.complete()) return size == 0;
  const Record& found = pieces.outline();
  return used == size && found.attributes == whole.attributes && found.offset_delta == whole.offset_delta &&
         found.timestamp_delta == whole.timestamp_delta && found.key.has_value() == whole.key.has_value() &&
         pieces.has_text_names() == std::all_of(whole.headers.begin(), whole.headers.end(),
                                                [](const Header& h) { return is_utf8(h.key); });
}

TEST_CASE("a record is judged the same whole and piece by piece, whichever byte is changed") {
  for (const OptionalBytes& key : {OptionalBytes(), OptionalBytes(as_bytes("key"))}) {
    BatchBuilder builder({.base_timestamp = 0});
    const Header headers[] = {{as_bytes("a\u00e9\U0001F600\u20ac"), as_bytes("v")}, {as_bytes(""), key}};
    builder.append(1'700'000'000'000, key, as_bytes("value"), headers);
    const Bytes batch = builder.build();
    const ByteView original = parsed(batch).records();
    for (size_t change = 0; change < 256 * original.size(); ++change) {
      Bytes bytes = joined({original, original});
      bytes[change / 256] = static_cast<uint8_t>(change);
      if (!agrees_piece_by_piece(bytes, 1) || !agrees_piece_by_piece(bytes, 7)) FAIL("change " << change);
    }
  }
}

TEST_CASE("records longer than the buffer are checked piece by piece") {
  Codecs codecs;
  const Bytes value(1'500'000, 'v');
  BatchBuilder builder;
  builder.append(0, value, value);
  builder.append(0, as_bytes("short"), std::nullopt);
  builder.append(0, std::nullopt, value);
  const Bytes plain = builder.build();
  const ByteView records = parsed(plain).records();
  for (const Codec codec : kRealCodecs) {
    const Bytes packed = *codecs.compress(codec, records);
    CHECK(verdict(batch_around(codec, packed)) == ErrorCode::none);
    CHECK(verdict(batch_around(codec, packed), {.compacted = true}) == ErrorCode::invalid_record);
    for (const int32_t count : {1, 4})
      CHECK(verdict(batch_around(codec, packed, count)) == ErrorCode::invalid_record);
    const Bytes cut = *codecs.compress(codec, records.first(records.size() - 1));
    CHECK(verdict(batch_around(codec, cut)) == ErrorCode::invalid_record);
  }
}

TEST_CASE("what the broker compresses is portable at every level") {
  Codecs codecs;
  const Bytes in = mixed_bytes(200'000, 4);
  for (const Codec codec : kRealCodecs) {
    const LevelRange range = level_range(codec);
    for (const int level : {range.min, range.standard, range.max}) {
      CAPTURE(codec_name(codec), level);
      const Result<Bytes> packed = codecs.compress(codec, in, level);
      REQUIRE(packed.ok());
      LazyReader reader(in, 0);
      CHECK(codecs.read_portable(codec, *packed, kPlenty, reader).ok());
    }
  }
}

TEST_CASE("a record is read only when it is all there") {
  BatchBuilder builder;
  const Header headers[] = {{as_bytes("h"), std::nullopt}, {as_bytes("i"), as_bytes("value")}};
  builder.append(1, as_bytes("key"), ByteView(mixed_bytes(300, 1)), headers);
  builder.append(2, as_bytes("another"), std::nullopt);
  const Bytes batch = builder.build();
  const ByteView records = parsed(batch).records();
  Record record;
  const size_t first = read_record(records, record).value_or(0);
  REQUIRE(first > 300);
  CHECK(record.encoded.size() == first);
  CHECK(record.headers.size() == 2);
  for (size_t n = 0; n < first; ++n) CHECK(read_record(records.first(n), record) == std::optional<size_t>(0));
  CHECK(read_record(records.subspan(first), record) == records.size() - first);
}

TEST_CASE("batches larger than the buffer are judged as small ones are") {
  Codecs codecs;
  const Bytes large = mixed_bytes(3'000'000, 2);
  for (const Codec codec : kRealCodecs) {
    CAPTURE(codec_name(codec));
    BatchBuilder builder({.codec = codec});
    for (int i = 0; i < 40'000; ++i)
      builder.append(i, as_bytes("key"), ByteView(large).first(static_cast<size_t>(i % 90)));
    builder.append(70'000, std::nullopt, ByteView(large));
    for (int i = 0; i < 100; ++i) builder.append(i, as_bytes("key"), std::nullopt);
    const Result<Bytes> built = builder.build(codecs);
    REQUIRE(built.ok());
    Bytes batch = *built;
    const ValidationRules rules{.max_message_bytes = SIZE_MAX};
    CHECK(verdict(batch, rules) == ErrorCode::none);
    poke<int64_t>(batch, 35, 5);
    reseal(batch);
    REQUIRE(validate(batch, rules, kGoldenTime, codecs).ok());
    CHECK(batch == *built);
    ValidationRules compacted = rules;
    compacted.compacted = true;
    std::vector<RecordError> errors;
    CHECK(validate(batch, compacted, kGoldenTime, codecs, &errors).code() == ErrorCode::invalid_record);
    REQUIRE(errors.size() == 1);
    CHECK(errors[0].batch_index == 40'000);
  }
}

TEST_CASE("looking into a batch allocates nothing once the contexts are there") {
  Codecs codecs;
  for (const Codec codec : kAllCodecs) {
    CAPTURE(codec_name(codec));
    Bytes batch = client_batch(codec, 500);
    REQUIRE(validate(batch, {}, kGoldenTime, codecs).ok());
    const size_t before = allocations;
    const bool ok = validate(batch, {}, kGoldenTime, codecs).ok();
    const size_t after = allocations;
    CHECK(ok);
    CHECK(after == before);
  }
}

}  // namespace
}  // namespace millrace::record
