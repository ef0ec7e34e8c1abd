// Encoded Protobuf messages: parsing within limits, and Protobuf's JSON mapping. Errors are INVALID_RECORD.
#pragma once

#include "platform/serde/protobuf/file.h"

namespace millrace::serde::protobuf {

/// Messages that are nested more deeply are neither read nor written.
inline constexpr int kMessageDepthMax = 64;

/// Replaces the content of `message`. Stricter than libprotobuf: a known field must have its wire type, and
/// strings must be UTF-8 also in proto2. Unknown fields are accepted.
Status parse_datum(ByteView data, pb::Message& message);
/// Fields in the order of their numbers, entries of maps in the order of their keys.
std::string serialize_datum(const pb::Message& message);

/// Both append to `out`. Fields with default values are written. Groups and extensions are refused.
Status datum_to_json(const File& file, const pb::Descriptor& type, ByteView data, std::string& out);
Status datum_from_json(const File& file, const pb::Descriptor& type, std::string_view json, Bytes& out);

}  // namespace millrace::serde::protobuf
