// What a Protobuf schema offers beyond ParsedSchema. See docs/internals/data-model.md.
#pragma once

#include "platform/serde/parsed_schema.h"

namespace millrace::serde {

/// The FileDescriptorProto in base64, for the registry's format=serialized. `schema` must be Protobuf.
std::string serialized_protobuf(const ParsedSchema& schema);

/// A file whose types the schema uses without importing it; empty if there is none. `schema` must be Protobuf.
std::string missing_protobuf_import(const ParsedSchema& schema);

/// `data` as from_json() orders it, with its unknown fields. `schema` must be Protobuf. Error: INVALID_RECORD.
Result<Bytes> canonical_protobuf(const ParsedSchema& schema, MessagePath path, ByteView data);

/// The message indexes of a message of the file. Error: INVALID_ARGUMENT, also for a schema of another format.
Result<std::vector<int32_t>> protobuf_message_path(const ParsedSchema& schema, const std::string& full_name);

/// Clients count the messages that are nested beside a map in two ways (docs/reference/protobuf.md). If `data` does not
/// fit the message at `path`, but exactly one other that `path` can mean, `path` becomes that of the other.
/// Returns whether the outcome depends on `data`. The schema can have any format.
bool settle_protobuf_message(const ParsedSchema& schema, ByteView data, std::vector<int32_t>& path);

}  // namespace millrace::serde
