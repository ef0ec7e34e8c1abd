// libprotobuf is made for trusted files, so sizes are limited here, for all files of a schema together, before
// its linker sees them.
#pragma once

#include "platform/serde/protobuf/descriptors.h"

namespace millrace::serde::protobuf {

class LinkBudget {
 public:
  /// Error: LIMIT_EXCEEDED.
  Status take(const pb::FileDescriptorProto& file);

 private:
  Status inspect(const pb::Message& node, size_t scope_bytes);

  size_t elements_ = 0;
  size_t messages_ = 0;
  size_t comparisons_ = 0;      // of ranges and options, which the linker compares in pairs
  size_t widest_message_ = 0;   // in fields
  size_t option_messages_ = 0;  // message literals in the values of options
};

}  // namespace millrace::serde::protobuf
