// File: a .proto file with its imports, linked by libprotobuf. Immutable; threads can share it.
#pragma once

#include <google/protobuf/descriptor.h>       // layers: allow pb-header: used only in this folder
#include <google/protobuf/dynamic_message.h>  // layers: allow pb-header: used only in this folder

#include <map>
#include <set>

#include "platform/serde/parsed_schema.h"

namespace millrace::serde::protobuf {

namespace pb = google::protobuf;

class SourceReader;

class File {
 public:
  /// Each text is .proto source, or a FileDescriptorProto in base64. Errors: PARSE_ERROR, LIMIT_EXCEEDED.
  static Result<std::unique_ptr<File>> parse(std::string_view text, std::span<const Reference> references);

  const pb::FileDescriptor& descriptor() const { return *root_; }
  /// Error: INVALID_RECORD.
  Result<const pb::Descriptor*> message(MessagePath path) const;
  std::unique_ptr<pb::Message> new_message(const pb::Descriptor& type) const;

  /// How the source spells the message or enum type of a field of this file.
  const std::string& written_type(const pb::FieldDescriptor& field) const {
    return written_types_.at(&field);
  }
  /// Whether the type is from a built-in import, so that its name implies its fields.
  bool is_built_in(const pb::Descriptor& type) const { return built_in_.contains(type.file()); }
  /// Whether a file that is not built in defines types in google.protobuf.
  bool redefines_well_known_types() const { return redefines_; }

 private:
  Result<const pb::FileDescriptor*> link(const pb::FileDescriptorProto& source, SourceReader& reader);
  Status import_built_in(const std::string& path, SourceReader& reader);
  void note_written_types(const pb::Descriptor& type, const pb::DescriptorProto& source);

  pb::DescriptorPool pool_;
  mutable pb::DynamicMessageFactory factory_;  // has its own lock
  const pb::FileDescriptor* root_ = nullptr;
  std::set<const pb::FileDescriptor*> built_in_;
  std::map<const pb::FieldDescriptor*, std::string> written_types_;
  bool redefines_ = false;
};

}  // namespace millrace::serde::protobuf
