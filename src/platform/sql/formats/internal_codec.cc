// DataFormat::internal, the format of stores, changelogs and repartition topics. A value is one byte, 0 for
// NULL and otherwise 1, followed by:
//
//   BOOLEAN, integers, times   zig-zag varint
//   DOUBLE                     8 bytes, big-endian
//   STRING, BYTES              varint size, bytes
//   DECIMAL                    zig-zag varint scale, varint size, two's complement of the unscaled value
//   ARRAY, MAP, STRUCT, row    varint count, values
//
// The NULLs at the end of a STRUCT or row are left out, so state stays readable when columns are added.

#include <bit>

#include "base/binary/byte_buffer.h"
#include "base/binary/endian.h"
#include "base/binary/varint.h"
#include "platform/serde/decimal.h"
#include "platform/serde/value_budget.h"
#include "platform/sql/formats/row_codec.h"

namespace millrace::sql {
namespace {

class InternalReader {
 public:
  InternalReader(ByteView data, Arena& arena) : rest_(data), arena_(arena) {}

  bool succeeded() const { return !failed_ && rest_.empty(); }

  [[gnu::noinline]] Value read(const SqlType& type) { return varint() == 0 ? Value() : read_content(type); }

  /// A STRUCT that is not NULL.
  Value read_row(std::span<const SqlField> fields) { return varint() == 0 ? Value() : read_fields(fields); }

 private:
  Value read_fields(std::span<const SqlField> fields) {
    const uint64_t count = varint();
    if (failed_ || count > fields.size() || !budget_.take(fields.size(), 0)) return fail();
    const std::span<Value> items = arena_.values(fields.size());
    // The commonest values are read through local pointers, which can stay in registers.
    const uint8_t *at = rest_.data(), *const end = at + rest_.size();
    for (size_t i = 0; i < count; ++i) {
      const TypeId id = fields[i].type.id();
      uint64_t number = 0;
      const size_t size = at != end && *at == 1 ? decode_varint({at + 1, end}, kMaxVarint64, number) : 0;
      if (at != end && *at == 0) {
        ++at;
      } else if (size != 0 && (id == TypeId::bigint || id == TypeId::integer)) {
        items[i] =
            Value::integer(id == TypeId::bigint ? unzigzag(number) : static_cast<int32_t>(unzigzag(number)));
        at += 1 + size;
      } else if (size != 0 && id == TypeId::string && number < static_cast<size_t>(end - at) - size) {
        items[i] = Value::string(as_text({at + 1 + size, number}));
        at += 1 + size + number;
      } else {
        rest_ = {at, end};
        items[i] = read(fields[i].type);
        if (failed_) return {};
        at = rest_.data();
      }
    }
    rest_ = {at, end};
    return Value::record(items);
  }

  Value read_content(const SqlType& type) {
    switch (type.id()) {
      case TypeId::null:
        return fail();
      case TypeId::boolean:
        return Value::boolean(varint() != 0);
      case TypeId::bigint:
      case TypeId::timestamp:
        return Value::integer(unzigzag(varint()));
      case TypeId::integer:
      case TypeId::date:
      case TypeId::time:
        return Value::integer(static_cast<int32_t>(unzigzag(varint())));
      case TypeId::string:
        return Value::string(as_text(take(varint())));
      case TypeId::bytes:
        return Value::bytes(take(varint()));
      case TypeId::real: {
        const ByteView bits = take(sizeof(double));
        return failed_ ? Value() : Value::real(std::bit_cast<double>(load_be<uint64_t>(bits.data())));
      }
      case TypeId::decimal: {
        const int64_t scale = unzigzag(varint());  // can be below that of the type: see compile_result()
        if (scale < 0 || scale > type.scale()) return fail();
        const Result<Value> decimal = serde::decimal_from_bytes(take(varint()), static_cast<int16_t>(scale));
        return decimal ? *decimal : fail();
      }
      case TypeId::structure:
        return read_fields(type.fields());
      default:
        return read_items(type);
    }
  }

  Value read_items(const SqlType& type) {
    const std::span<const SqlField> fields = type.fields();
    const uint64_t count = varint();
    if (count > rest_.size() || count % fields.size() != 0 || !budget_.take(count, 0)) return fail();
    const std::span<Value> items = arena_.values(count);
    for (size_t i = 0; i < count; ++i) items[i] = read(fields[i % fields.size()].type);
    return type.id() == TypeId::map ? Value::map(items) : Value::array(items);
  }

