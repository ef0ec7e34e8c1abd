#include "platform/serde/protobuf/protobuf.h"

#include <mutex>

#include "platform/serde/protobuf/compatibility.h"
#include "platform/serde/protobuf/datum.h"
#include "platform/serde/protobuf/descriptors.h"
#include "platform/serde/protobuf/json_mapping.h"
#include "platform/serde/protobuf/model.h"
#include "security/crypto.h"

namespace millrace::serde {
namespace protobuf {
namespace {

void restore_field_names(pb::DescriptorProto& type) {
  for (pb::FieldDescriptorProto& field : *type.mutable_field())
    field.set_name(field.name().substr(0, field.name().find(kNamesakeSuffix)));
  for (pb::DescriptorProto& nested : *type.mutable_nested_type()) restore_field_names(nested);
}

class ProtobufSchema final : public ParsedSchema {
 public:
  explicit ProtobufSchema(std::unique_ptr<File> file)
      : file_(std::move(file)), model_(*file_), layouts_(*file_) {}

  static const File& file_of(const ParsedSchema& schema) {
    ASSERT(schema.format() == Format::protobuf);
    return *static_cast<const ProtobufSchema&>(schema).file_;
  }

  Format format() const override { return Format::protobuf; }
  std::string name(MessagePath message) const override {
    const Result<const pb::Descriptor*> type = file_->message(message);
    return type.ok() ? (*type)->full_name() : "";
  }
  std::string canonical_text() const override { return print_source(file_->source()); }
  std::string normalized_text() const override {
    return print_source(normalized_source(file_->source(), file_->symbols(), Normalization::full));
  }
  Result<std::string> formatted_text(std::string_view format) const override {
    if (format == "serialized") return serialized_protobuf(*this);
    SourceFile source = file_->source();
    if (format == "ignore_extensions") remove_extensions(source, true);
    return print_source(source);
  }
  bool resembles(const ParsedSchema& stored, bool normalize) const override {
    const auto neutral = [&](const File& file) {
      SourceFile source = normalized_source(file.source(), file.symbols(),
                                            normalize ? Normalization::both : Normalization::layout);
      if (file_->source().is_from_descriptor) remove_extensions(source, false);
      return print_source(source);
    };
    return neutral(*file_) == neutral(file_of(stored));
  }

  Status check_new() const override { return file_->flaw(); }
  bool has_top_level_field(std::string_view name) const override {
    const pb::FileDescriptor& file = file_->file_of_messages();
    for (int i = 0; i < file.message_type_count(); ++i) {
      if (file.message_type(i)->FindFieldByName(std::string(name)) != nullptr) return true;
    }
    return false;
  }
  std::vector<TaggedEntity> tags() const override { return source_tags(file_->source()); }
  Result<std::string> retagged_text(std::span<const TagChange> changes) const override {
    SourceFile source = file_->source();
    for (const TagChange& change : changes) TRY(change_source_tags(source, change));
    return print_source(source);
  }

  std::vector<Incompatibility> incompatibilities(const ParsedSchema& writer) const override {
    if (writer.format() != format())
      return {{"SCHEMA_TYPE_CHANGED", "#/", "the writer's schema is not Protobuf"}};
    return compare_files(file_->descriptor(), file_of(writer).descriptor());
  }

  Result<const Schema*> model(MessagePath message) const override {
    TRY_ASSIGN(const pb::Descriptor* type, file_->message(message));
    return &model_of(*type);
  }
  Result<std::unique_ptr<Decoder>> decoder(const Projection& projection, MessagePath message) const override {
    TRY_ASSIGN(const pb::Descriptor* type, file_->message(message));
    return make_decoder(model_of(*type), file_->new_message(*type), projection);
  }
  Result<std::unique_ptr<Encoder>> encoder(MessagePath message) const override {
    TRY_ASSIGN(const pb::Descriptor* type, file_->message(message));
    return make_encoder(model_of(*type), file_->new_message(*type));
  }

  Status validate(ByteView data, MessagePath message) const override {
    TRY_ASSIGN(const pb::Descriptor* type, file_->message(message));
    return parse_datum(data, *file_->new_message(*type));
  }
  Status to_json(ByteView data, std::string& out, MessagePath message) const override {
    TRY_ASSIGN(const MessageLayout* layout, layout_of(message));
    return datum_to_json(*file_, *layout, data, out);
  }
  Status from_json(std::string_view json, Bytes& out, MessagePath message) const override {
    TRY_ASSIGN(const MessageLayout* layout, layout_of(message));
    return datum_from_json(*file_, *layout, json, out);
  }

 private:
  const Schema& model_of(const pb::Descriptor& type) const {
    const std::lock_guard lock(mutex_);
    return *model_.of(type);
  }

  Result<const MessageLayout*> layout_of(MessagePath message) const {
    TRY_ASSIGN(const pb::Descriptor* type, file_->message(message));
    const std::lock_guard lock(mutex_);
    return layouts_.of(*type);
  }

