#include "platform/serde/protobuf/file.h"

#include <fmt/format.h>

#include "platform/serde/protobuf/built_in.h"
#include "platform/serde/protobuf/source_reader.h"

namespace millrace::serde::protobuf {
namespace {

struct FirstLinkError final : pb::DescriptorPool::ErrorCollector {
  void AddError(const std::string&, const std::string& element, const pb::Message*, ErrorLocation,
                const std::string& message) override {
    if (text.empty()) text = element + ": " + message;
  }
  std::string text;
};

// libprotobuf's own definition of a well-known file, or null.
const pb::FileDescriptor* well_known_file(const std::string& path) {
  return path.starts_with("google/protobuf/") ? pb::DescriptorPool::generated_pool()->FindFileByName(path)
                                              : nullptr;
}

}  // namespace

Result<std::unique_ptr<File>> File::parse(std::string_view text, std::span<const Reference> references) {
  auto file = std::make_unique<File>();
  SourceReader reader;
  pb::FileDescriptorProto source;
  const auto add = [&](const std::string& name, std::string_view content) -> Status {
    TRY_ASSIGN(source, reader.read(name, content));
    TRY_ASSIGN(file->root_, file->link(source, reader));
    if (source.package() == "google.protobuf" || file->pool_.FindMessageTypeByName("google.protobuf"))
      file->redefines_ = true;
    return {};
  };
  for (const Reference& reference : references) {
    if (well_known_file(reference.name) || file->pool_.FindFileByName(reference.name)) continue;
    if (const Status added = add(reference.name, reference.text); !added.ok())
      return Error(added.code(), fmt::format("in the import {}: {}", reference.name, added.error().message));
  }
  TRY(add("default", text));
  for (int i = 0; i < source.message_type_size(); ++i)
    file->note_written_types(*file->root_->message_type(i), source.message_type(i));
  for (int i = 0; i < source.extension_size(); ++i)
    file->written_types_[file->root_->extension(i)] = source.extension(i).type_name();
  return file;
}

Result<const pb::FileDescriptor*> File::link(const pb::FileDescriptorProto& source, SourceReader& reader) {
  for (const std::string& path : source.dependency()) {
    if (pool_.FindFileByName(path) == nullptr) TRY(import_built_in(path, reader));
  }
  FirstLinkError error;
  const pb::FileDescriptor* linked = pool_.BuildFileCollectingErrors(source, &error);
  if (linked == nullptr) return Error(ErrorCode::parse_error, error.text);
  return linked;
}

Status File::import_built_in(const std::string& path, SourceReader& reader) {
  pb::FileDescriptorProto source;
  if (const pb::FileDescriptor* known = well_known_file(path)) {
    known->CopyTo(&source);
  } else if (const std::optional<std::string> text = built_in_source(path)) {
    TRY_ASSIGN(source, reader.read(path, *text));
  } else {
    return Error(ErrorCode::parse_error, fmt::format("the import {} is not among the references", path));
  }
  TRY_ASSIGN(const pb::FileDescriptor* linked, link(source, reader));
  built_in_.insert(linked);
  return {};
}

void File::note_written_types(const pb::Descriptor& type, const pb::DescriptorProto& source) {
  for (int i = 0; i < type.field_count(); ++i) {
    if (source.field(i).has_type_name()) written_types_[type.field(i)] = source.field(i).type_name();
  }
  for (int i = 0; i < type.extension_count(); ++i)
    written_types_[type.extension(i)] = source.extension(i).type_name();
  for (int i = 0; i < type.nested_type_count(); ++i)
    note_written_types(*type.nested_type(i), source.nested_type(i));
}

Result<const pb::Descriptor*> File::message(MessagePath path) const {
  static constexpr int32_t kFirst[] = {0};
  if (path.empty()) path = kFirst;
  const pb::Descriptor* type = nullptr;
  for (const int32_t index : path) {
    if (index < 0 || index >= (type ? type->nested_type_count() : root_->message_type_count())) {
      return Error(ErrorCode::invalid_record,
                   fmt::format("the schema has no message with the indexes [{}]", fmt::join(path, ", ")));
    }
    type = type ? type->nested_type(index) : root_->message_type(index);
  }
  return type;
}

std::unique_ptr<pb::Message> File::new_message(const pb::Descriptor& type) const {
  return std::unique_ptr<pb::Message>(factory_.GetPrototype(&type)->New());
}

}  // namespace millrace::serde::protobuf
