// Writes a File as .proto source without comments, in the layout of Confluent's registry. Messages keep their
// positions, because records refer to them by index.
#pragma once

#include "platform/serde/protobuf/file.h"

namespace millrace::serde::protobuf {

/// `normalized` also sorts imports, options, fields, enum values and ranges, and qualifies all type names.
/// Error: PARSE_ERROR, if a descriptor has no source form.
Result<std::string> print_file(const File& file, bool normalized);

/// Names and values as in source text: {"deprecated", "true"}, {"(my.option)", "{ a: 1 }"}.
using OptionList = std::vector<std::pair<std::string, std::string>>;
/// Leaves out custom options that no import declares.
Result<OptionList> list_options(const File& file, const pb::Message& options);

}  // namespace millrace::serde::protobuf
