// Bytes as hexadecimal digits, and UUIDs in their usual form (RFC 9562). Kafka's own form of a UUID is in uuid.h.
#pragma once

#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/uuid.h"

namespace millrace {

/// In lower case.
std::string hex_of(ByteView bytes);
/// False unless `digits` are two digits, in any case, for each byte of `out`.
bool decode_hex(std::string_view digits, MutableByteView out);
std::optional<std::string> bytes_of_hex(std::string_view digits);

inline constexpr size_t kUuidTextSize = 36;

struct UuidText {
  /// `uuid` has 16 bytes (asserted).
  explicit UuidText(ByteView uuid);
  std::string_view view() const { return {text, kUuidTextSize}; }

  char text[kUuidTextSize];
};

/// Reads "123e4567-e89b-12d3-a456-426614174000", in any case.
std::optional<Uuid> uuid_of_text(std::string_view text);

}  // namespace millrace
