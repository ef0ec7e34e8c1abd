// Between syntax trees and libprotobuf's unlinked descriptors.
#pragma once

#include <google/protobuf/descriptor.pb.h>  // layers: allow pb-header: used only in this folder

#include <functional>

#include "base/bytes.h"
#include "platform/serde/protobuf/symbols.h"

namespace millrace::serde::protobuf {

namespace pb = google::protobuf;

/// The number of the options (confluent.field_meta) and its siblings.
inline constexpr int kMetaOptionNumber = 1088;

/// A standard option that is newer than libprotobuf 3.21. None of them affects the data.
struct NewerOption {
  std::string_view owner, name;
  int number;
  std::string_view words;  ///< the values from 0 on, separated by commas
};
inline constexpr NewerOption kNewerOptions[] = {
    {"FieldOptions", "debug_redact", 16, "false,true"},
    {"EnumValueOptions", "debug_redact", 3, "false,true"},
    {"FieldOptions", "retention", 17, "RETENTION_UNKNOWN,RETENTION_RUNTIME,RETENTION_SOURCE"},
    {"FieldOptions", "targets", 19,
     "TARGET_TYPE_UNKNOWN,TARGET_TYPE_FILE,TARGET_TYPE_EXTENSION_RANGE,TARGET_TYPE_MESSAGE,TARGET_TYPE_FIELD,"
     "TARGET_TYPE_ONEOF,TARGET_TYPE_ENUM,TARGET_TYPE_ENUM_ENTRY,TARGET_TYPE_SERVICE,TARGET_TYPE_METHOD"}};

inline Error editions_unsupported() {
  return {ErrorCode::parse_error, "Protobuf editions are not supported; use proto2 or proto3"};
}

// from_descriptor.cc
/// The contents of all length-delimited fields with this number.
std::vector<std::string> strings_in(const pb::UnknownFieldSet& fields, int number);
/// As in Confluent's registry, custom options other than Confluent's are left out.
SourceFile source_of(const pb::FileDescriptorProto& file);
/// The text for an encoded FileDescriptorProto. Errors: PARSE_ERROR, LIMIT_EXCEEDED.
Result<std::string> descriptor_text(ByteView serialized);

// to_descriptor.cc
/// How much of a file its descriptor has. Registries hold files that libprotobuf links only with less.
enum class Detail : uint8_t {
  all,
  no_custom_options,  ///< other than Confluent's
  encoding,           ///< only messages, enums, and the options that decide how their values are read
};

struct Unlinked {
  pb::FileDescriptorProto file;
  std::set<std::string> used_files;  ///< those that define its types; `file` has no imports yet
  bool has_meta = false;             ///< it has one of Confluent's options
  Status flaw;                       ///< a fault that no program accepts, such as two fields with one number
};

/// Finds a type as Symbols::type() does.
using TypeFinder = std::function<const Symbol*(const std::string& name, const std::string& scope)>;
/// Error: PARSE_ERROR, if a type is not defined.
Result<Unlinked> descriptor_of(const SourceFile& source, const TypeFinder& find, Detail detail);

/// libprotobuf 3.21 refuses fields of proto3 whose names differ only in case or underscores. The later one is
/// linked with this suffix and its number.
inline constexpr std::string_view kNamesakeSuffix = "__namesake";

}  // namespace millrace::serde::protobuf
