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

#include "base/endian.h"
#include "base/varint.h"
#include "platform/serde/decimal.h"
#include "platform/serde/value_budget.h"
#include "platform/sql/formats/row_codec.h"

namespace millrace::sql {
namespace {

class InternalReader {
 public:
  InternalReader(ByteView data, Arena& arena) : rest_(data), arena_(arena) {}

  bool succeeded() const { return !failed_ && rest_.empty(); }

  Value read(const SqlType& type) { return varint() == 0 ? Value() : read_content(type); }

 private:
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
      default:
        return read_items(type);
    }
  }

  Value read_items(const SqlType& type) {
    const std::span<const SqlField> fields = type.fields();
    const bool is_struct = type.id() == TypeId::structure;
    const uint64_t count = varint();
    if (count > rest_.size() || (is_struct ? count > fields.size() : count % fields.size() != 0))
      return fail();
    const size_t size = is_struct ? fields.size() : count;
    if (!budget_.take(size, 0)) return fail();
    const std::span<Value> items = arena_.values(size);
    for (size_t i = 0; i < count; ++i) items[i] = read(fields[is_struct ? i : i % fields.size()].type);
    return is_struct                  ? Value::record(items)
           : type.id() == TypeId::map ? Value::map(items)
                                      : Value::array(items);
  }

  uint64_t varint() {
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

class InternalCodec final : public RowCodec {
 public:
  explicit InternalCodec(SqlType type) : type_(std::move(type)) {}

  Result<Value> decode(ByteView data, Arena& arena) override {
    InternalReader reader(data, arena);
    const Value row = reader.read(type_);
    if (reader.succeeded() && !row.is_null()) return row;
    return Error(ErrorCode::invalid_record, "the data of an internal topic does not belong to this query");
  }

  Status encode(Value row, Bytes& out) override {
    write(row, out);
    if (out.size() > kEncodedBytesMax) return row_too_large();
    return {};
  }

 private:
  void write(Value value, Bytes& out) {
    out.push_back(value.is_null() ? 0 : 1);
    if (!value.is_null() && out.size() <= kEncodedBytesMax) write_content(value, out);
  }

  void write_content(Value value, Bytes& out) {
    switch (value.kind()) {
      case serde::Kind::boolean:
        return write_varint(zigzag(value.as_boolean() ? 1 : 0), out);
      case serde::Kind::integer:
        return write_varint(zigzag(value.as_integer()), out);
      case serde::Kind::real:
        out.resize(out.size() + sizeof(double));
        return store_be(&out[out.size() - sizeof(double)], std::bit_cast<uint64_t>(value.as_real()));
      case serde::Kind::string:
      case serde::Kind::bytes:
        return write_bytes(value.as_bytes(), out);
      case serde::Kind::decimal:
        scratch_.reset();
        write_varint(zigzag(value.scale()), out);
        return write_bytes(serde::decimal_to_bytes(value, scratch_), out);
      default:
        std::span<const Value> items = value.items();
        while (value.kind() == serde::Kind::record && !items.empty() && items.back().is_null())
          items = items.first(items.size() - 1);
        write_varint(items.size(), out);
        for (const Value item : items) write(item, out);
    }
  }

  static void write_varint(uint64_t number, Bytes& out) {
    for (; number >= 0x80; number >>= 7) out.push_back(static_cast<uint8_t>(number | 0x80));
    out.push_back(static_cast<uint8_t>(number));
  }

  static void write_bytes(ByteView bytes, Bytes& out) {
    write_varint(bytes.size(), out);
    out.insert(out.end(), bytes.begin(), bytes.end());
  }

  const SqlType type_;
  Arena scratch_;
};

}  // namespace

std::unique_ptr<RowCodec> make_internal_codec(SqlType type) {
  return std::make_unique<InternalCodec>(std::move(type));
}

}  // namespace millrace::sql
