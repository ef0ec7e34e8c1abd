// The numbers of the binary log.
#pragma once

#include <fmt/format.h>

#include "base/binary/byte_reader.h"
#include "base/result.h"

namespace millrace::connectors::cdc::mysql {

/// `number` is the two's complement in 1 to 8 `bytes`.
inline int64_t sign_extended(uint64_t number, size_t bytes) {
  const size_t unused = 64 - 8 * bytes;
  return static_cast<int64_t>(number << unused) >> unused;
}
inline void append_little_endian(uint64_t number, size_t bytes, Bytes& out) {
  for (size_t i = 0; i < bytes; ++i) out.push_back(static_cast<uint8_t>(number >> 8 * i));
}

inline Error malformed(std::string_view what) {
  return Error(ErrorCode::invalid_record, fmt::format("{} is malformed", what));
}

/// The protocol's length-encoded integer.
inline uint64_t take_packed(ByteReader& in) {
  const uint8_t first = in.byte();
  if (first < 252) return first;
  if (first == 252) return in.little_endian(2);
  return in.little_endian(first == 253 ? 3 : 8);
}

}  // namespace millrace::connectors::cdc::mysql
