// JSON Schema behind the interface ParsedSchema.
#include <mutex>
#include <nlohmann/json.hpp>

#include "platform/serde/json/codec.h"
#include "platform/serde/json/tokens.h"
#include "platform/serde/json_schema/compatibility.h"
#include "platform/serde/json_schema/document.h"
#include "platform/serde/json_schema/model.h"
#include "platform/serde/json_schema/validation.h"

namespace millrace::serde {
namespace json_schema {
namespace {

// Keeps its buffers between records.
class TextValidator {
 public:
  Status check(const Graph& graph, ByteView text, std::vector<MissingProperty>* missing = nullptr) {
    arena_.reset();
    TRY_ASSIGN(const Value instance, decoder_->decode(text, arena_));
    return validate_instance(graph, instance, text.size(), missing);
  }

 private:
  std::unique_ptr<Decoder> decoder_ = schemaless_json_decoder();
  Arena arena_;
};

// Members are added at the end of their object, so the positions stay valid.
Result<std::string> with_defaults(const std::string& text, const std::vector<MissingProperty>& missing) {
  TRY_ASSIGN(Json root, parse_exact(text));
  for (const MissingProperty& property : missing) {
    Json* object = &root;
    for (const size_t position : property.object) {
      if (!object->is_structured() || position >= object->size())
        return Error(ErrorCode::invalid_record, "invalid JSON");
      object = object->is_array() ? &(*object)[position]
                                  : &object->get_ref<Json::object_t&>().data()[position].second;
    }
    TRY_ASSIGN(Json value, parse_exact(text_of(property.value)));
    if (object->is_object()) object->emplace(std::string(property.name), std::move(value));
  }
  return exact_text(root, false);
}

// The model has only the types, so the other keywords are checked on the text.
class ValidatingEncoder final : public Encoder {
 public:
  ValidatingEncoder(const Graph& graph, const Schema& model) : graph_(graph), plain_(json_encoder(model)) {}

  Status encode(Value value, Bytes& out) override {
    const size_t start = out.size();
    TRY(plain_->encode(value, out));
    return validator_.check(graph_, ByteView(out).subspan(start));
  }

 private:
  const Graph& graph_;
  std::unique_ptr<Encoder> plain_;
  TextValidator validator_;
};

class ParsedJsonSchema final : public ParsedSchema {
 public:
  ParsedJsonSchema(Graph graph, std::string_view text) : graph_(std::move(graph)) {
    append_compact_json(text, text_);
  }

  Format format() const override { return Format::json_schema; }
  std::string name(MessagePath) const override { return std::string(graph_.root->text("title")); }
  std::string canonical_text() const override { return registry_text(false); }
  std::string normalized_text() const override { return registry_text(true); }
  bool resembles(const ParsedSchema& stored, bool normalize) const override {
    const Graph& other = static_cast<const ParsedJsonSchema&>(stored).graph_;
    return normalize && sorted_text_of(*graph_.root->source) == sorted_text_of(*other.root->source);
  }

  bool has_top_level_field(std::string_view name) const override {
    return graph_.root->object.properties.contains(name);
  }
  std::vector<TaggedEntity> tags() const override {
    const Result<Json> document = parse_exact(text_);
    return document.ok() ? tags_of(*document) : std::vector<TaggedEntity>();
  }
  Result<std::string> retagged_text(std::span<const TagChange> changes) const override {
    TRY_ASSIGN(Json document, parse_exact(text_));
    for (const TagChange& change : changes) TRY(change_tags(document, change));
    return exact_text(document, false);
  }

  std::vector<Incompatibility> incompatibilities(const ParsedSchema& writer) const override {
    return compare_with(writer, Policy::strict);
  }
  std::vector<Incompatibility> lenient_incompatibilities(const ParsedSchema& writer) const override {
    return compare_with(writer, Policy::lenient);
  }

  Result<const Schema*> model(MessagePath) const override {
    std::call_once(model_once_, [this] { model_ = to_model(graph_, pool_); });
    return model_;
  }

  Result<std::unique_ptr<Decoder>> decoder(const Projection& projection, MessagePath) const override {
    TRY_ASSIGN(const Schema* schema, model({}));
    return json_decoder(*schema, projection);
  }

  Result<std::unique_ptr<Encoder>> encoder(MessagePath) const override {
    TRY_ASSIGN(const Schema* schema, model({}));
    return std::unique_ptr<Encoder>(std::make_unique<ValidatingEncoder>(graph_, *schema));
  }

  Status validate(ByteView data, MessagePath) const override { return TextValidator().check(graph_, data); }

  // A stored record is shown even if it violates the schema, as serializers need not validate.
  Status to_json(ByteView data, std::string& out, MessagePath) const override {
    Arena arena;
    TRY(schemaless_json_decoder()->decode(data, arena));
    append_compact_json(as_text(data), out);
    return {};
  }

  Status from_json(std::string_view json, Bytes& out, MessagePath) const override {
    std::vector<MissingProperty> missing;
    TRY(TextValidator().check(graph_, as_bytes(json), &missing));
    std::string compact;
    append_compact_json(json, compact);
    if (!missing.empty()) {
      Result<std::string> completed = with_defaults(compact, missing);
      if (!completed.ok()) return Error(ErrorCode::invalid_record, completed.error().message);
      compact = std::move(*completed);
    }
    out.insert(out.end(), compact.begin(), compact.end());
    return {};
  }

 private:
  std::string registry_text(bool sorted) const {
    const Result<Json> document = parse_exact(text_);  // fails for a number such as 1e999
    return document.ok() ? exact_text(*document, sorted)
           : sorted      ? sorted_text_of(*graph_.root->source)
                         : text_;
  }

  std::vector<Incompatibility> compare_with(const ParsedSchema& writer, Policy policy) const {
    if (writer.format() != format())
      return {{"TYPE_CHANGED", "#/", "the writer's schema is not a JSON Schema"}};
    return compare_schemas(static_cast<const ParsedJsonSchema&>(writer).graph_, graph_, policy);
  }

  Graph graph_;
  std::string text_;
  // The registry never needs the model, so it is built on first use.
  mutable std::once_flag model_once_;
  mutable SchemaPool pool_;
  mutable Result<const Schema*> model_{nullptr};
};

}  // namespace
}  // namespace json_schema

Result<ParsedSchemaPtr> parse_json_schema(std::string_view text, std::span<const Reference> references) {
  TRY_ASSIGN(json_schema::Graph graph, json_schema::compile(text, references));
  return ParsedSchemaPtr(std::make_shared<json_schema::ParsedJsonSchema>(std::move(graph), text));
}

}  // namespace millrace::serde
