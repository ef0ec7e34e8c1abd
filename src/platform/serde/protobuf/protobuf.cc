#include "platform/serde/protobuf/protobuf.h"

#include <google/protobuf/descriptor.pb.h>

#include <mutex>

#include "platform/serde/protobuf/compatibility.h"
#include "platform/serde/protobuf/datum.h"
#include "platform/serde/protobuf/model.h"
#include "platform/serde/protobuf/printer.h"
#include "security/crypto.h"

namespace millrace::serde {
namespace protobuf {
namespace {

class ProtobufSchema final : public ParsedSchema {
 public:
  ProtobufSchema(std::unique_ptr<File> file, std::string text)
      : file_(std::move(file)), text_(std::move(text)), model_(*file_) {}

  static const pb::FileDescriptor& descriptor_of(const ParsedSchema& schema) {
    ASSERT(schema.format() == Format::protobuf);
    return static_cast<const ProtobufSchema&>(schema).file_->descriptor();
  }

  Format format() const override { return Format::protobuf; }
  std::string name(MessagePath message) const override {
    const Result<const pb::Descriptor*> type = file_->message(message);
    return type.ok() ? (*type)->full_name() : "";
  }
  std::string canonical_text() const override { return text_; }
  std::string normalized_text() const override {
    const Result<std::string> text = print_file(*file_, true);
    return text.ok() ? *text : text_;  // qualified names can make it too large
  }

  std::vector<Incompatibility> incompatibilities(const ParsedSchema& writer) const override {
    if (writer.format() != format())
      return {{"SCHEMA_TYPE_CHANGED", "#/", "the writer's schema is not Protobuf"}};
    return compare_files(file_->descriptor(), descriptor_of(writer));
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
    TRY_ASSIGN(const pb::Descriptor* type, file_->message(message));
    return datum_to_json(*file_, *type, data, out);
  }
  Status from_json(std::string_view json, Bytes& out, MessagePath message) const override {
    TRY_ASSIGN(const pb::Descriptor* type, file_->message(message));
    return datum_from_json(*file_, *type, json, out);
  }

 private:
  const Schema& model_of(const pb::Descriptor& type) const {
    const std::lock_guard lock(mutex_);
    return *model_.of(type);
  }

  const std::unique_ptr<File> file_;
  const std::string text_;
  mutable std::mutex mutex_;
  mutable Model model_;
};

}  // namespace
}  // namespace protobuf

Result<ParsedSchemaPtr> parse_protobuf(std::string_view text, std::span<const Reference> references) try {
  const google::protobuf::LogSilencer silence;
  TRY_ASSIGN(auto file, protobuf::File::parse(text, references));
  TRY_ASSIGN(std::string canonical, protobuf::print_file(*file, false));
  // The registry stores the canonical text, so the schema is what that text says.
  if (canonical != text) {
    TRY_ASSIGN(file, protobuf::File::parse(canonical, references));
  }
  return ParsedSchemaPtr(std::make_shared<protobuf::ProtobufSchema>(std::move(file), std::move(canonical)));
} catch (const google::protobuf::FatalException& failure) {
  return Error(ErrorCode::parse_error, failure.message());
}

std::string serialized_protobuf(const ParsedSchema& schema) {
  const auto& file = protobuf::ProtobufSchema::descriptor_of(schema);
  google::protobuf::FileDescriptorProto descriptor;
  file.CopyTo(&descriptor);
  file.CopyJsonNameTo(&descriptor);  // some clients do not derive these names
  return security::to_base64(as_bytes(protobuf::serialize_datum(descriptor)));
}

Result<std::vector<int32_t>> protobuf_message_path(const ParsedSchema& schema, const std::string& full_name) {
  if (schema.format() != Format::protobuf)
    return Error(ErrorCode::invalid_argument, "only a Protobuf schema has messages to choose from");
  const auto& file = protobuf::ProtobufSchema::descriptor_of(schema);
  const auto* type = file.pool()->FindMessageTypeByName(full_name);
  if (type == nullptr || type->file() != &file)
    return Error(ErrorCode::invalid_argument, "the schema has no message " + full_name);
  std::vector<int32_t> path;
  for (; type != nullptr; type = type->containing_type()) path.push_back(type->index());
  return std::vector<int32_t>(path.rbegin(), path.rend());
}

}  // namespace millrace::serde
