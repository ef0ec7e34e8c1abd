#include "platform/connectors/parquet/writer.h"

#include <lz4.h>
#include <snappy.h>

#include "platform/connectors/parquet/thrift.h"

namespace millrace::connectors::parquet {
namespace {

constexpr size_t kPageBytes = 256 << 10;
/// The first page has at least this room. It doubles, so that a file with few rows takes little memory.
constexpr size_t kRoomBytesMin = 32;
/// An estimate. The output has room for the footer, so that it is not copied again.
constexpr size_t kColumnFooterBytes = 256;

Result<std::string> compress_page(std::string_view page, record::Codec codec, record::Codecs& codecs) {
  std::string out;
  // Kafka frames these two, and Parquet does not.
  if (codec == record::Codec::snappy) {
    snappy::Compress(page.data(), page.size(), &out);
  } else if (codec == record::Codec::lz4) {
    const int size = static_cast<int>(page.size());
    out.resize(static_cast<size_t>(LZ4_compressBound(size)));
    out.resize(static_cast<size_t>(
        LZ4_compress_default(page.data(), out.data(), size, static_cast<int>(out.size()))));
  } else if (codec != record::Codec::none) {
    TRY_ASSIGN(const Bytes bytes, codecs.compress(codec, as_bytes(page)));
    out = as_text(bytes);
  } else {
    out = page;
  }
  return out;
}

int32_t codec_number(record::Codec codec) {
  switch (codec) {
    case record::Codec::snappy:
      return 1;
    case record::Codec::gzip:
      return 2;
    case record::Codec::zstd:
      return 6;
    case record::Codec::lz4:
      return 7;
    default:
      return 0;
  }
}

}  // namespace

/// One column of the open row group.
struct Writer::Chunk {
  // The open page: a byte for each level, and PLAIN values with a byte for a boolean. The strings are room, of which
  // `entries` and `value_bytes` are used.
  std::string repetitions;
  std::string definitions;
  std::string values;
  size_t entries = 0;
  size_t value_bytes = 0;
  // The room, but at most that of a page.
  size_t entries_max = 0;
  size_t value_bytes_max = 0;
  Physical physical = Physical::bytes;
  bool has_levels = false;

  Dictionary dictionary;
  std::vector<std::string> pages;  // with their headers; statistics.bytes is their size
  int64_t inflated_bytes = 0;
  Statistics statistics;

  size_t held_bytes() const {
    return repetitions.capacity() + definitions.capacity() + values.capacity() +
           static_cast<size_t>(statistics.bytes) + dictionary.held_bytes();
  }

