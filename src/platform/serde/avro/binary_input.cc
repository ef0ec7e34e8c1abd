#include "platform/serde/avro/binary_input.h"

#include "base/strings/utf8.h"

namespace millrace::serde::avro {

int64_t BinaryInput::read_wide_long() {
  uint64_t bits = 0;
  const size_t size = decode_varint(rest, kMaxVarint64, bits);
  if (size == 0) fail("a number is cut off or too long");
  rest = rest.subspan(size);
  return unzigzag(bits);
}

size_t BinaryInput::read_block(int depth) {
  const int64_t written = read_long();
  auto count = static_cast<size_t>(written);
  // A negative count is followed by the block's size in bytes (Avro specification, "Binary Encoding").
  if (written < 0) {
    count = 0 - count;
    if (const auto size = static_cast<size_t>(read_long()); size > rest.size())
      fail("the size of a block is wrong");
  }
  // Items can take no bytes, such as nulls, so the size of the input does not limit their number.
  return count != 0 && spend(count, depth) ? count : 0;
}

void BinaryInput::skip(const Schema& schema, bool check_utf8, int depth) {
  switch (schema.type) {
    case Type::boolean:
      read_boolean();
      break;
    case Type::int32:
      read_int();
      break;
    case Type::int64:
      read_long();
      break;
    case Type::float32:
      take(sizeof(float));
      break;
    case Type::float64:
      take(sizeof(double));
      break;
    case Type::bytes:
      read_bytes();
      break;
    case Type::fixed:
      take(schema.size);
      break;
    case Type::enumeration:
      read_index(schema);
      break;
    case Type::string:
      if (const ByteView text = read_bytes(); check_utf8 && !is_utf8(text)) fail("a string is not UTF-8");
      break;
    case Type::variant:
      if (const size_t index = read_index(schema); spend(1, depth + 1))
        skip(*schema.fields[index].schema, check_utf8, depth + 1);
      break;
    case Type::array:
    case Type::map:
      while (const size_t count = read_block(depth + 1)) {
        for (size_t i = 0; i < count && ok(); ++i) {
          if (schema.key != nullptr) skip(*schema.key, check_utf8, depth + 1);
          skip(*schema.element, check_utf8, depth + 1);
        }
      }
      break;
    case Type::record:
      if (!spend(schema.fields.size(), depth + 1)) return;
      for (const Field& field : schema.fields) {
        skip(*field.schema, check_utf8, depth + 1);
        if (!ok()) return failed_in(field);
      }
      break;
    default:
      break;
  }
}

void BinaryInput::fail(const char* message) {
  fail(Error(ErrorCode::invalid_record, message));
}

void BinaryInput::fail(Error error) {
  if (ok()) error_ = std::move(error);
  // All further reads fail, too, so callers need not check after each one.
  rest = {};
}

void BinaryInput::failed_in(const Field& field) {
  ASSERT(!ok());
  error_ = in_field(field.name, std::move(*error_));
}

Status BinaryInput::failure() {
  if (!rest.empty()) fail("there are bytes after the end of the value");
  return std::move(*error_);
}

}  // namespace millrace::serde::avro
