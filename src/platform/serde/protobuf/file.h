// File: a .proto file with its imports, linked by libprotobuf. Immutable; threads can share it.
#pragma once

#include <google/protobuf/descriptor.h>       // layers: allow pb-header: used only in this folder
#include <google/protobuf/dynamic_message.h>  // layers: allow pb-header: used only in this folder

#include "platform/serde/parsed_schema.h"
#include "platform/serde/protobuf/symbols.h"

namespace millrace::serde::protobuf {

namespace pb = google::protobuf;

class File {
 public:
  /// Each text is .proto source, or a FileDescriptorProto in base64. Errors: PARSE_ERROR, LIMIT_EXCEEDED.
  static Result<std::unique_ptr<File>> parse(std::string_view text, std::span<const Reference> references);

  const pb::FileDescriptor& descriptor() const { return *root_; }
  const SourceFile& source() const { return source_; }
  const Symbols& symbols() const { return symbols_; }
  /// A fault for which a new schema is refused. A stored one is read without the faulty part.
  const Status& flaw() const { return flaw_; }
  /// A file whose types this one uses without importing it; empty if there is none.
  const std::string& missing_import() const { return missing_import_; }

  /// The file whose messages records select: this one, or its import if it has nothing but one public import.
  const pb::FileDescriptor& file_of_messages() const;
  /// Error: INVALID_RECORD.
  Result<const pb::Descriptor*> message(MessagePath path) const;
  std::unique_ptr<pb::Message> new_message(const pb::Descriptor& type) const;

  /// Whether the type is from a built-in import, so that its name implies its fields.
  bool is_built_in(const pb::Descriptor& type) const { return built_in_.contains(type.file()); }
  /// Whether a file that is not built in defines types in google.protobuf.
  bool redefines_well_known_types() const { return redefines_; }

 private:
  class Linker;

  pb::DescriptorPool pool_;
  mutable pb::DynamicMessageFactory factory_;  // has its own lock
  const pb::FileDescriptor* root_ = nullptr;
  std::set<const pb::FileDescriptor*> built_in_;
  SourceFile source_;
  Symbols symbols_;
  Status flaw_;
  std::string missing_import_;
  bool redefines_ = false;
};

/// The name of a field in the source; see kNamesakeSuffix.
std::string_view declared_name(const pb::FieldDescriptor& field);

/// Names and values as in source text: {"deprecated", "true"}, {"(my.option)", "{ a: 1 }"}.
using OptionList = std::vector<std::pair<std::string, std::string>>;
/// Leaves out the options that libprotobuf has not interpreted.
Result<OptionList> list_options(const File& file, const pb::Message& options);

}  // namespace millrace::serde::protobuf
