#include "platform/connectors/parquet/thrift.h"

namespace millrace::connectors::parquet {
namespace {

constexpr int kThriftDepthMax = 16;
constexpr size_t kThriftValuesMax = 4'000'000;

void read_value(ByteReader& input, uint64_t type, int depth, size_t& count, ThriftValue& out) {
  if (depth > kThriftDepthMax || ++count > kThriftValuesMax) return input.fail();
  switch (type) {
    case ThriftStruct::kTrue:
    case ThriftStruct::kFalse:
      out.number = type == ThriftStruct::kTrue;
      return;
    case ThriftStruct::kI16:
    case ThriftStruct::kI32:
    case ThriftStruct::kI64:
      out.number = input.signed_varint();
      return;
    case ThriftStruct::kI8:
    case ThriftStruct::kDouble:
    case ThriftStruct::kBinary:
      out.bytes = input.text(type == ThriftStruct::kBinary ? input.varint()
                             : type == ThriftStruct::kI8   ? 1
                                                           : 8);
      return;
    case ThriftStruct::kList: {
      const uint64_t head = input.little_endian(1);
      const uint64_t element = std::max<uint64_t>(head & 15, ThriftStruct::kI8);  // a boolean has a byte here
      for (uint64_t left = head >> 4 == 15 ? input.varint() : head >> 4; left > 0 && input.ok(); --left)
        read_value(input, element, depth + 1, count, out.items.emplace_back());
      return;
    }
    case ThriftStruct::kStruct:
      for (int64_t id = 0;;) {
        const uint64_t head = input.little_endian(1);
        if (head == 0) break;
        id = head >> 4 != 0 ? id + static_cast<int64_t>(head >> 4)
                            : static_cast<int16_t>(input.signed_varint());
        out.items.push_back({.id = id});
        read_value(input, head & 15, depth + 1, count, out.items.back());
      }
      return;
    default:
      return input.fail();
  }
}

}  // namespace

ThriftValue ThriftValue::read(ByteReader& input) {
  ThriftValue value;
  size_t count = 0;
  read_value(input, ThriftStruct::kStruct, 0, count, value);
  return value;
}

const ThriftValue& ThriftValue::operator[](int64_t field) const {
  static const ThriftValue kAbsent;
  for (const ThriftValue& item : items) {
    if (item.id == field) return item;
  }
  return kAbsent;
}

}  // namespace millrace::connectors::parquet
