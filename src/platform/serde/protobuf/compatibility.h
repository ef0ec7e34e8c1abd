// Whether one Protobuf schema reads the data of another. Messages are matched by name and fields by number.
// The rules have the names that Confluent's registry reports.
#pragma once

#include "platform/serde/protobuf/file.h"

namespace millrace::serde::protobuf {

/// Also compares the imported messages that fields use. Reports at most 100 problems.
std::vector<Incompatibility> compare_files(const pb::FileDescriptor& reader,
                                           const pb::FileDescriptor& writer);

}  // namespace millrace::serde::protobuf
