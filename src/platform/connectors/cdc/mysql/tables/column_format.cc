#include "platform/connectors/cdc/mysql/tables/column_format.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>

#include "base/binary/byte_reader.h"
#include "base/strings/hex.h"
#include "base/strings/text.h"
#include "platform/connectors/cdc/mysql/tables/charset.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/tokens.h"
#include "platform/serde/time/time.h"

namespace millrace::connectors::cdc::mysql {
namespace {

constexpr int64_t kMicrosOfSecond = 1'000'000, kMicrosOfDay = 86'400 * kMicrosOfSecond;

Error not_of_type() {
  return Error(ErrorCode::invalid_record, "the value does not have the column's type");
}

std::optional<int64_t> days_of(const CivilTime& time) {
  return time.year < 0 ? std::nullopt : serde::days_of_date(time.year, time.month, time.day);
}

/// Takes up to nine digits and the character after them.
int32_t take_time_part(std::string_view& text) {
  int32_t number = 0;
  size_t size = 0;
  for (; size < text.size() && size < 9 && text[size] >= '0' && text[size] <= '9'; ++size)
    number = number * 10 + (text[size] - '0');
  text.remove_prefix(std::min(text.size(), size + 1));
  return number;
}

/// "838:59:59.5"
int64_t micros_of_clock(std::string_view text) {
  int64_t seconds = 0;
  for (int part = 0; part < 3; ++part) seconds = seconds * 60 + take_time_part(text);
  const size_t digits = text.size();
  int64_t micros = take_time_part(text);
  for (size_t i = digits; i < 6; ++i) micros *= 10;
  return seconds * kMicrosOfSecond + micros;
}

CivilTime civil_of_text(std::string_view text) {
  return {take_time_part(text), take_time_part(text), take_time_part(text), micros_of_clock(text)};
}

ByteView zero_padded(ByteView data, size_t width, Arena& arena) {
  if (data.size() >= width) return data;
  const MutableByteView whole = arena.allocate(width);
  std::fill(std::ranges::copy(data, whole.begin()).out, whole.end(), uint8_t{0});
  return whole;
}

Value bits_value(uint64_t bits, uint32_t width, Arena& arena) {
  if (width == 1) return Value::boolean(bits != 0);
  const MutableByteView bytes = arena.allocate((width + 7) / 8);
  for (uint8_t& byte : bytes) byte = static_cast<uint8_t>(std::exchange(bits, bits >> 8));
  return Value::bytes(bytes);
}

template <class Number>
Number little_endian_at(ByteView data, size_t at) {
  static_assert(std::endian::native == std::endian::little);
  Number number;
  std::memcpy(&number, data.data() + at, sizeof number);
  return number;
}

/// The SRID, and then Well-Known Binary, which both servers store in little-endian order.
Result<Value> geometry_value(ByteView data, bool is_point, Arena& arena) {
  // Empty in a NOT NULL column that was added to existing rows.
  if (data.empty())
    return is_point ? arena.record({Value::real(0), Value::real(0), Value(), Value()}) : Value();
  if (data.size() < (is_point ? 25 : 9)) return not_of_type();
  const auto number = little_endian_at<int32_t>(data, 0);
  const Value wkb = Value::bytes(data.subspan(4)), srid = number == 0 ? Value() : Value::integer(number);
  if (!is_point) return arena.record({wkb, srid, Value()});
  return arena.record({Value::real(little_endian_at<double>(data, 9)),
                       Value::real(little_endian_at<double>(data, 17)), wkb, srid});
}

/// As MariaDB prints it. Unlike RFC 5952, it also shortens a single group of zeros.
Value address_value(ByteView data, Arena& arena) {
  fmt::memory_buffer text;
  const auto out = std::back_inserter(text);
  const size_t groups = data.size() == 16 ? 8 : 0;
  const auto group = [&](size_t i) { return data[2 * i] << 8 | data[2 * i + 1]; };
  size_t gap = 0, gap_size = 0;
  for (size_t i = 0, run = 0; i < groups; ++i) {
    run = group(i) == 0 ? run + 1 : 0;
    if (run > gap_size) gap = i + 1 - (gap_size = run);
  }
  const bool ends_in_ipv4 =
      groups == 0 || (gap == 0 && (gap_size == 6 || (gap_size == 5 && group(5) == 0xffff)));
  for (size_t i = 0; i < groups - (groups > 0 && ends_in_ipv4 ? 2 : 0); ++i) {
    if (i < gap || i >= gap + gap_size) {
      fmt::format_to(out, "{:x}{}", group(i), i < 7 ? ":" : "");
    } else if (i == gap) {
      fmt::format_to(out, "{}", i == 0 ? "::" : ":");
    }
  }
  if (ends_in_ipv4) fmt::format_to(out, "{}", fmt::join(data.last(4), "."));
  return arena.string({text.data(), text.size()});
}

Value json_without_blanks(std::string_view text, Arena& arena) {
  const MutableByteView out = arena.allocate(text.size());
  size_t size = 0;
  while (!text.empty()) {
    for (const uint8_t byte : as_bytes(serde::take_json_token(text))) out[size++] = byte;
  }
  return Value::string(valid_utf8(as_text(out.first(size)), arena));
}

Result<Value> decimal_of_cell(std::string_view text, Arena& arena) {
  if (text.empty() || text.size() > 18) return serde::decimal_from_text(text, arena);
  const bool is_negative = take_prefix(text, "-");
  int64_t unscaled = 0;
  size_t scale = 0;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '.') {
      scale = text.size() - i - 1;
    } else if (text[i] >= '0' && text[i] <= '9') {
      unscaled = unscaled * 10 + (text[i] - '0');
    } else {
      return not_of_type();
    }
  }
  return Value::decimal(is_negative ? -unscaled : unscaled, static_cast<int16_t>(scale));
}

}  // namespace

