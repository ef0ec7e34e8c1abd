// The writing half of binary.h.

#include <algorithm>
#include <bit>

#include "base/binary/byte_buffer.h"
#include "base/binary/varint.h"
#include "platform/serde/avro/binary.h"
#include "platform/serde/decimal.h"
#include "platform/serde/value_budget.h"

namespace millrace::serde::avro {

namespace {

void put_long(int64_t number, ByteBuffer& out) {
  uint8_t* at = out.room(kMaxVarint64);
  out.advance_to(at + encode_varint(zigzag(number), at));
}

void put_size(size_t size, ByteBuffer& out) {
  put_long(static_cast<int64_t>(size), out);
}

template <class Bits>
void put_little_endian(Bits bits, ByteBuffer& out) {
  static_assert(std::endian::native == std::endian::little);
  out.append(std::bit_cast<std::array<uint8_t, sizeof(Bits)>>(bits));
}

class BinaryEncoder final : public Encoder {
 public:
  explicit BinaryEncoder(const Schema& root) : root_(root) {
    for (size_t i = 0; root.type == Type::record && i < root.fields.size(); ++i) {
      const Schema &declared = *root.fields[i].schema, &type = declared.non_null();
      const bool is_plain = type.type == Type::int32 || type.type == Type::int64 || type.type == Type::string;
      const auto branch = std::ranges::find(declared.fields, &type, &Field::schema) - declared.fields.begin();
      plain_.push_back({is_plain ? type.type : Type::null, &type == &declared ? -1 : branch,
                        &type != &declared && declared.fields[0].schema->type == Type::null});
    }
  }

  Status encode(Value value, Bytes& out) override {
    scratch_.reset();
    buffer_.clear();
    const bool is_row =
        !plain_.empty() && value.kind() == Kind::record && value.items().size() == plain_.size();
    TRY(is_row ? write_row(value.items(), buffer_) : write(root_, value, buffer_, 0));
    out.insert(out.end(), buffer_.view().begin(), buffer_.view().end());
    return {};
  }

 private:
  /// A field of the root that is an int32, an int64 or a string, perhaps optional; else its type is null.
  struct PlainField {
    Type type;
    int64_t branch;      // -1 without a union
    bool null_is_first;  // for an optional field of any type
  };

  [[gnu::flatten]] Status write_row(std::span<const Value> row, ByteBuffer& out) {
    for (size_t i = 0; const PlainField& field : plain_) {
      const Value& value = row[i++];
      if (value.is_null() && field.null_is_first) {
        put_long(0, out);
        continue;
      }
      const bool fits = value.kind() == Kind::string
                            ? field.type == Type::string
                            : value.kind() == Kind::integer &&
                                  (field.type == Type::int64 ||
                                   (field.type == Type::int32 && std::in_range<int32_t>(value.as_integer())));
      if (!fits) {
        const Status status = write(*root_.fields[i - 1].schema, value, out, 1);
        if (!status) return in_field(root_.fields[i - 1].name, status.error());
        continue;
      }
      if (field.branch >= 0) put_long(field.branch, out);
      put_long(field.type == Type::string ? std::ssize(value.as_bytes()) : value.as_integer(), out);
      if (field.type == Type::string) out.append(value.as_bytes());
    }
    return {};
  }

  [[gnu::noinline]] Status write(const Schema& schema, Value value, ByteBuffer& out, int depth) {
    if (depth > kValueDepthMax) return ValueBudget::error();
    if (schema.type == Type::string &&
        value.kind() == Kind::string) {  // the commonest case needs no more checks
      put_size(value.as_bytes().size(), out);
      out.append(value.as_bytes());
      return {};
    }
    if (schema.type == Type::variant) {
      const auto branch = branch_of(schema, value);
      if (!branch) return type_mismatch(schema, kind_name(value.kind()));
      put_size(*branch, out);
      return write(*schema.fields[*branch].schema, value.content(), out, depth + 1);
    }
    TRY(check_shape(schema, value));
    switch (schema.type) {
      case Type::boolean:
        put_little_endian(uint8_t{value.as_boolean()}, out);
        break;
      case Type::int32:
      case Type::int64:
        put_long(value.as_integer(), out);
        break;
      case Type::float32:
        put_little_endian(std::bit_cast<uint32_t>(static_cast<float>(value.as_real())), out);
        break;
      case Type::float64:
        put_little_endian(std::bit_cast<uint64_t>(value.as_real()), out);
        break;
      case Type::string:
      case Type::bytes:
      case Type::fixed: {
        TRY_ASSIGN(const ByteView content, content_of_value(schema, value, scratch_));
        if (schema.type != Type::fixed) put_size(content.size(), out);
        out.append(content);
        break;
      }
      case Type::enumeration: {
        const auto index = schema.find(value.as_string());
        if (!index) return type_mismatch(schema, value.as_string());
        put_size(*index, out);
        break;
      }
      case Type::array:
      case Type::map:
        return write_items(schema, value.items(), out, depth + 1);
      case Type::record:
        for (size_t i = 0; i < schema.fields.size(); ++i) {
          const Status status = write(*schema.fields[i].schema, value[i], out, depth + 1);
          if (!status) return in_field(schema.fields[i].name, status.error());
        }
        break;
      default:
        ASSERT(schema.type == Type::null);
    }
    return {};
  }

  Status write_items(const Schema& schema, std::span<const Value> items, ByteBuffer& out, int depth) {
    const bool is_map = schema.type == Type::map;
    if (!items.empty()) put_size(is_map ? items.size() / 2 : items.size(), out);
    for (size_t i = 0; i < items.size(); ++i) {
      TRY(write(is_map && i % 2 == 0 ? *schema.key : *schema.element, items[i], out, depth));
    }
    put_size(0, out);
    return {};
  }

  const Schema& root_;
  std::vector<PlainField> plain_;
  ByteBuffer buffer_;
  Arena scratch_;
};

}  // namespace

std::unique_ptr<Encoder> binary_encoder(const Schema& schema) {
  return std::make_unique<BinaryEncoder>(schema);
}

Result<ByteView> content_of_value(const Schema& schema, Value value, Arena& arena) {
  if (value.kind() != Kind::decimal) return value.as_bytes();
  // A decimal in the right scale passes with any precision, so that all that was read can be written.
  if (value.scale() != schema.scale) {
    TRY_ASSIGN(value, fit_decimal(schema, value, arena));
  }
  const ByteView shortest = decimal_to_bytes(value, arena);
  if (schema.type != Type::fixed) return shortest;
  if (shortest.size() > schema.size) return type_mismatch(schema, decimal_to_text(value));
  const auto padded = arena.allocate(schema.size);
  std::ranges::fill(padded, static_cast<uint8_t>(shortest[0] < 0x80 ? 0 : 0xff));
  std::ranges::copy_backward(shortest, padded.end());
  return ByteView(padded);
}

}  // namespace millrace::serde::avro
