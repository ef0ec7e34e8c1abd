// Reads the files of one schema into unlinked descriptors. libprotobuf is made for trusted files, so nesting
// and sizes are limited here, for all files together, before its parser and its linker see them.
#pragma once

#include <google/protobuf/descriptor.pb.h>  // layers: allow pb-header: used only in this folder

#include "platform/serde/protobuf/file.h"

namespace millrace::serde::protobuf {

class SourceReader {
 public:
  /// `text` is .proto source, or a FileDescriptorProto in base64. Errors: PARSE_ERROR, LIMIT_EXCEEDED.
  Result<pb::FileDescriptorProto> read(const std::string& name, std::string_view text);

 private:
  Status scan(std::string_view text);
  Status inspect(pb::Message& node, size_t scope_bytes);
  Status inspect_options(pb::Message& options, const pb::FieldDescriptor& uninterpreted);

  size_t tokens_ = 0;
  size_t elements_ = 0;
  size_t messages_ = 0;
  size_t comparisons_ = 0;      // of ranges and options, which the linker compares in pairs
  size_t widest_message_ = 0;   // in fields
  size_t option_messages_ = 0;  // message literals in the values of options
  // Of the current file.
  bool binary_ = false;
  bool uses_confluent_options_ = false;
};

}  // namespace millrace::serde::protobuf
