// AVRO, PROTOBUF, JSON_SR and PROTOBUF_NOSR. Each record is read with the schema that it was written with.

#include <fmt/format.h>

#include <algorithm>

#include "base/strings/text.h"
#include "platform/serde/protobuf/protobuf.h"
#include "platform/sql/formats/foreign_schema.h"
#include "platform/sql/formats/row_codec.h"

namespace millrace::sql {
namespace {

/// Whether SchemaMapping::reshapes() can be true for this type.
bool can_be_reshaped(const SqlType& type) {
  return type.id() == TypeId::map || std::ranges::any_of(type.fields(), [](const SqlField& field) {
           const std::string name = upper_case(field.name);
           return name.contains("ONEOF.FIELD.") || name.starts_with("CONNECT_UNION_FIELD_") ||
                  can_be_reshaped(field.type);
         });
}

class SchemaRowCodec final : public RowCodec {
 public:
  SchemaRowCodec(Encoding encoding, SchemasPtr schemas, std::vector<bool> wanted)
      : encoding_(std::move(encoding)), schemas_(std::move(schemas)), wanted_(std::move(wanted)) {
    if (encoding_.format == DataFormat::json_sr) json_ = make_json_codec(encoding_, wanted_);
    needs_schema_ = !json_ || can_be_reshaped(encoding_.type());
  }

  Result<Value> decode(ByteView data, Arena& arena) override { return decode_record(data, {}, arena); }

  Result<Value> decode_record(ByteView data, record::HeaderRange headers, Arena& arena) override {
    if (headers.empty() && begins_like_last(data)) return read(*last_, data.subspan(last_tag_.size()), arena);
    return decode_any(data, headers, arena);
  }

  bool decode_columns(ByteView data, Arena& arena, std::span<Value> columns) override {
    if (!needs_schema_)
      return data.size() > kTagBytes && data[0] == 0 &&
             json_->decode_columns(data.subspan(kTagBytes), arena, columns);
    return last_ != nullptr && last_->in_place && begins_like_last(data) &&
           last_->decoder->decode_fields(data.subspan(last_tag_.size()), arena, columns);
  }

  Status encode(Value value, Bytes& out) override {
    if (writer_ && meaning_of(writer_->id, *writer_->schema, writer_->check_at_ms) != Meaning::same)
      writer_.reset();
    if (!writer_) TRY(make_writer());
    for (const uint8_t byte : writer_->tag) out.push_back(byte);
    const auto is_plain = [](const Value& column) {
      return column.kind() == serde::Kind::string ? is_ascii(column.as_string()) : !column.is_null();
    };
    if (writer_->as_it_is && !value.is_null() && std::ranges::all_of(value.items(), is_plain))
      return writer_->encoder->encode(value, out);
    scratch_.reset();
    TRY_ASSIGN(const Value converted, writer_->mapping.from_sql(value, scratch_));
    return writer_->encoder->encode(converted, out);
  }

 private:
  bool begins_like_last(ByteView data) const {
    return last_ != nullptr && data.size() >= last_tag_.size() &&
           equal_short(data.data(), last_tag_.data(), last_tag_.size()) &&
           schemas_->mono_ms() < last_->check_at_ms;
  }

  [[gnu::noinline]] Result<Value> decode_any(ByteView data, record::HeaderRange headers, Arena& arena) {
    const ByteView whole = data;
    last_ = nullptr;
    serde::SchemaTag tag;
    if (const std::optional<serde::Format> format = encoding_.registry_format()) {
      TRY_ASSIGN(const serde::Frame frame,
                 serde::Frame::read(data, serde::schema_header(headers, encoding_.part)));
      tag = frame.tag();
      message_.clear();
      TRY_ASSIGN(data, frame.payload(*format, message_));
    }
    if (!needs_schema_) return json_->decode(data, arena);
    TRY_ASSIGN(const bool is_ambiguous, settle_message(tag, data));
    for (Reader& reader : readers_) {
      if (reader.replaced || reader.tag != tag || reader.message != message_) continue;
      reader.replaced = meaning_of(tag, *reader.schema, reader.check_at_ms) == Meaning::changed;
      if (reader.replaced) continue;
      if (headers.empty() && tagged_ && !is_ambiguous) {
        last_ = &reader;
        last_tag_.assign(whole.data(), data.data());
      }
      return read(reader, data, arena);
    }
    TRY_ASSIGN(Reader reader, make_reader(tag));
    if (readers_.size() < kReadersMax) return read(readers_.emplace_back(std::move(reader)), data, arena);
    // Values can refer to their schema, and this one is not kept.
    TRY_ASSIGN(const Value value, read(reader, data, arena));
    return arena.clone(value);
  }

  /// Returns whether records with this tag and these indexes can be different messages.
  Result<bool> settle_message(const serde::SchemaTag& tag, ByteView data) {
    if (message_.size() < 2) return false;
    for (const Reader& reader : readers_) {
      if (!reader.replaced && reader.tag == tag)
        return serde::settle_protobuf_message(*reader.schema, data, message_);
    }
    TRY_ASSIGN(const serde::ParsedSchemaPtr schema, schema_of(tag));
    return serde::settle_protobuf_message(*schema, data, message_);
  }

  enum class Meaning : uint8_t { same, changed, gone };

  static constexpr size_t kTagBytes = 5;  // with an id
  static constexpr size_t kReadersMax = 256;
  static constexpr int64_t kCheckIntervalMs = 1'000;

  struct Reader {
    serde::SchemaTag tag;
    std::vector<int32_t> message;
    serde::ParsedSchemaPtr schema;
    SchemaMapping mapping;
    std::unique_ptr<serde::Decoder> decoder;
    bool is_plain_json = false;
    bool in_place = !is_plain_json && mapping.is_identity();
    int64_t check_at_ms = 0;
    bool replaced = false;  // it is kept, because values can refer to its schema
  };

