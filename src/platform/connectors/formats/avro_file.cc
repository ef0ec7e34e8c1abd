#include "platform/connectors/formats/avro_file.h"

#include <snappy.h>

#include "base/binary/byte_reader.h"
#include "base/binary/endian.h"
#include "base/strings/text.h"
#include "io/posix_random.h"
#include "platform/connectors/formats/deflate.h"
#include "platform/serde/avro/binary.h"
#include "platform/serde/avro/parser.h"

namespace millrace::connectors {
namespace {

constexpr std::string_view kAvroMagic = "Obj\x01";
constexpr size_t kAvroBlockBytes = 256 << 10;
constexpr size_t kAvroReadBlockBytesMax = 128 << 20;

Error damaged_avro(std::string_view why) {
  return {ErrorCode::corrupt, "the Avro file cannot be read: " + bounded_text(why)};
}

Result<std::string> inflate_avro_block(std::string_view codec, std::string_view block) {
  if (codec == "null") return std::string(block);
  if (codec == "deflate") return inflate_raw(block, kAvroReadBlockBytesMax);
  const bool snappy = codec == "snappy" && block.size() >= 4;
  if (!snappy && codec != "zstandard") return damaged_avro("its codec is " + std::string(codec));
  ByteReader input{block};
  const Result<Bytes> bytes =
      record::Codecs().decompress(snappy ? record::Codec::snappy : record::Codec::zstd,
                                  input.bytes(block.size() - (snappy ? 4 : 0)), kAvroReadBlockBytesMax);
  if (!bytes) return damaged_avro(bytes.error().message);
  if (snappy && input.big_endian(4) != crc32_of(as_text(*bytes)))
    return damaged_avro("the checksum of a block is wrong");
  return std::string(as_text(*bytes));
}

}  // namespace

void append_avro_long(int64_t number, std::string& out) {
  uint8_t bytes[kMaxVarint64];
  out += as_text({bytes, encode_varint(zigzag(number), bytes)});
}

void append_avro_bytes(std::string_view bytes, std::string& out) {
  append_avro_long(std::ssize(bytes), out);
  out += bytes;
}

AvroFileWriter::AvroFileWriter(std::string codec, int level, record::Codecs& codecs)
    : codec_(std::move(codec)), level_(level), codecs_(codecs) {
  io::PosixRandom().fill(marker_);
}

std::string AvroFileWriter::header(Metadata metadata) const {
  std::string out(kAvroMagic);
  metadata.emplace_back("avro.codec", codec_);
  append_avro_long(std::ssize(metadata), out);
  for (const auto& [key, value] : metadata) {
    append_avro_bytes(key, out);
    append_avro_bytes(value, out);
  }
  append_avro_long(0, out);
  return out.append(as_text(marker_));
}

Status AvroFileWriter::add(std::string_view record, std::string& out) {
  block_ += record;
  ++count_;
  return block_.size() >= kAvroBlockBytes ? end_block(out) : Status();
}

Status AvroFileWriter::end_block(std::string& out) {
  ASSERT(count_ > 0 || block_.empty());
  if (count_ == 0) return {};
  std::string block, compressed;
  block.swap(block_);
  if (codec_ == "deflate") {
    TRY(append_deflated(block, level_, true, compressed));
  } else if (codec_ == "snappy") {
    snappy::Compress(block.data(), block.size(), &compressed);
    uint8_t crc[4];
    store_be(crc, crc32_of(block));
    compressed += as_text(crc);
  } else if (codec_ == "zstandard") {
    TRY_ASSIGN(const Bytes bytes, codecs_.compress(record::Codec::zstd, as_bytes(block)));
    compressed = as_text(bytes);
  } else {
    compressed = std::move(block);
  }
  append_avro_long(std::exchange(count_, 0), out);
  append_avro_bytes(compressed, out);
  out += as_text(marker_);
  return {};
}

Status read_avro_file(std::string_view file,
                      const std::function<Status(const serde::Schema&, serde::Value)>& visit) {
  ByteReader input{file};
  const auto sized = [&] { return input.text(static_cast<uint64_t>(input.signed_varint())); };
  if (input.text(kAvroMagic.size()) != kAvroMagic) return damaged_avro("it has another format");
  std::string_view schema, codec = "null";
  while (int64_t count = input.signed_varint()) {
    if (count < 0) input.varint();  // the size of the entries
    for (; count != 0 && input.ok(); count += count < 0 ? 1 : -1) {
      const std::string_view key = sized(), value = sized();
      if (key == "avro.schema") schema = value;
      if (key == "avro.codec") codec = value;
    }
  }
  const std::string_view marker = input.text(16);
  Result<serde::avro::Document> document = serde::avro::parse_document(schema);
  if (!document) return damaged_avro(document.error().message);
  // With its count before it and a zero after it, a block is an array.
  const serde::Schema* records = document->pool.array(document->root);
  const std::unique_ptr<serde::Decoder> decoder = serde::avro::binary_decoder(*records, *records);
  for (serde::Arena arena; !input.at_end(); arena.reset()) {
    const int64_t count = input.signed_varint();
    TRY_ASSIGN(const std::string block, inflate_avro_block(codec, sized()));
    if (count < 0 || input.text(16) != marker) return damaged_avro("a block has no end");
    std::string array;
    append_avro_long(count, array);
    if (count > 0) array.append(block) += '\0';
    const Result<serde::Value> values = decoder->decode(as_bytes(array), arena);
    if (!values) return damaged_avro(values.error().message);
    for (const serde::Value value : values->items()) TRY(visit(*document->root, value));
  }
  return !input.ok() ? damaged_avro("it is incomplete") : Status();
}

}  // namespace millrace::connectors
