// The files below google/type/ and confluent/, which serializers import without registering them.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace millrace::serde::protobuf {

/// The .proto source for an import path, without comments and options.
std::optional<std::string> built_in_source(std::string_view path);

}  // namespace millrace::serde::protobuf