  [[gnu::always_inline]] uint64_t varint() {
    if (rest_.empty() || rest_[0] >= 0x80) return long_varint();
    const uint8_t* const byte = rest_.data();
    rest_ = {byte + 1, rest_.size() - 1};
    return *byte;
  }

  [[gnu::noinline]] uint64_t long_varint() {
    uint64_t number = 0;
    const size_t size = decode_varint(rest_, kMaxVarint64, number);
    if (size == 0) fail();
    rest_ = rest_.subspan(size);
    return number;
  }

  ByteView take(uint64_t size) {
    if (size > rest_.size()) fail();
    const ByteView taken = rest_.first(failed_ ? 0 : size);
    rest_ = rest_.subspan(taken.size());
    return taken;
  }

  Value fail() {
    failed_ = true;
    rest_ = {};
    return {};
  }

  ByteView rest_;
  Arena& arena_;
  serde::ValueBudget budget_{0, kEncodedBytesMax / sizeof(Value)};
  bool failed_ = false;
};

[[gnu::cold, gnu::noinline]] Error foreign_data() {
  return {ErrorCode::invalid_record, "the data of an internal topic does not belong to this query"};
}

class InternalCodec final : public BufferedRowCodec {
 public:
  explicit InternalCodec(SqlType type) : type_(std::move(type)) {}

  [[gnu::flatten]] Result<Value> decode(ByteView data, Arena& arena) override {
    InternalReader reader(data, arena);
    const Value row = type_.id() == TypeId::structure ? reader.read_row(fields_) : reader.read(type_);
    if (reader.succeeded() && !row.is_null()) return row;
    return foreign_data();
  }

  [[gnu::flatten]] Result<ByteView> encode_view(Value row, Bytes&) override {
    out_.clear();
    if (row.kind() == serde::Kind::record) {
      write_varint(1);
      write_items(row);
    } else {
      write(row);
    }
    if (out_.size() > kEncodedBytesMax) return row_too_large();
    return out_.view();
  }

 private:
  [[gnu::always_inline]] void write(const Value& value) {
    uint8_t* at = out_.room(1 + kMaxVarint64);
    *at++ = value.is_null() ? 0 : 1;
    if (value.kind() == serde::Kind::integer) at += encode_varint(zigzag(value.as_integer()), at);
    out_.advance_to(at);
    if (!value.is_null() && value.kind() != serde::Kind::integer && out_.size() <= kEncodedBytesMax)
      write_content(value);
  }

  [[gnu::noinline]] void write_content(const Value& value) {
    switch (value.kind()) {
      case serde::Kind::boolean:
        return write_varint(zigzag(value.as_boolean() ? 1 : 0));
      case serde::Kind::real:
        return out_.append(
            std::bit_cast<std::array<uint8_t, 8>>(swapped_be(std::bit_cast<uint64_t>(value.as_real()))));
      case serde::Kind::string:
      case serde::Kind::bytes:
        return write_bytes(value.as_bytes());
      case serde::Kind::decimal:
        scratch_.reset();
        write_varint(zigzag(value.scale()));
        return write_bytes(serde::decimal_to_bytes(value, scratch_));
      default:
        write_items(value);
    }
  }

  void write_items(const Value& value) {
    std::span<const Value> items = value.items();
    while (value.kind() == serde::Kind::record && !items.empty() && items.back().is_null())
      items = items.first(items.size() - 1);
    write_varint(items.size());
    for (const Value& item : items) write(item);
  }

  void write_varint(uint64_t number) {
    uint8_t* at = out_.room(kMaxVarint64);
    out_.advance_to(at + encode_varint(number, at));
  }

  void write_bytes(ByteView bytes) {
    write_varint(bytes.size());
    out_.append(bytes);
  }

  ByteBuffer out_;
  const SqlType type_;
  const std::span<const SqlField> fields_ = type_.fields();
  Arena scratch_;
};

}  // namespace

std::unique_ptr<RowCodec> make_internal_codec(SqlType type) {
  return std::make_unique<InternalCodec>(std::move(type));
}

}  // namespace millrace::sql
