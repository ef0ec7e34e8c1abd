// The ParsedSchema of Avro.
#include "platform/serde/avro/avro_schema.h"

#include <mutex>

#include "platform/serde/avro/binary.h"
#include "platform/serde/avro/json_encoding.h"
#include "platform/serde/avro/printer.h"
#include "platform/serde/avro/resolution.h"
#include "platform/serde/avro/tags.h"
#include "platform/serde/json/codec.h"

namespace millrace::serde {

namespace {

/// If the whole schema is "bytes", the registry's serializers write the bytes without Avro's length.
class AvroRawBytes final : public Decoder, public Encoder {
 public:
  explicit AvroRawBytes(const Schema& schema) : schema_(schema) {}

  Result<Value> decode(ByteView data, Arena&) override { return avro::value_of_content(schema_, data); }

  Status encode(Value value, Bytes& out) override {
    Arena arena;
    TRY(check_shape(schema_, value));
    TRY_ASSIGN(const ByteView content, avro::content_of_value(schema_, value, arena));
    out.insert(out.end(), content.begin(), content.end());
    return {};
  }

 private:
  const Schema& schema_;
};

class AvroSchema final : public ParsedSchema {
 public:
  explicit AvroSchema(avro::Document document) : document_(std::move(document)), root_(*document_.root) {}

  Format format() const override { return Format::avro; }
  std::string name(MessagePath) const override { return root_.name; }
  std::string canonical_text() const override { return avro::registry_text(document_); }
  std::string normalized_text() const override { return avro::normalized_registry_text(document_); }
  Result<std::string> formatted_text(std::string_view format) const override {
    return format == "resolved" ? avro::resolved_text(document_, false) : canonical_text();
  }
  // The order of properties never counts, nor whether a type is imported or written out.
  bool resembles(const ParsedSchema& stored, bool) const override {
    const Result<std::string> own = comparable_text();
    const Result<std::string> other = comparable_avro_text(stored);
    return own.ok() && other.ok() && *own == *other;
  }
  Result<std::string> comparable_text() const { return avro::resolved_text(document_, true); }

  Status check_new() const override { return document_.flaw; }
  bool has_top_level_field(std::string_view name) const override {
    return root_.type == Type::record && root_.find(name).has_value();
  }
  std::vector<TaggedEntity> tags() const override {
    const Result<std::string> text = avro::resolved_text(document_, false);
    return avro::tags_of(text.ok() ? *text : canonical_text());
  }
  Result<std::string> retagged_text(std::span<const TagChange> changes) const override {
    return avro::with_changed_tags(canonical_text(), changes);
  }

  std::vector<Incompatibility> incompatibilities(const ParsedSchema& writer) const override {
    return compare_with(writer).errors;
  }
  std::vector<Incompatibility> warnings(const ParsedSchema& writer) const override {
    return compare_with(writer).warnings;
  }

  Result<const Schema*> model(MessagePath) const override { return &root_; }
  Result<std::unique_ptr<Decoder>> decoder(const Projection& projection, MessagePath) const override {
    if (root_.type == Type::bytes) return {std::make_unique<AvroRawBytes>(root_)};
    return avro::binary_decoder(root_, root_, projection);
  }
  Result<std::unique_ptr<Encoder>> encoder(MessagePath) const override {
    if (root_.type == Type::bytes) return {std::make_unique<AvroRawBytes>(root_)};
    return avro::binary_encoder(root_);
  }

  Status validate(ByteView data, MessagePath) const override {
    return root_.type == Type::bytes ? Status() : avro::validate_binary(root_, data);
  }

  Status to_json(ByteView data, std::string& out, MessagePath) const override {
    Arena arena;
    TRY_ASSIGN(const Value value, decode(data, arena));
    return avro::write_json(root_, value, out);
  }

  Status from_json(std::string_view json, Bytes& out, MessagePath) const override {
    Arena arena;
    ValueBudget budget(json.size());
    TRY_ASSIGN(const Value untyped, schemaless_json_decoder()->decode(as_bytes(json), arena));
    TRY_ASSIGN(const Value value, avro::read_json(root_, untyped, arena, budget));
    return encoder({}).value()->encode(value, out);
  }

 private:
  /// To prepare a decoder costs more than to read a record. So one is kept, for whichever thread finds it free.
  Result<Value> decode(ByteView data, Arena& arena) const {
    const std::unique_lock lock(mutex_, std::try_to_lock);
    if (!lock) return decoder({}, {}).value()->decode(data, arena);
    if (!kept_) kept_ = decoder({}, {}).value();
    return kept_->decode(data, arena);
  }

  avro::Verdict compare_with(const ParsedSchema& writer) const {
    if (writer.format() == Format::avro) return avro::compare(root_, **writer.model());
    return {{Incompatibility{"SCHEMA_TYPE_MISMATCH", "/", "the writer's schema is not an Avro schema"}}, {}};
  }

  const avro::Document document_;
  const Schema& root_;
  mutable std::mutex mutex_;
  mutable std::unique_ptr<Decoder> kept_;
};

}  // namespace

Result<std::string> comparable_avro_text(const ParsedSchema& schema) {
  ASSERT(schema.format() == Format::avro);
  return static_cast<const AvroSchema&>(schema).comparable_text();
}

Result<ParsedSchemaPtr> parse_avro(std::string_view text, std::span<const Reference> references) {
  TRY_ASSIGN(avro::Document document, avro::parse_document(text, references));
  return {std::make_shared<const AvroSchema>(std::move(document))};
}

}  // namespace millrace::serde
