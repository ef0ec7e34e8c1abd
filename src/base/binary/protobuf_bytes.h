// Converts protobuf messages and uuids to bytes and back. Templates over the generated classes, so that
// `base` does not depend on generated code.
#pragma once

#include <algorithm>
#include <limits>
#include <string>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/uuid.h"

namespace millrace {

/// Asserts that the message is below protobuf's limit of 2 GiB; the broker's own messages are far smaller.
template <class Message>
Bytes protobuf_bytes(const Message& message) {
  Bytes out(message.ByteSizeLong());
  ASSERT(out.size() <= static_cast<size_t>(std::numeric_limits<int>::max()));
  ASSERT(message.SerializeToArray(out.data(), static_cast<int>(out.size())));
  return out;
}

/// Parses `bytes` into `out`; false if they are not a valid Message.
template <class Message>
bool parse_protobuf(ByteView bytes, Message& out) {
  return bytes.size() <= static_cast<size_t>(std::numeric_limits<int>::max()) &&
         out.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

/// A uuid as the content of a protobuf `bytes` field, 16 bytes long.
inline std::string protobuf_uuid(const Uuid& in) {
  return std::string(in.bytes.begin(), in.bytes.end());
}

/// False if `in` is not 16 bytes long.
inline bool parse_protobuf_uuid(const std::string& in, Uuid& out) {
  if (in.size() != out.bytes.size()) return false;
  std::copy(in.begin(), in.end(), out.bytes.begin());
  return true;
}

}  // namespace millrace
