// Encoded Protobuf messages: parsing within limits, and serializing. Errors are INVALID_RECORD.
#pragma once

#include "platform/serde/protobuf/file.h"

namespace millrace::serde::protobuf {

/// Messages that are nested more deeply are neither read nor written.
inline constexpr int kMessageDepthMax = 64;

Error bad_datum(std::string_view why);
Error no_json_for_groups();
/// For a field that is about to be set.
Error oneof_is_set(const pb::FieldDescriptor& field);

/// Replaces the content of `message`. Stricter than libprotobuf: a known field must have its wire type, and
/// strings must be UTF-8 also in proto2. Unknown fields are accepted.
Status parse_datum(ByteView data, pb::Message& message);
/// Fields in the order of their numbers, entries of maps in the order of their keys.
std::string serialize_datum(const pb::Message& message);

/// Fails for groups and extensions, and if the JSON would be out of proportion to `stored_bytes`.
Status check_json_form(const pb::Descriptor& type, ByteView data, size_t stored_bytes);
/// What check_json_form() takes from its ValueBudget for one message, without those that are nested in it.
size_t json_form_cost(const pb::Descriptor& type);

}  // namespace millrace::serde::protobuf
