// Takes numbers and bytes from the front of a file or a message that another program has written.
#pragma once

#include <string_view>

#include "base/binary/endian.h"
#include "base/binary/varint.h"
#include "base/bytes.h"

namespace millrace {

/// Both take up to 8 bytes.
inline uint64_t little_endian(ByteView data) {
  uint64_t number = 0;
  for (size_t i = data.size(); i-- > 0;) number = number << 8 | data[i];
  return number;
}
inline uint64_t big_endian(ByteView data) {
  uint64_t number = 0;
  for (const uint8_t byte : data) number = number << 8 | byte;
  return number;
}

/// After a read beyond the end, ok() is false and all reads give zeros and empty views. So a caller checks once for
/// many reads.
class ByteReader {
 public:
  ByteReader() = default;
  explicit ByteReader(ByteView data) : rest_(data) {}
  explicit ByteReader(std::string_view data) : rest_(as_bytes(data)) {}

  bool ok() const { return ok_; }
  void fail() {
    ok_ = false;
    rest_ = {};
  }

  bool at_end() const { return rest_.empty(); }
  ByteView rest() const { return rest_; }
  std::string_view rest_as_text() const { return as_text(rest_); }
  /// For a rest that has moved, or was decompressed. A reader that has failed stays so.
  void replace_rest(std::string_view data) {
    if (ok_) rest_ = as_bytes(data);
  }

  ByteView bytes(uint64_t count) {
    if (count > rest_.size()) {
      fail();
      return {};
    }
    const ByteView taken = rest_.first(count);
    rest_ = rest_.subspan(count);
    return taken;
  }
  std::string_view text(uint64_t count) { return as_text(bytes(count)); }
  /// The text before the next zero byte, which is removed, too.
  std::string_view terminated_text() {
    const std::string_view taken = text(rest_as_text().find('\0'));
    bytes(1);
    return taken;
  }

  uint8_t byte() { return big_endian<uint8_t>(); }
  /// An unsigned number of up to 8 bytes.
  uint64_t little_endian(size_t count) { return millrace::little_endian(bytes(count)); }
  uint64_t big_endian(size_t count) { return millrace::big_endian(bytes(count)); }
  template <class Integer>
  Integer big_endian() {
    const ByteView taken = bytes(sizeof(Integer));
    return taken.empty() ? Integer{} : load_be<Integer>(taken.data());
  }
  uint64_t varint() {
    uint64_t number = 0;
    const size_t size = decode_varint(rest_, kMaxVarint64, number);
    if (size == 0) fail();
    bytes(size);
    return number;
  }
  int64_t signed_varint() { return unzigzag(varint()); }

 private:
  ByteView rest_;
  bool ok_ = true;
};

}  // namespace millrace
