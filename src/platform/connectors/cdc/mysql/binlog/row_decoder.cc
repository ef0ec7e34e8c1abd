#include "platform/connectors/cdc/mysql/binlog/row_decoder.h"

#include <bit>

#include "platform/connectors/cdc/mysql/binlog/binary_json.h"
#include "platform/connectors/cdc/mysql/binlog/packed_decimal.h"

namespace millrace::connectors::cdc::mysql {
namespace {

constexpr int64_t kMicrosPerSecond = 1'000'000;
/// Of the last digit of a fraction with so many digits.
constexpr int64_t kMicrosPerUnit[] = {1'000'000, 100'000, 10'000, 1000, 100, 10, 1};

bool has_bit(ByteView bits, size_t index) {
  return (bits[index / 8] >> index % 8 & 1) != 0;
}

int64_t clock_micros(uint64_t hours, uint64_t minutes, uint64_t seconds) {
  return static_cast<int64_t>((hours * 60 + minutes) * 60 + seconds) * kMicrosPerSecond;
}

CivilTime civil_time(uint64_t year, uint64_t month, uint64_t day, int64_t micros) {
  return {static_cast<int32_t>(year % 100'000), static_cast<int32_t>(month), static_cast<int32_t>(day),
          micros};
}

// Since MySQL 5.6 a fraction has two digits in each byte, and all parts are big-endian.

int64_t fraction_micros(uint64_t fraction, size_t bytes) {
  return static_cast<int64_t>(fraction) * kMicrosPerUnit[2 * bytes];
}

/// 10 bits of hours, 6 of minutes, 6 of seconds and the fraction, as one signed number with the first bit inverted.
int64_t time_micros(ByteView data) {
  const size_t fraction_bytes = data.size() - 3;
  const int64_t number = static_cast<int64_t>(big_endian(data)) - (int64_t{1} << (8 * data.size() - 1));
  const auto magnitude = static_cast<uint64_t>(std::abs(number));
  const uint64_t clock = magnitude >> 8 * fraction_bytes;
  const int64_t micros = clock_micros(clock >> 12 & 1023, clock >> 6 & 63, clock & 63) +
                         fraction_micros(magnitude - (clock << 8 * fraction_bytes), fraction_bytes);
  return number < 0 ? -micros : micros;
}

/// 1 bit that is set, 17 of 13 * year + month, 5 of days, 5 of hours, 6 of minutes and 6 of seconds.
CivilTime datetime_parts(ByteView data) {
  const uint64_t bits = big_endian(data.first(5)), months = bits >> 22 & 0x1FFFF;
  return civil_time(months / 13, months % 13, bits >> 17 & 31,
                    clock_micros(bits >> 12 & 31, bits >> 6 & 63, bits & 63) +
                        fraction_micros(big_endian(data.subspan(5)), data.size() - 5));
}

// The older forms are decimal digits, little-endian. With a fraction, which only MariaDB has there, they count its
// units, big-endian.

int64_t decimal_clock_micros(uint64_t digits) {
  return clock_micros(digits / 10'000, digits / 100 % 100, digits % 100);
}

int64_t old_time_micros(ByteView data, size_t digits) {
  constexpr int64_t kZeroMicros = 839 * 3600 * kMicrosPerSecond;
  if (digits > 0) return static_cast<int64_t>(big_endian(data)) * kMicrosPerUnit[digits] - kZeroMicros;
  const int64_t number = sign_extended(little_endian(data), 3);
  return decimal_clock_micros(static_cast<uint64_t>(std::abs(number))) * (number < 0 ? -1 : 1);
}

CivilTime old_datetime_parts(ByteView data, size_t digits) {
  if (digits == 0) {
    const uint64_t number = little_endian(data), date = number / 1'000'000;
    return civil_time(date / 10'000, date / 100 % 100, date % 100, decimal_clock_micros(number % 1'000'000));
  }
  constexpr uint64_t kMicrosPerDay = 86'400 * kMicrosPerSecond;
  const uint64_t micros = big_endian(data) * static_cast<uint64_t>(kMicrosPerUnit[digits]);
  const uint64_t days = micros / kMicrosPerDay;
  return civil_time(days / 32 / 13, days / 32 % 13, days % 32, static_cast<int64_t>(micros % kMicrosPerDay));
}

/// `digits` are those that the fraction counts.
int64_t timestamp_micros(ByteView data, size_t digits) {
  return static_cast<int64_t>(big_endian(data.first(4))) * kMicrosPerSecond +
         static_cast<int64_t>(big_endian(data.subspan(4))) * kMicrosPerUnit[digits];
}

/// The greatest BIGINT UNSIGNED, or the greatest TIMESTAMP(6): in 2038, and since MariaDB 11.5 in 2106.
bool is_open_row_end(ByteView data) {
  return data.size() == 8 ? big_endian(data) == UINT64_MAX
                          : data.size() == 7 && (big_endian(data) | uint64_t{1} << 55) == 0xFFFFFFFF'0F423F;
}

}  // namespace

std::optional<RowDecoder::Column> RowDecoder::column_of(MappedColumn mapped, const ColumnFormat& format) {
  using enum Encoding;
  const auto first = static_cast<uint8_t>(mapped.metadata),
             second = static_cast<uint8_t>(mapped.metadata >> 8);
  const auto fixed = [](Encoding encoding, size_t size, uint8_t digits = 0, uint8_t precision = 0) {
    return size == 0 ? std::optional<Column>()
                     : Column{encoding, false, static_cast<uint16_t>(size), precision, digits};
  };
  const auto sized = [](Encoding encoding, int length_bytes) {
    return length_bytes < 1 || length_bytes > 4 ? std::optional<Column>()
                                                : Column{encoding, true, static_cast<uint16_t>(length_bytes)};
  };
  const auto fractional = [&](Encoding encoding, size_t size) {
    return fixed(encoding, first > 6 ? 0 : size + (first + 1U) / 2);
  };
  const auto old_digits = static_cast<uint8_t>(std::clamp(format.digits, 0, 6));
  switch (mapped.type) {
    case 1:
    case 2:
      return fixed(integer, mapped.type);
    case 9:
      return fixed(integer, 3);
    case 3:
      return fixed(integer, 4);
    case 8:
      return fixed(integer, 8);
    case 4:
      return fixed(float32, 4);
    case 5:
      return fixed(float64, 8);
    case 246:
      return fixed(decimal, packed_decimal_size(first, second), second, first);
    case 13:
      return fixed(year, 1);
    case 10:
    case 14:
      return fixed(date, 3);
    case 19:
      return fractional(time, 3);
    case 18:
      return fractional(datetime, 5);
    case 17:
      return fractional(timestamp, 4);
    case 11:
      return fixed(old_time, std::array<size_t, 7>{3, 4, 4, 5, 5, 5, 6}[old_digits], old_digits);
    case 12:
      return fixed(old_datetime, std::array<size_t, 7>{8, 6, 6, 7, 7, 7, 8}[old_digits], old_digits);
    case 7:
      return fixed(old_timestamp, 4 + (old_digits + 1U) / 2, old_digits);
    case 16:  // BIT: the bits beyond whole bytes, and the whole bytes
      return fixed(bytes, second + (first > 0 ? 1U : 0U));
    case 15:
    case 253:
    case 141:
      return sized(mapped.type == 141 ? compressed : bytes, mapped.metadata > 255 ? 2 : 1);
    case 254:  // the real type, in which two inverted bits extend the length, and the length
      if (first == 247 || first == 248) return fixed(labels, second > 8 ? 0 : second);
      return sized(bytes, (first & 0x30) != 0x30 ? 2 : 1);
    case 242:
    case 252:
    case 255:
      return sized(bytes, first);
    case 140:
      return sized(compressed, first);
    case 245:
      return sized(json, first);
    default:
      return std::nullopt;
  }
}

Result<RowDecoder> RowDecoder::make(const TableMap& map, std::shared_ptr<const PreparedTable> table) {
  if (map.columns.size() != table->columns.size()) return malformed("the map of " + table->name.text());
  RowDecoder decoder;
  for (size_t i = 0; i < map.columns.size(); ++i) {
    const std::optional<Column> column = column_of(map.columns[i], table->columns[i]);
    if (!column)
      return Error(ErrorCode::invalid_record,
                   fmt::format("the column {}.{} has the type {}, which is not known", table->name.text(),
                               table->columns[i].name, map.columns[i].type));
    decoder.columns_.push_back(*column);
    if (column->encoding == Encoding::json) ++decoder.json_count_;
  }
  decoder.table_ = std::move(table);
  return decoder;
}

Status RowDecoder::check(const RowsEvent& event) const {
  if (event.column_count != columns_.size()) return malformed("a rows event of " + table_->name.text());
  // A column that only the second image lacks has not changed.
  for (size_t i = 0; i < columns_.size(); ++i) {
    if (!has_bit(event.present[0], i) && (table_->columns[i].index || table_->row_end == i))
      return Error(ErrorCode::not_found,
                   fmt::format("a change of {} lacks the column {}, because its session had a "
                               "binlog_row_image other than FULL",
                               table_->name.text(), table_->columns[i].name));
  }
  return {};
}

Result<RowDecoder::Decoded> RowDecoder::decode(const RowsEvent& event, ByteReader& rows, Arena& arena) {
  using enum Change::Operation;
  const size_t size = rows.rest().size();
  TRY_ASSIGN(const Image first, decode_image(event, nullptr, rows, arena));
  if (rows.rest().size() == size) return malformed("a row of " + table_->name.text());
  if (event.operation == insert) return Decoded{insert, {}, first.values, first.is_history};
  if (event.operation == remove) return Decoded{remove, first.values, {}, first.is_history};
  TRY_ASSIGN(const Image second, decode_image(event, &first, rows, arena));
  if (first.is_history) return Decoded{insert, {}, second.values, second.is_history};
  if (second.is_history) return Decoded{remove, first.values, {}};
  return Decoded{update, first.values, second.values, false, second.changes_reference};
}

Result<RowDecoder::Image> RowDecoder::decode_image(const RowsEvent& event, const Image* first,
                                                   ByteReader& rows, Arena& arena) {
  const ByteView present = event.present[first != nullptr ? 1 : 0];
  // A bit for each JSON column of the table.
  const bool has_partial_values = first != nullptr && event.is_partial && (take_packed(rows) & 1) != 0;
  const ByteView partial = rows.bytes(has_partial_values ? (json_count_ + 7) / 8 : 0);
  size_t present_count = 0;
  for (size_t i = 0; i < present.size(); ++i) {  // the bits after the last column can be set
    const size_t used = std::min<size_t>(8, columns_.size() - 8 * i);
    present_count += static_cast<size_t>(std::popcount(present[i] & ((1U << used) - 1)));
  }
  const ByteView nulls = rows.bytes((present_count + 7) / 8);
  if (!rows.ok()) return malformed("a row of " + table_->name.text());

  Image image = first != nullptr ? Image{arena.copy(first->values), first->is_history}
                                 : Image{arena.values(table_->row_size)};
  for (size_t i = 0, null_index = 0, json_index = 0; i < columns_.size(); ++i) {
    Column& column = columns_[i];
    const ColumnFormat& format = table_->columns[i];
    const bool is_partial =
        has_partial_values && column.encoding == Encoding::json && has_bit(partial, json_index++);
    if (format.is_referenced && first == nullptr) column.referenced.reset();
    if (!has_bit(present, i)) continue;
    const bool is_null = has_bit(nulls, null_index++);
    ByteView data;
    if (!is_null) data = rows.bytes(column.has_length ? rows.little_endian(column.size) : column.size);
    if (!rows.ok()) return malformed("a row of " + table_->name.text());
    if (table_->row_end == i) image.is_history = !is_open_row_end(data);
    if (format.is_referenced && first == nullptr && !is_null) column.referenced = data;
    // No child refers to a NULL.
    if (format.is_referenced && first != nullptr)
      image.changes_reference |= column.referenced ? is_null || !std::ranges::equal(*column.referenced, data)
                                                   : !has_bit(event.present[0], i);
    if (!format.index) continue;
    if (first == nullptr) column.first_image = data;
    const Result<Value> value = is_null      ? Value()
                                : is_partial ? json_value(column.first_image, data, arena)
                                             : decode_value(column, format, data, arena);
    if (!value.ok())
      return Error(value.code(),
                   fmt::format("column {}.{}: {}", table_->name.text(), format.name, value.error().message));
    image.values[*format.index] = *value;
  }
  return image;
}

Result<Value> RowDecoder::decode_value(const Column& column, const ColumnFormat& format, ByteView data,
                                       Arena& arena) {
  using enum Encoding;
  switch (column.encoding) {
    case integer: {
      const uint64_t bits = little_endian(data);
      return format.of_integer(
          format.is_unsigned ? bits : static_cast<uint64_t>(sign_extended(bits, data.size())), arena);
    }
    case float32:
      return ColumnFormat::of_real(
          static_cast<double>(std::bit_cast<float>(static_cast<uint32_t>(little_endian(data)))));
    case float64:
      return ColumnFormat::of_real(std::bit_cast<double>(little_endian(data)));
    case decimal: {
      TRY_ASSIGN(const Value number, unpack_decimal(data, column.precision, column.digits, arena));
      return format.of_decimal(number, arena);
    }
    case year:
      return ColumnFormat::of_year(data[0] == 0 ? 0 : 1900 + data[0]);
    case date: {
      const uint64_t bits = little_endian(data);
      return format.of_civil(civil_time(bits >> 9, bits >> 5 & 15, bits & 31, 0), arena);
    }
    case time:
      return format.of_time(time_micros(data), arena);
    case datetime:
      return format.of_civil(datetime_parts(data), arena);
    case timestamp:
      return format.of_timestamp(timestamp_micros(data, 2 * (data.size() - 4)), arena);
    case old_time:
      return format.of_time(old_time_micros(data, column.digits), arena);
    case old_datetime:
      return format.of_civil(old_datetime_parts(data, column.digits), arena);
    case old_timestamp:
      return format.of_timestamp(column.digits == 0
                                     ? static_cast<int64_t>(little_endian(data)) * kMicrosPerSecond
                                     : timestamp_micros(data, column.digits),
                                 arena);
    case labels:
      return format.of_labels(little_endian(data), arena);
    case bytes:
      return format.of_bytes(data, arena);
    case compressed: {
      Bytes buffer;
      TRY_ASSIGN(const ByteView plain, inflated(data, buffer));
      return format.of_bytes(arena.bytes(plain).as_bytes(), arena);
    }
    case json:
      break;
  }
  return json_value(data, {}, arena);
}

Result<Value> RowDecoder::json_value(ByteView document, ByteView changes, Arena& arena) {
  constexpr size_t kKeptBytesMax = 16 << 10;
  json_text_.clear();
  TRY(append_binary_json(document, changes, arena, json_text_));
  const Value text = arena.string(json_text_);
  if (json_text_.size() > kKeptBytesMax) std::string().swap(json_text_);
  return text;
}

}  // namespace millrace::connectors::cdc::mysql
