// Protobuf's JSON mapping. Errors are INVALID_RECORD.
#pragma once

#include "platform/serde/protobuf/json_layout.h"

namespace millrace::serde::protobuf {

/// Both append to `out`. Fields with default values are written. Groups and extensions are refused.
Status datum_to_json(const File& file, const MessageLayout& layout, ByteView data, std::string& out);
Status datum_from_json(const File& file, const MessageLayout& layout, std::string_view json, Bytes& out);

}  // namespace millrace::serde::protobuf