Result<Value> ColumnFormat::of_integer(uint64_t bits, Arena& arena) const {
  const auto number = static_cast<int64_t>(bits);
  if (is_boolean) {
    if (bits > 1) TRY(form.lose("a BOOLEAN that is neither 0 nor 1", ""));
    return Value::boolean(bits != 0);
  }
  if (form.schema->logical != serde::Logical::decimal) {
    if (is_unsigned && number < 0)
      TRY(form.lose("a BIGINT UNSIGNED of 2^63 or more", "set bigint.unsigned.handling.mode=precise, or "));
    return Value::integer(number);
  }
  if (number >= 0) return Value::decimal(number, 0);
  const MutableByteView wide = arena.allocate(9);
  for (size_t i = wide.size(); i-- > 0; bits >>= 8) wide[i] = static_cast<uint8_t>(bits);
  return Value::wide_decimal(wide, 0);
}

Result<Value> ColumnFormat::of_civil(CivilTime time, Arena& arena) const {
  const std::optional<int64_t> days = days_of(time);
  if (!days) {
    TRY(form.lose("a zero date, or a date that the calendar does not have", ""));
    return is_nullable ? Value() : form.apply(Value::integer(0), arena);
  }
  return form.apply(Value::integer(kind == ColumnKind::date ? *days : *days * kMicrosOfDay + time.micros),
                    arena);
}

Result<Value> ColumnFormat::of_timestamp(int64_t unix_micros, Arena& arena) const {
  if (unix_micros != 0) return zoned_timestamp(unix_micros, digits, arena);
  TRY(form.lose("a zero date", ""));
  return is_nullable ? Value() : Value::string("1970-01-01T00:00:00Z");
}

