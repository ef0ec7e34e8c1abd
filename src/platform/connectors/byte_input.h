// Takes numbers and bytes from the front of a file or a message that another program has written.
#pragma once

#include <string_view>

#include "base/varint.h"

namespace millrace::connectors {

/// Reading past the end sets `failed` and gives zeros and empty views, so a caller checks once for many reads.
struct ByteInput {
  std::string_view rest;
  bool failed = false;

  void fail() { *this = {"", true}; }
  std::string_view take(uint64_t size) {
    if (size > rest.size()) fail();
    const std::string_view taken = rest.substr(0, size);
    rest.remove_prefix(taken.size());
    return taken;
  }
  /// An unsigned number of up to eight bytes.
  uint64_t little_endian(size_t size) {
    uint64_t number = 0;
    const std::string_view bytes = take(size);
    for (size_t i = 0; i < bytes.size(); ++i) number |= uint64_t{static_cast<uint8_t>(bytes[i])} << (8 * i);
    return number;
  }
  uint64_t big_endian(size_t size) {
    uint64_t number = 0;
    for (const uint8_t byte : as_bytes(take(size))) number = number << 8 | byte;
    return number;
  }
  uint64_t varint() {
    uint64_t number = 0;
    const size_t size = decode_varint(as_bytes(rest), kMaxVarint64, number);
    size == 0 ? fail() : rest.remove_prefix(size);
    return number;
  }
  int64_t signed_varint() { return unzigzag(varint()); }
};

}  // namespace millrace::connectors