  /// There is room for eight bytes more than a byte array has.
  void add(serde::Value value) {
    auto* const start = reinterpret_cast<uint8_t*>(values.data()) + value_bytes;
    const auto put = [&](auto number, size_t size) {
      value_bytes += size;
      std::memcpy(start, &number, sizeof(number));
    };
    const serde::Kind kind = value.kind();
    if (kind == serde::Kind::integer) {
      put(value.as_integer(), physical == Physical::int32 ? 4 : 8);
    } else if (kind >= serde::Kind::string) {
      const ByteView bytes = value.as_bytes();
      const size_t length_bytes = physical == Physical::bytes ? 4 : 0;
      put(static_cast<uint32_t>(bytes.size()), length_bytes + bytes.size());
      copy_short(start + length_bytes, bytes.data(), bytes.size());
    } else if (kind == serde::Kind::real) {
      physical == Physical::float32 ? put(static_cast<float>(value.as_real()), 4) : put(value.as_real(), 8);
    } else if (kind == serde::Kind::boolean) {
      put(value.as_boolean(), 1);
    } else {
      ++statistics.nulls;
    }
  }
};

Writer::Writer(const Layout& layout, record::Codec codec, record::Codecs& codecs)
    : layout_(layout), codec_(codec), codecs_(codecs) {}

Writer::~Writer() = default;

[[gnu::flatten]] Status Writer::add(std::span<const Cell> row) {
  if (chunks_.empty()) {
    chunks_.resize(layout_.columns().size());
    for (size_t i = 0; i < chunks_.size(); ++i) {
      chunks_[i].physical = layout_.columns()[i].physical;
      chunks_[i].has_levels = layout_.columns()[i].definition_max > 0;
    }
    held_bytes_ = chunks_.size() * sizeof(Chunk);
  }
  for (Chunk* const chunks = chunks_.data(); const Cell& cell : row) {
    Chunk& chunk = chunks[cell.column];
    const serde::Value value = cell.value;
    const size_t bytes = 8 + (value.kind() >= serde::Kind::string ? value.as_bytes().size() : 0);
    if (chunk.entries >= chunk.entries_max || chunk.value_bytes + bytes > chunk.value_bytes_max) [[unlikely]]
      TRY(make_room(layout_.columns()[cell.column], chunk, cell, bytes));
    const size_t entry = chunk.entries++;
    if (chunk.has_levels) {
      if (!chunk.repetitions.empty()) chunk.repetitions[entry] = static_cast<char>(cell.repetition);
      chunk.definitions[entry] = static_cast<char>(cell.definition);
    }
    chunk.add(value);
  }
  ++group_rows_;
  return {};
}

Status Writer::make_room(const Column& column, Chunk& chunk, const Cell& cell, size_t bytes) {
  const size_t before = chunk.held_bytes();
  // A page ends only between rows.
  if (cell.repetition == 0 && chunk.entries > 0 &&
      std::max(chunk.entries + 1, chunk.value_bytes + bytes) > kPageBytes)
    TRY(end_page(column, chunk, false));
  const auto grow = [](std::string& room, size_t needed) {
    if (room.size() < needed) room.resize(std::bit_ceil(std::max(needed, kRoomBytesMin)));
    return std::min(room.size(), kPageBytes);
  };
  chunk.value_bytes_max = grow(chunk.values, chunk.value_bytes + bytes);
  chunk.entries_max = chunk.has_levels ? grow(chunk.definitions, chunk.entries + 1) : kPageBytes;
  if (column.repetition_max > 0) grow(chunk.repetitions, chunk.entries + 1);
  held_bytes_ += chunk.held_bytes() - before;
  return {};
}

Status Writer::end_page(const Column& column, Chunk& chunk, bool last) {
  ASSERT(chunk.value_bytes <= chunk.values.size());
  const std::string_view values(chunk.values.data(), std::exchange(chunk.value_bytes, 0));
  const size_t entries = std::exchange(chunk.entries, 0);
  ASSERT(!chunk.has_levels || entries <= chunk.definitions.size());
  chunk.statistics.entries += static_cast<int64_t>(entries);
  std::string page;
  if (column.repetition_max > 0)
    append_levels({chunk.repetitions.data(), entries}, column.repetition_max, page);
  if (column.definition_max > 0)
    append_levels({chunk.definitions.data(), entries}, column.definition_max, page);
  if (chunk.dictionary.append_indices(column, values, last, page))
    return add_page(page, kDataPage, entries, kRleDictionary, chunk);
  chunk.statistics.widen(column, values);
  if (column.physical == Physical::boolean) {
    append_booleans(values, page);
  } else if (!page.empty()) {
    page += values;
  }
  return add_page(page.empty() ? values : page, kDataPage, entries, kPlain, chunk);
}

Status Writer::add_page(std::string_view page, int32_t type, size_t count, int32_t encoding, Chunk& chunk) {
  if (page.size() > LZ4_MAX_INPUT_SIZE)
    return Error(ErrorCode::limit_exceeded, "a row is too large for Parquet");
  TRY_ASSIGN(const std::string compressed, compress_page(page, codec_, codecs_));
  std::string& out = *chunk.pages.emplace(type == kDataPage ? chunk.pages.end() : chunk.pages.begin());
  {
    ThriftStruct header(out);
    header.i32(1, type);
    header.i32(2, static_cast<int32_t>(page.size()));
    header.i32(3, static_cast<int32_t>(compressed.size()));
    ThriftStruct details = header.child(type == kDataPage ? 5 : 7);
    details.i32(1, static_cast<int32_t>(count));
    details.i32(2, encoding);
    if (type == kDataPage) {
      details.i32(3, kRle);
      details.i32(4, kRle);
    }
  }
  chunk.inflated_bytes += static_cast<int64_t>(out.size() + page.size());
  out += compressed;
  chunk.statistics.bytes += std::ssize(out);
  return {};
}

/// The ColumnChunk for pages that begin at position_.
void Writer::describe(const Column& column, const Chunk& chunk, size_t dictionary_bytes) {
  const Statistics& counted = chunk.statistics;
  ThriftStruct outer(row_groups_);
  outer.i64(2, 0);
  ThriftStruct metadata = outer.child(3);
  metadata.i32(1, static_cast<int32_t>(column.physical));
  metadata.list(2, ThriftStruct::kI32, dictionary_bytes > 0 ? 3 : 2);
  for (const int32_t encoding : {kPlain, kRle}) append_varint(zigzag(encoding), row_groups_);
  if (dictionary_bytes > 0) append_varint(zigzag(kRleDictionary), row_groups_);
  metadata.list(3, ThriftStruct::kBinary, column.path.size());
  for (const std::string& name : column.path) ThriftStruct::append_binary(name, row_groups_);
  metadata.i32(4, codec_number(codec_));
  metadata.i64(5, counted.entries);
  metadata.i64(6, chunk.inflated_bytes);
  metadata.i64(7, counted.bytes);
  metadata.i64(9, position_ + static_cast<int64_t>(dictionary_bytes));
  if (dictionary_bytes > 0) metadata.i64(11, position_);
  ThriftStruct statistics = metadata.child(12);
  statistics.i64(3, counted.nulls);
  if (!counted.has_bounds() || std::max(counted.min->size(), counted.max->size()) > kBoundBytesMax) return;
  statistics.binary(5, *counted.max);
  statistics.binary(6, *counted.min);
}

void Writer::emit(std::string_view bytes, std::string& out) {
  out += bytes;
  position_ += static_cast<int64_t>(bytes.size());
}

Status Writer::end_row_group(std::string& out) {
  if (position_ == 0) emit(kMagic, out);
  if (group_rows_ == 0) return {};
  ASSERT(chunks_.size() == layout_.columns().size());
  ThriftStruct group(row_groups_);
  group.list(1, ThriftStruct::kStruct, chunks_.size());
  statistics_.resize(chunks_.size());
  size_t bytes = out.size();
  for (size_t i = 0; i < chunks_.size(); ++i) {
    Chunk& chunk = chunks_[i];
    const Column& column = layout_.columns()[i];
    TRY(end_page(column, chunk, true));
    if (const Dictionary& dictionary = chunk.dictionary; dictionary.size() > 0) {
      TRY(add_page(dictionary.values(), kDictionaryPage, dictionary.size(), kPlain, chunk));
      chunk.statistics.widen(column, dictionary.values());
    }
    statistics_[i].add(column, chunk.statistics);
    bytes += static_cast<size_t>(chunk.statistics.bytes) + kColumnFooterBytes;
  }
  out.reserve(bytes + row_groups_.size());
  int64_t inflated_bytes = 0;
  for (size_t i = 0; i < chunks_.size(); ++i) {
    const Chunk chunk = std::move(chunks_[i]);
    describe(layout_.columns()[i], chunk, chunk.dictionary.size() > 0 ? chunk.pages[0].size() : 0);
    for (const std::string& page : chunk.pages) emit(page, out);
    inflated_bytes += chunk.inflated_bytes;
  }
  ASSERT(out.size() + chunks_.size() * kColumnFooterBytes == bytes);
  group.i64(2, inflated_bytes);
  group.i64(3, group_rows_);
  ++row_group_count_;
  file_rows_ += std::exchange(group_rows_, 0);
  chunks_ = std::vector<Chunk>();
  held_bytes_ = 0;
  return {};
}

Status Writer::finish(std::string& out) {
  TRY(end_row_group(out));
  ASSERT(group_rows_ == 0 && (row_group_count_ == 0) == (file_rows_ == 0));
  const size_t start = out.size();
  {
    ThriftStruct footer(out);
    footer.i32(1, 1);
    footer.list(2, ThriftStruct::kStruct, layout_.element_count()) += layout_.elements();
    footer.i64(3, file_rows_);
    footer.list(4, ThriftStruct::kStruct, row_group_count_) += row_groups_;
    // Java ignores statistics unless it can parse this text.
    footer.binary(6, "millrace version 1.0.0 (build 0)");
    // TYPE_ORDER for each column; without it the minimum and the maximum have no meaning.
    footer.list(7, ThriftStruct::kStruct, layout_.columns().size());
    for (size_t i = 0; i < layout_.columns().size(); ++i) ThriftStruct(out).child(1);
  }
  out += plain_of(static_cast<uint32_t>(out.size() - start));
  out += kMagic;
  return {};
}

}  // namespace millrace::connectors::parquet
