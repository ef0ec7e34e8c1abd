// Encoded Protobuf messages: parsing within limits, and serializing. Errors are INVALID_RECORD.
#pragma once

#include "platform/serde/protobuf/file.h"

namespace millrace::serde::protobuf {

/// Messages that are nested more deeply are neither read nor written.
inline constexpr int kMessageDepthMax = 64;

Error bad_datum(std::string_view why);

/// Replaces the content of `message`. Stricter than libprotobuf: a known field must have its wire type, and
/// strings must be UTF-8 also in proto2. Unknown fields are accepted.
Status parse_datum(ByteView data, pb::Message& message);
Status check_required_fields(const pb::Message& message, size_t encoded_bytes);
/// Fields in the order of their numbers, entries of maps in the order of their keys.
std::string serialize_datum(const pb::Message& message);

/// Fails for groups and extensions, and if the JSON would be out of proportion to `stored_bytes`.
Status check_json_form(const pb::Descriptor& type, ByteView data, size_t stored_bytes);

}  // namespace millrace::serde::protobuf
