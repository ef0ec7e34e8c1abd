// The numbers in brackets are the field ids of parquet.thrift.
#include "platform/connectors/parquet/reader.h"

#include <fmt/format.h>
#include <lz4.h>

#include <deque>

#include "platform/connectors/formats/deflate.h"
#include "platform/connectors/parquet/encoding.h"
#include "platform/connectors/parquet/thrift.h"
#include "record/codec.h"

namespace millrace::connectors::parquet {
namespace {

using serde::Value;

/// Of a footer or a page. DuckDB writes pages of up to 100 MB.
constexpr uint64_t kPieceBytesMax = 128 << 20;
/// DuckDB writes a column of a row group as one page. Each value takes up to 32 bytes here.
constexpr uint64_t kPageValuesMax = 16 << 20;
constexpr uint64_t kTailBytes = 128 << 10;
constexpr uint64_t kWindowBytes = 4 << 20;
constexpr uint64_t kPageHeaderBytesMax = 64 << 10;

Error unreadable(std::string_view why) {
  return {ErrorCode::corrupt, fmt::format("the Parquet file cannot be read: {}", why)};
}

uint64_t size_of(const ThriftValue& value) {
  return static_cast<uint64_t>(value.number);
}

/// Appends `count` numbers of up to 64 bits.
void unpack(ByteReader& input, uint64_t width, uint64_t count, std::vector<uint64_t>& out) {
  const ByteView bytes = input.bytes((count * width + 7) / 8);
  for (uint64_t i = 0, bit = 0; i < count && input.ok(); ++i) {
    uint64_t number = 0;
    for (uint64_t have = 0; have < width;) {
      const uint64_t step = std::min(8 - bit % 8, width - have);
      number |= (uint64_t{bytes[bit / 8]} >> bit % 8 & ((1u << step) - 1)) << have;
      have += step;
      bit += step;
    }
    out.push_back(number);
  }
}

/// The hybrid of run lengths and packed bits. Returns fewer than `count` numbers if it is damaged.
std::vector<uint64_t> read_hybrid(ByteReader input, uint64_t width, uint64_t count) {
  std::vector<uint64_t> out;
  while (out.size() < count && width <= 32 && input.ok()) {
    const uint64_t head = input.varint(), left = count - out.size(), length = std::min(head >> 1, left);
    if (head & 1) {
      unpack(input, width, std::min(length * 8, left), out);
    } else if (const uint64_t number = input.little_endian((width + 7) / 8); input.ok()) {
      out.insert(out.end(), length, number);
    }
  }
  return out;
}

/// DELTA_BINARY_PACKED. Returns `count` numbers, also if `input` fails.
std::vector<uint64_t> read_deltas(ByteReader& input, uint64_t count) {
  const uint64_t block = input.varint(), parts = input.varint();
  if (input.varint() != count || parts == 0 || block < parts || block > 65536) input.fail();
  std::vector<uint64_t> out{static_cast<uint64_t>(input.signed_varint())};
  while (out.size() < count && input.ok()) {
    const auto least = static_cast<uint64_t>(input.signed_varint());
    size_t at = out.size();
    for (const uint8_t width : input.bytes(parts)) {
      if (out.size() >= count) break;
      width <= 64 ? unpack(input, width, block / parts, out) : input.fail();
    }
    for (; at < out.size(); ++at) out[at] += out[at - 1] + least;
  }
  out.resize(count);
  return out;
}

struct Leaf {
  size_t index = 0;  // among the columns of a row group
  Physical physical = Physical::bytes;
  uint64_t fixed_bytes = 0;
  bool optional = false;
};

Result<std::optional<Leaf>> find_leaf(std::span<const ThriftValue> schema, const WantedColumn& wanted) {
  size_t index = 0;
  uint64_t nested = 0;  // the elements that still belong to a group
  for (const ThriftValue& element : schema.subspan(schema.empty() ? 0 : 1)) {
    const uint64_t children = size_of(element[5]);
    if (nested > 0) {
      --nested;
    } else if (element[9].id != 0 ? element[9].number == wanted.field_id : element[4].bytes == wanted.name) {
      const int64_t type = element[1].number, converted = element[6].number;
      const ThriftValue& unit = element[10][element[10][7].id != 0 ? 7 : 8][2];
      const bool other_unit = converted == 7 || converted == 9 || (unit.id != 0 && unit[2].id == 0);
      if (children > 0 || element[3].number > 1 || type < 0 || type > 7 || type == 3 || other_unit)
        return unreadable(fmt::format("its column {} has a type that is not supported", wanted.name));
      return std::optional(
          Leaf{index, static_cast<Physical>(type), size_of(element[2]), element[3].number == 1});
    }
    nested += children;
    if (children == 0) ++index;
  }
  if (wanted.may_be_missing) return std::optional<Leaf>();
  return unreadable(fmt::format("it has no column {}", wanted.name));
}

Value number_of(Physical physical, uint64_t bits) {
  if (physical == Physical::float32)
    return Value::real(static_cast<double>(std::bit_cast<float>(static_cast<uint32_t>(bits))));
  if (physical == Physical::float64) return Value::real(std::bit_cast<double>(bits));
  return Value::integer(physical == Physical::int32 ? static_cast<int32_t>(bits)
                                                    : static_cast<int64_t>(bits));
}

/// The values of one column of a row group.
class ColumnCursor {
 public:
  ColumnCursor(const ReadRange& read, Leaf leaf, const ThriftValue& metadata, record::Codecs& codecs)
      : read_(read),
        codecs_(codecs),
        leaf_(leaf),
        codec_(metadata[4].number),
        position_(size_of(metadata[metadata[11].number > 0 ? 11 : 9])),
        unread_bytes_(size_of(metadata[7])) {}