  struct Writer {
    Bytes tag;
    serde::ParsedSchemaPtr schema;
    SchemaMapping mapping;
    std::unique_ptr<serde::Encoder> encoder;
    int32_t id = 0;
    bool as_it_is = mapping.is_identity();
    int64_t check_at_ms = 0;
  };

  Result<Value> read(Reader& reader, ByteView data, Arena& arena) {
    if (reader.is_plain_json) return json_->decode(data, arena);
    TRY_ASSIGN(const Value value, reader.decoder->decode(data, arena));
    return reader.mapping.to_sql(value, arena);
  }

  /// Whether `tag` still names `schema`: a registry that has lost its topic can assign an id again. Most checks
  /// are answered by the client's cache.
  Meaning meaning_of(const serde::SchemaTag& tag, const serde::ParsedSchema& schema,
                     int64_t& check_at_ms) const {
    if (!tagged_ || schemas_->mono_ms() < check_at_ms) return Meaning::same;
    return checked_meaning(tag, schema, check_at_ms);
  }

  [[gnu::noinline]] Meaning checked_meaning(const serde::SchemaTag& tag, const serde::ParsedSchema& schema,
                                            int64_t& check_at_ms) const {
    const Result<KnownSchema> known = registered(tag);
    check_at_ms = schemas_->mono_ms() + kCheckIntervalMs;
    if (!known) return known.code() == ErrorCode::not_found ? Meaning::gone : Meaning::same;
    return known->parsed.get() == &schema || known->parsed->canonical_text() == schema.canonical_text()
               ? Meaning::same
               : Meaning::changed;
  }

  Result<KnownSchema> registered(const serde::SchemaTag& tag) const {
    if (!schemas_) return no_registry();
    return schemas_->find(tag);
  }

  Result<KnownSchema> own_schema() const {
    if (encoding_.schema_id) return registered(*encoding_.schema_id);
    TRY_ASSIGN(const NewSchema schema, encoding_.generate_schema());
    if (encoding_.registry_format()) return schemas_ ? schemas_->add(schema) : no_registry();
    TRY_ASSIGN(const serde::ParsedSchemaPtr parsed, serde::parse_schema(schema.format, schema.text));
    return KnownSchema{.parsed = parsed};
  }

  static Error wrong_schema(const serde::SchemaTag& tag, std::string_view reason) {
    return {ErrorCode::invalid_record, fmt::format("schema {}: {}", serde::tag_text(tag), reason)};
  }

  /// A record that names a wrong schema is skipped, but no record is skipped because the registry is down.
  Result<serde::ParsedSchemaPtr> schema_of(const serde::SchemaTag& tag) const {
    const Result<KnownSchema> known = encoding_.registry_format() ? registered(tag) : own_schema();
    if (known.code() == ErrorCode::not_found || known.code() == ErrorCode::invalid_argument)
      return wrong_schema(tag, known.error().message);
    if (!known) return known.error();
    const serde::Format format = known->parsed->format();
    if (format != encoding_.registry_format().value_or(format))
      return wrong_schema(tag, fmt::format("its type is {}", serde::format_name(format)));
    return known->parsed;
  }

  Result<Reader> make_reader(const serde::SchemaTag& tag) const {
    TRY_ASSIGN(const serde::ParsedSchemaPtr parsed, schema_of(tag));
    const serde::ParsedSchema& schema = *parsed;
    const Result<const serde::Schema*> model = schema.model(message_);
    if (!model) return wrong_schema(tag, model.error().message);
    SchemaMapping mapping(encoding_.type(), **model);
    auto decoder = schema.decoder(mapping.projection(wanted_), message_);
    if (!decoder) return wrong_schema(tag, decoder.error().message);
    const bool is_plain_json = json_ && !mapping.reshapes();
    return Reader{tag, message_, parsed, std::move(mapping), std::move(*decoder), is_plain_json};
  }

  [[gnu::noinline]] Status make_writer() {
    TRY_ASSIGN(const KnownSchema known, own_schema());
    TRY_ASSIGN(const std::vector<int32_t> message, message_path(*known.parsed, encoding_.schema_name));
    TRY_ASSIGN(const serde::Schema* model, known.parsed->model(message));
    TRY_ASSIGN(auto encoder, known.parsed->encoder(message));
    Bytes tag;
    if (encoding_.registry_format()) serde::append_tag(known.id, known.parsed->format(), message, tag);
    writer_ = std::make_unique<Writer>(Writer{
        std::move(tag), known.parsed, SchemaMapping(encoding_.type(), *model), std::move(encoder), known.id});
    return {};
  }

  const Encoding encoding_;
  const bool tagged_ = encoding_.registry_format().has_value();
  const SchemasPtr schemas_;
  const std::vector<bool> wanted_;
  std::unique_ptr<RowCodec> json_;  // JSON is read without its schema, if that has the shape of the columns
  bool needs_schema_ = true;
  std::vector<Reader> readers_;
  Reader* last_ = nullptr;  // of the last record, if that had no headers
  Bytes last_tag_;
  std::unique_ptr<Writer> writer_;
  std::vector<int32_t> message_;  // of the current record
  Arena scratch_;
};

}  // namespace

std::unique_ptr<RowCodec> make_schema_codec(const Encoding& encoding, const SchemasPtr& schemas,
                                            const std::vector<bool>& wanted) {
  return std::make_unique<SchemaRowCodec>(encoding, schemas, wanted);
}

}  // namespace millrace::sql
