// Writes and reads structs in Thrift's compact protocol, in which Parquet has its page headers and its footer.
#pragma once

#include <string>
#include <vector>

#include "base/assert.h"
#include "base/binary/byte_reader.h"
#include "base/binary/varint.h"

namespace millrace::connectors::parquet {

inline void append_varint(uint64_t number, std::string& out) {
  uint8_t bytes[kMaxVarint64];
  out += as_text({bytes, encode_varint(number, bytes)});
}

/// One struct, which ends when this object is destroyed. Field ids must rise, by at most 15 at a time.
class ThriftStruct {
 public:
  enum Type : uint8_t { kTrue = 1, kFalse, kI8, kI16, kI32, kI64, kDouble, kBinary, kList, kStruct = 12 };

  explicit ThriftStruct(std::string& out) : out_(out) {}
  ThriftStruct(const ThriftStruct&) = delete;
  ~ThriftStruct() { out_ += '\0'; }

  void boolean(int id, bool truth) { begin(id, truth ? kTrue : kFalse); }
  void i8(int id, int8_t number) { begin(id, kI8) += static_cast<char>(number); }
  void i32(int id, int32_t number) { append_varint(zigzag(number), begin(id, kI32)); }
  void i64(int id, int64_t number) { append_varint(zigzag(number), begin(id, kI64)); }
  void binary(int id, std::string_view bytes) { append_binary(bytes, begin(id, kBinary)); }
  ThriftStruct child(int id) { return ThriftStruct(begin(id, kStruct)); }
  /// The caller appends the elements to the result.
  std::string& list(int id, Type element, size_t count) {
    begin(id, kList) += static_cast<char>(std::min<size_t>(count, 15) << 4 | element);
    if (count >= 15) append_varint(count, out_);
    return out_;
  }

  static void append_binary(std::string_view bytes, std::string& out) {
    append_varint(bytes.size(), out);
    out += bytes;
  }

 private:
  std::string& begin(int id, Type type) {
    ASSERT(id > last_id_ && id - last_id_ <= 15);
    out_ += static_cast<char>((id - last_id_) << 4 | type);
    last_id_ = id;
    return out_;
  }

  std::string& out_;
  int last_id_ = 0;
};

/// A value that was read. It refers to the input.
struct ThriftValue {
  int64_t id = 0;      ///< as a field
  int64_t number = 0;  ///< also 0 or 1 for a boolean
  std::string_view bytes{};
  std::vector<ThriftValue> items{};  ///< the fields of a struct, or the elements of a list

  /// Reads a struct. Sets and maps, which Parquet does not use, make `input` fail, as do more than four million values.
  static ThriftValue read(ByteReader& input);
  /// A field of a struct. One that is absent has the id 0 and no content.
  const ThriftValue& operator[](int64_t field) const;
};

}  // namespace millrace::connectors::parquet
