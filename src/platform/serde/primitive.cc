#include "platform/serde/primitive.h"

#include <fmt/format.h>

#include <bit>

#include "base/binary/endian.h"

namespace millrace::serde {

namespace {

/// In bytes; 0 for any length.
Result<size_t> primitive_width(const Schema& schema) {
  if (schema.type == Type::string || schema.kind() == Kind::bytes) return size_t{schema.size};
  switch (schema.type) {
    case Type::boolean:
    case Type::int8:
      return sizeof(int8_t);
    case Type::int16:
      return sizeof(int16_t);
    case Type::int32:
    case Type::float32:
      return sizeof(int32_t);
    case Type::int64:
    case Type::float64:
      return sizeof(int64_t);
    default:
      return Error(ErrorCode::invalid_argument,
                   "Kafka's primitives are booleans, integers, floats, strings and bytes");
  }
}

class PrimitiveCodec final : public Decoder, public Encoder {
 public:
  PrimitiveCodec(const Schema& schema, size_t width) : schema_(schema), width_(width) {}

  Result<Value> decode(ByteView data, Arena&) override {
    if (width_ != 0 && data.size() != width_)
      return type_mismatch(schema_, fmt::format("{} bytes", data.size()));
    switch (schema_.type) {
      case Type::boolean:
        if (data[0] > 1) return type_mismatch(schema_, std::to_string(data[0]));
        return Value::boolean(data[0] == 1);
      case Type::int8:
        return Value::integer(load_be<int8_t>(data.data()));
      case Type::int16:
        return Value::integer(load_be<int16_t>(data.data()));
      case Type::int32:
        return Value::integer(load_be<int32_t>(data.data()));
      case Type::int64:
        return Value::integer(load_be<int64_t>(data.data()));
      case Type::float32:
        return Value::real(static_cast<double>(std::bit_cast<float>(load_be<uint32_t>(data.data()))));
      case Type::float64:
        return Value::real(std::bit_cast<double>(load_be<uint64_t>(data.data())));
      case Type::string:
        return Value::string(as_text(data));
      default:
        return Value::bytes(data);
    }
  }

  Status encode(Value value, Bytes& out) override {
    TRY(check_shape(schema_, value));
    if (value.kind() == Kind::string || value.kind() == Kind::bytes) {
      out.insert(out.end(), value.as_bytes().begin(), value.as_bytes().end());
    } else {
      const uint64_t bits = bits_of(value);
      for (size_t i = width_; i-- > 0;) out.push_back(static_cast<uint8_t>(bits >> (8 * i)));
    }
    return {};
  }

 private:
  uint64_t bits_of(Value value) const {
    if (schema_.type == Type::boolean) return value.as_boolean() ? 1 : 0;
    if (schema_.type == Type::float32) return std::bit_cast<uint32_t>(static_cast<float>(value.as_real()));
    if (schema_.type == Type::float64) return std::bit_cast<uint64_t>(value.as_real());
    return static_cast<uint64_t>(value.as_integer());
  }

  const Schema& schema_;
  const size_t width_;
};

}  // namespace

Result<std::unique_ptr<Decoder>> primitive_decoder(const Schema& schema) {
  TRY_ASSIGN(const size_t width, primitive_width(schema.non_null()));
  return {std::make_unique<PrimitiveCodec>(schema.non_null(), width)};
}

Result<std::unique_ptr<Encoder>> primitive_encoder(const Schema& schema) {
  TRY_ASSIGN(const size_t width, primitive_width(schema.non_null()));
  return {std::make_unique<PrimitiveCodec>(schema.non_null(), width)};
}

}  // namespace millrace::serde