  Status next(Value& out) {
    while (taken_ == values_.size()) TRY(read_page());
    out = values_[taken_++];
    return {};
  }

 private:
  /// Makes `ahead_` this long, if the column has enough left.
  Status fill(uint64_t bytes) {
    if (ahead_.rest().size() >= bytes || unread_bytes_ == 0) return {};
    const uint64_t size = std::min(unread_bytes_, std::max(bytes, kWindowBytes));
    TRY_ASSIGN(const std::string more, read_(position_, size));
    position_ += size;
    unread_bytes_ -= size;
    ahead_.replace_rest(window_ = std::string(ahead_.rest_as_text()) + more);
    return {};
  }

  Result<std::string> inflate(std::string_view bytes, uint64_t size) {
    if (codec_ == 0 || bytes.empty()) return std::string(bytes);
    if (codec_ == 7) {
      std::string out(size, '\0');
      const int made = LZ4_decompress_safe(bytes.data(), out.data(), static_cast<int>(bytes.size()),
                                           static_cast<int>(size));
      out.resize(static_cast<size_t>(std::max(made, 0)));
      return out;
    }
    if (codec_ != 1 && codec_ != 2 && codec_ != 6)
      return unreadable("its codec is none of Snappy, gzip, zstd and LZ4_RAW");
    using enum record::Codec;
    const Result<Bytes> out = codecs_.decompress(codec_ == 1   ? snappy
                                                 : codec_ == 2 ? gzip
                                                               : zstd,
                                                 as_bytes(bytes), kPieceBytesMax);
    if (!out) return unreadable(out.error().message);
    return std::string(as_text(*out));
  }

  Status read_page() {
    values_.clear();
    taken_ = 0;
    arena_.reset();
    TRY(fill(kPageHeaderBytesMax));
    const ThriftValue header = ThriftValue::read(ahead_);
    const int64_t type = header[1].number;
    const ThriftValue& details = header[type == kDataPage ? 5 : type == kDictionaryPage ? 7 : 8];
    const uint64_t count = size_of(details[1]);
    if (std::max(size_of(header[2]), size_of(header[3])) > kPieceBytesMax || count > kPageValuesMax)
      return unreadable("a page is too large");
    TRY(fill(size_of(header[3])));
    ByteReader input{ahead_.text(size_of(header[3]))};
    if (!ahead_.ok()) return unreadable("a column ends early");
    if (header[4].id != 0 && static_cast<uint32_t>(header[4].number) != crc32_of(input.rest_as_text()))
      return unreadable("the checksum of a page is wrong");
    if (count == 0) return {};

    std::string_view levels;
    if (type == kDataPageV2) {
      input.text(size_of(details[6]));
      levels = input.text(size_of(details[5]));
    }
    if (type != kDataPageV2 || details[7].id == 0 || details[7].number != 0) {
      std::string& page = type == kDictionaryPage ? dictionary_page_ : page_;
      TRY_ASSIGN(page, inflate(input.rest_as_text(), size_of(header[2])));
      input.replace_rest(page);
    }
    if (type == kDictionaryPage) {
      TRY(decode(input, kPlain, count));
      dictionary_ = std::exchange(values_, {});
      return {};
    }
    const int64_t encoding = details[type == kDataPage ? 2 : 4].number;
    if (!leaf_.optional) return decode(input, encoding, count);
    if (type == kDataPage && details[3].number == kRle) levels = input.text(input.little_endian(4));
    const std::vector<uint64_t> defined = read_hybrid(ByteReader(levels), 1, count);
    if (defined.size() != count) return unreadable("the levels of a page are damaged");
    auto present = static_cast<size_t>(std::ranges::count(defined, 1u));
    if (present > 0) TRY(decode(input, encoding, present));
    values_.resize(count);
    for (size_t i = count; i-- > 0;) values_[i] = defined[i] == 1 ? values_[--present] : Value();
    return {};
  }

