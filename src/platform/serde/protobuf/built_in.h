// The files below google/type/ and confluent/, which serializers import without registering them.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace millrace::serde::protobuf {

/// The .proto source for an import path, without comments and options.
std::optional<std::string> built_in_source(std::string_view path);
/// The path of the file that defines a type such as google.type.Date; empty if there is none.
std::string built_in_path(std::string_view full_name);

}  // namespace millrace::serde::protobuf
