#include "platform/registry/client/editable_json.h"

#include <map>
#include <nlohmann/json.hpp>

#include "platform/registry/client/kept_json.h"
#include "platform/serde/avro/binary.h"
#include "platform/serde/avro/names.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/protobuf/protobuf.h"

namespace millrace::registry {
namespace {

/// A copy of an Avro schema in which each tagged branch is a record with one field. Such a record has the same binary
/// encoding as its field, and its plain JSON is the tag.
class TaggedSchema {
 public:
  explicit TaggedSchema(const serde::Schema& original) : root_(copy_of(original)) {
    // Not by recursion, because records can refer to each other in chains of any length.
    while (!unfinished_.empty()) {
      serde::Schema& next = *unfinished_.back();
      unfinished_.pop_back();
      finish(next);
    }
  }

  Result<std::string> to_json(ByteView datum) const {
    serde::Arena arena;
    std::string json;
    const std::unique_ptr<serde::Decoder> decoder = serde::avro::binary_decoder(*root_, *root_);
    TRY_ASSIGN(const serde::Value value, decoder->decode(datum, arena));
    TRY(serde::append_json(*root_, value, json));
    return json;
  }

  Status from_json(std::string_view json, Bytes& out) const {
    serde::Arena arena;
    const std::unique_ptr<serde::Decoder> decoder = serde::json_decoder(*root_);
    TRY_ASSIGN(const serde::Value value, decoder->decode(as_bytes(json), arena));
    return serde::avro::binary_encoder(*root_)->encode(value, out);
  }

 private:
  const serde::Schema* copy_of(const serde::Schema& original) {
    const auto [entry, is_new] = copies_.try_emplace(&original);
    if (is_new) entry->second = unfinished_.emplace_back(pool_.add(original));
    return entry->second;
  }

  void finish(serde::Schema& copy) {
    const bool has_tags = copy.type == serde::Type::variant && &copy.non_null() == &copy;
    if (copy.element != nullptr) copy.element = copy_of(*copy.element);
    for (serde::Field& field : copy.fields) {
      if (field.schema == nullptr) continue;  // a symbol
      field.schema = copy_of(*field.schema);
      if (!has_tags || field.schema->type == serde::Type::null) continue;
      const std::string tag(serde::avro::label_of(*field.schema));
      field.schema = pool_.record("tag" + std::to_string(tags_++), {{.name = tag, .schema = field.schema}});
    }
  }

  serde::SchemaPool pool_;
  std::map<const serde::Schema*, const serde::Schema*> copies_;
  std::vector<serde::Schema*> unfinished_;
  size_t tags_ = 0;
  const serde::Schema* const root_;
};

Result<std::string> tagged_json(const RecordWriter& writer, ByteView datum) {
  if (writer.schema->format() == serde::Format::avro) {
    TRY_ASSIGN(const serde::Schema* model, writer.schema->model());
    return TaggedSchema(*model).to_json(datum);
  }
  std::string json;
  TRY(append_plain_json(*writer.schema, writer.message, datum, json));
  return json;
}

Result<std::string> own_json(const RecordWriter& writer, ByteView datum) {
  std::string json;
  TRY(writer.schema->to_json(datum, json, writer.message));
  return json;
}

/// Each kind of JSON hides something that the other shows: nanoseconds, or whether a field with a default is set. The
/// order of fields and of a map's entries does not count.
bool has_same_values(const RecordWriter& writer, ByteView a, ByteView b) {
  if (std::ranges::equal(a, b)) return true;
  return std::ranges::all_of(std::array{tagged_json, own_json}, [&](const auto json_of) {
    const Result<std::string> first = json_of(writer, a), second = json_of(writer, b);
    return first.ok() && second.ok() &&
           nlohmann::json::parse(*first, nullptr, false) == nlohmann::json::parse(*second, nullptr, false);
  });
}

/// Whether two Protobuf messages differ only in their encoding. Otherwise `a` may have fields that no JSON shows.
bool is_same_message(const RecordWriter& writer, ByteView a, ByteView b) {
  const Result<Bytes> first = serde::canonical_protobuf(*writer.schema, writer.message, a);
  const Result<Bytes> second = serde::canonical_protobuf(*writer.schema, writer.message, b);
  return first.ok() && second.ok() && *first == *second;
}

}  // namespace

Result<EditableJson> editable_json(const RecordWriter& writer, ByteView datum) {
  const serde::Format format = writer.schema->format();
  if (format == serde::Format::json_schema) return EditableJson{std::string(as_text(datum)), "tagged"};
  TRY_ASSIGN(std::string tagged, tagged_json(writer, datum));
  Bytes again;
  if (write_tagged(writer, tagged, again).ok() && has_same_values(writer, datum, again))
    return EditableJson{std::move(tagged), "tagged",
                        format == serde::Format::avro || is_same_message(writer, datum, again)};
  // Avro's own JSON is not offered: it has a decimal as a string of bytes, which people take for digits.
  if (format == serde::Format::protobuf) {
    TRY_ASSIGN(std::string own, own_json(writer, datum));
    again.clear();
    if (writer.write_untagged(own, again).ok() && has_same_values(writer, datum, again))
      return EditableJson{std::move(own), "schema", is_same_message(writer, datum, again)};
  }
  return Error(ErrorCode::invalid_record, "writing it from JSON would change some of its values");
}

Status write_tagged(const RecordWriter& writer, std::string_view json, Bytes& out) {
  if (writer.schema->format() != serde::Format::avro) return writer.write_plain(json, out);
  TRY_ASSIGN(const serde::Schema* model, writer.schema->model());
  const TaggedSchema schema(*model);
  const size_t start = out.size();
  TRY(schema.from_json(json, out));
  TRY_ASSIGN(const std::string stored, schema.to_json(ByteView(out).subspan(start)));
  return check_kept(json, stored);
}

}  // namespace millrace::registry