  /// Fills `values_`.
  Status decode(ByteReader input, int64_t encoding, uint64_t count) {
    const Physical physical = leaf_.physical;
    const bool is_bytes = physical == Physical::bytes || physical == Physical::fixed;
    std::vector<uint64_t> numbers;
    if (encoding == kPlainDictionary || encoding == kRleDictionary) {
      const uint64_t width = input.little_endian(1);
      for (const uint64_t index : read_hybrid(input, width, count)) {
        if (index < dictionary_.size()) values_.push_back(dictionary_[index]);
      }
    } else if (encoding == kPlain && is_bytes) {
      while (values_.size() < count && input.ok()) {
        const uint64_t size = physical == Physical::fixed ? leaf_.fixed_bytes : input.little_endian(4);
        values_.push_back(Value::bytes(input.bytes(size)));
      }
    } else if (encoding == kPlain) {
      unpack(input,
             physical == Physical::boolean                                  ? 1
             : physical == Physical::int32 || physical == Physical::float32 ? 32
                                                                            : 64,
             count, numbers);
    } else if (encoding == kRle && physical == Physical::boolean) {
      numbers = read_hybrid(ByteReader(input.bytes(input.little_endian(4))), 1, count);
    } else if (encoding == kDeltaPacked && !is_bytes) {
      numbers = read_deltas(input, count);
    } else if ((encoding == kDeltaLengths || encoding == kDeltaBytes) && is_bytes) {
      decode_suffixes(input,
                      encoding == kDeltaBytes ? read_deltas(input, count) : std::vector<uint64_t>(count));
    } else {
      return unreadable(fmt::format("its encoding {} is not supported", encoding));
    }
    for (const uint64_t bits : numbers) values_.push_back(number_of(physical, bits));
    return !input.ok() || values_.size() != count ? unreadable("a page is damaged") : Status();
  }

  /// Each value begins with `shared` bytes of the one before it.
  void decode_suffixes(ByteReader& input, const std::vector<uint64_t>& shared) {
    const std::vector<uint64_t> sizes = read_deltas(input, shared.size());
    std::string value;
    for (size_t i = 0, total = 0; i < sizes.size() && shared[i] <= value.size() && total <= kPieceBytesMax;
         ++i) {
      value.resize(shared[i]);
      value += input.text(sizes[i]);
      values_.push_back(arena_.bytes(as_bytes(value)));
      total += value.size();
    }
  }

  const ReadRange& read_;
  record::Codecs& codecs_;
  const Leaf leaf_;
  const int64_t codec_;
  uint64_t position_;
  uint64_t unread_bytes_;
  std::string window_;
  ByteReader ahead_{};  // the end of window_
  std::string dictionary_page_;
  std::vector<Value> dictionary_;
  std::string page_;
  serde::Arena arena_;
  std::vector<Value> values_;  // of the page
  size_t taken_ = 0;
};

}  // namespace

Status read_columns(const ReadRange& read, uint64_t file_bytes, std::span<const WantedColumn> columns,
                    const std::function<void(std::span<const Value>)>& visit) {
  ASSERT(!columns.empty());
  if (file_bytes < 12) return unreadable("it is too short");
  // One request is enough for a small file.
  const uint64_t tail_start = file_bytes - std::min(file_bytes, kTailBytes);
  TRY_ASSIGN(const std::string tail, read(tail_start, file_bytes - tail_start));
  if (tail.size() != file_bytes - tail_start || !tail.ends_with(kMagic))
    return unreadable("it has another format or size, or is encrypted");
  const ReadRange read_exactly = [&](uint64_t position, uint64_t size) -> Result<std::string> {
    if (size == 0 || size > std::min(file_bytes, kPieceBytesMax) || position > file_bytes - size)
      return unreadable("an offset points outside the file");
    if (position >= tail_start) return tail.substr(position - tail_start, size);
    TRY_ASSIGN(std::string bytes, read(position, size));
    if (bytes.size() != size) return unreadable("it ends early");
    return bytes;
  };
  const uint64_t footer_size = load_native<uint32_t>(&tail[tail.size() - 8]);
  TRY_ASSIGN(const std::string footer_bytes, read_exactly(file_bytes - 8 - footer_size, footer_size));
  ByteReader input{footer_bytes};
  const ThriftValue footer = ThriftValue::read(input);
  if (!input.ok()) return unreadable("its footer is damaged or too large");

  std::vector<std::optional<Leaf>> leaves;
  for (const WantedColumn& column : columns) {
    TRY_ASSIGN(leaves.emplace_back(), find_leaf(footer[2].items, column));
  }
  record::Codecs codecs;
  std::vector<Value> row(columns.size());
  for (const ThriftValue& group : footer[4].items) {
    std::deque<std::optional<ColumnCursor>> cursors;
    for (const std::optional<Leaf>& leaf : leaves) {
      cursors.emplace_back();
      if (!leaf) continue;
      if (leaf->index >= group[1].items.size()) return unreadable("a row group lacks a column");
      cursors.back().emplace(read_exactly, *leaf, group[1].items[leaf->index][3], codecs);
    }
    // Without a column to read, nothing else would limit the number of rows that the footer claims.
    if (std::ranges::none_of(leaves, [](const auto& leaf) { return leaf.has_value(); }))
      return unreadable("it has none of the table's columns");
    for (int64_t left = group[3].number; left > 0; --left) {
      for (size_t i = 0; i < row.size(); ++i) {
        if (cursors[i]) TRY(cursors[i]->next(row[i]));
      }
      visit(row);
    }
  }
  return {};
}

}  // namespace millrace::connectors::parquet