  const std::unique_ptr<File> file_;
  mutable std::mutex mutex_;
  mutable Model model_;
  mutable JsonLayouts layouts_;
};

std::vector<int32_t> path_of_message(const pb::Descriptor* type) {
  std::vector<int32_t> path;
  for (; type != nullptr; type = type->containing_type()) path.push_back(type->index());
  return {path.rbegin(), path.rend()};
}

/// The messages that `path` can mean. protoc also counts a hidden entry for each map, in the place of the map's field,
/// and the stored text does not keep that place. Empty if there are too many to try.
std::vector<const pb::Descriptor*> possible_messages(const pb::FileDescriptor& file, MessagePath path) {
  constexpr size_t kPossibleMax = 16;
  if (path[0] < 0 || path[0] >= file.message_type_count()) return {};
  std::vector<const pb::Descriptor*> possible{file.message_type(path[0])};
  for (const int32_t index : path.subspan(1)) {
    for (const pb::Descriptor* outer : std::exchange(possible, {})) {
      int declared = outer->nested_type_count();
      while (declared > 0 && outer->nested_type(declared - 1)->options().map_entry()) --declared;
      const int hidden = outer->nested_type_count() - declared;
      for (int i = std::max(index, hidden) - hidden; i <= index && i < declared; ++i) {
        if (!outer->nested_type(i)->options().map_entry()) possible.push_back(outer->nested_type(i));
      }
    }
    if (possible.size() > kPossibleMax) return {};
  }
  return possible;
}

/// Whether `data` is valid and has no unknown fields.
bool fits_message(const File& file, const pb::Descriptor& type, ByteView data) {
  const std::unique_ptr<pb::Message> message = file.new_message(type);
  if (!parse_datum(data, *message).ok()) return false;
  const size_t bytes = message->ByteSizeLong();
  message->DiscardUnknownFields();
  return message->ByteSizeLong() == bytes;
}

}  // namespace
}  // namespace protobuf

Result<ParsedSchemaPtr> parse_protobuf(std::string_view text, std::span<const Reference> references) try {
  const google::protobuf::LogSilencer silence;
  TRY_ASSIGN(auto file, protobuf::File::parse(text, references));
  return ParsedSchemaPtr(std::make_shared<protobuf::ProtobufSchema>(std::move(file)));
} catch (const google::protobuf::FatalException& failure) {
  return Error(ErrorCode::parse_error, failure.message());
}

std::string serialized_protobuf(const ParsedSchema& schema) {
  const auto& file = protobuf::ProtobufSchema::file_of(schema).descriptor();
  google::protobuf::FileDescriptorProto descriptor;
  file.CopyTo(&descriptor);
  file.CopyJsonNameTo(&descriptor);  // some clients do not derive these names
  for (auto& type : *descriptor.mutable_message_type()) protobuf::restore_field_names(type);
  return security::to_base64(as_bytes(protobuf::serialize_datum(descriptor)));
}

std::string missing_protobuf_import(const ParsedSchema& schema) {
  return protobuf::ProtobufSchema::file_of(schema).missing_import();
}

Result<Bytes> canonical_protobuf(const ParsedSchema& schema, MessagePath path, ByteView data) {
  const protobuf::File& file = protobuf::ProtobufSchema::file_of(schema);
  TRY_ASSIGN(const auto* type, file.message(path));
  const auto message = file.new_message(*type);
  TRY(protobuf::parse_datum(data, *message));
  return to_bytes(protobuf::serialize_datum(*message));
}

Result<std::vector<int32_t>> protobuf_message_path(const ParsedSchema& schema, const std::string& full_name) {
  if (schema.format() != Format::protobuf)
    return Error(ErrorCode::invalid_argument, "only a Protobuf schema has messages to choose from");
  const auto& file = protobuf::ProtobufSchema::file_of(schema).file_of_messages();
  const auto* type = file.pool()->FindMessageTypeByName(full_name);
  if (type == nullptr || type->file() != &file)
    return Error(ErrorCode::invalid_argument, "the schema has no message " + full_name);
  return protobuf::path_of_message(type);
}

bool settle_protobuf_message(const ParsedSchema& schema, ByteView data, std::vector<int32_t>& path) {
  if (path.size() < 2 || schema.format() != Format::protobuf) return false;
  const protobuf::File& file = protobuf::ProtobufSchema::file_of(schema);
  auto possible = protobuf::possible_messages(file.file_of_messages(), path);
  const auto found = file.message(path);
  const auto* named = found.ok() ? *found : nullptr;
  const bool is_named_possible = std::erase(possible, named) > 0;
  if (possible.empty()) return false;
  if (is_named_possible && protobuf::fits_message(file, *named, data)) return true;
  std::erase_if(possible, [&](const auto* type) { return !protobuf::fits_message(file, *type, data); });
  if (possible.size() == 1) path = protobuf::path_of_message(possible[0]);
  return true;
}

}  // namespace millrace::serde