Result<Value> ColumnFormat::of_labels(uint64_t number, Arena& arena) const {
  const bool is_set = kind == ColumnKind::set;
  if ((is_set ? static_cast<uint64_t>(std::bit_width(number)) : number) > labels.size())
    return Error(ErrorCode::invalid_record, "the value is beyond the labels of the column");
  if (number == 0) return Value::string("");
  if (true_label) {
    std::string text;
    for (size_t i = 0; i < labels.size(); ++i) {
      if (is_set ? (number >> (i % 64) & 1) == 0 : number != i + 1) continue;
      TRY_ASSIGN(const std::string label, true_label(i));
      text += text.empty() ? label : "," + label;
    }
    return arena.string(text);
  }
  // Copied, because a record can outlive the definition.
  if (!is_set) return arena.string(labels[number - 1]);
  size_t size = 0;
  for (uint64_t rest = number; rest != 0; rest &= rest - 1)
    size += labels[static_cast<size_t>(std::countr_zero(rest))].size() + 1;
  char* const start = reinterpret_cast<char*>(arena.allocate(size).data());
  char* out = start;
  for (uint64_t rest = number; rest != 0; rest &= rest - 1) {
    if (out != start) *out++ = ',';
    out = std::ranges::copy(labels[static_cast<size_t>(std::countr_zero(rest))], out).out;
  }
  return Value::string({start, out});
}

Result<Value> ColumnFormat::of_bytes(ByteView data, Arena& arena) const {
  switch (kind) {
    case ColumnKind::text:
    case ColumnKind::enumeration:
    case ColumnKind::set: {
      std::string_view text =
          charset ? charset->to_utf8(as_text(data), arena) : valid_utf8(as_text(data), arena);
      if (is_char) text = text.substr(0, text.find_last_not_of(' ') + 1);
      return Value::string(text);
    }
    case ColumnKind::binary:
      return form.apply(Value::bytes(zero_padded(data, width, arena)), arena);
    case ColumnKind::bit:
      return bits_value(big_endian(data), width, arena);
    case ColumnKind::geometry:
      return geometry_value(data, is_point, arena);
    case ColumnKind::vector: {
      const std::span<Value> items = arena.values(data.size() / sizeof(float));
      for (size_t i = 0; i < items.size(); ++i)
        items[i] = Value::real(static_cast<double>(little_endian_at<float>(data, i * sizeof(float))));
      return Value::array(items);
    }
    case ColumnKind::uuid:
      return arena.string(UuidText(zero_padded(data, 16, arena).first(16)).view());
    case ColumnKind::inet4:
    case ColumnKind::inet6:
      return address_value(zero_padded(data, kind == ColumnKind::inet4 ? 4 : 16, arena), arena);
    default:
      return not_of_type();
  }
}

Result<Value> ColumnFormat::of_text(std::string_view text, Arena& arena) const {
  switch (kind) {
    case ColumnKind::integer:
    case ColumnKind::year:
    case ColumnKind::bit: {
      const bool is_negative = take_prefix(text, "-");
      const std::optional<uint64_t> number = parse_integer<uint64_t>(text);
      if (!number) return not_of_type();
      return kind == ColumnKind::bit ? bits_value(*number, width, arena)
                                     : of_integer(is_negative ? -*number : *number, arena);
    }
    case ColumnKind::float32:
    case ColumnKind::float64: {
      double number = 0;
      if (std::from_chars(text.data(), text.data() + text.size(), number).ec != std::errc())
        return not_of_type();
      return of_real(kind == ColumnKind::float32 ? static_cast<double>(static_cast<float>(number)) : number);
    }
    case ColumnKind::decimal: {
      TRY_ASSIGN(const Value number, decimal_of_cell(text, arena));
      return of_decimal(number, arena);
    }
    case ColumnKind::date:
    case ColumnKind::datetime:
      return of_civil(civil_of_text(text), arena);
    case ColumnKind::time:
      return of_time(take_prefix(text, "-") ? -micros_of_clock(text) : micros_of_clock(text), arena);
    case ColumnKind::timestamp: {
      const CivilTime time = civil_of_text(text);
      return of_timestamp(days_of(time).value_or(0) * kMicrosOfDay + time.micros, arena);
    }
    case ColumnKind::json:
      return json_without_blanks(text, arena);
    case ColumnKind::uuid:
    case ColumnKind::inet4:
    case ColumnKind::inet6:
      return arena.string(text);
    default:
      return of_bytes(arena.bytes(as_bytes(text)).as_bytes(), arena);
  }
}

}  // namespace millrace::connectors::cdc::mysql
