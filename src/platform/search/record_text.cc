#include "platform/search/record_text.h"

#include "base/strings/text.h"
#include "base/strings/utf8.h"
#include "platform/serde/json/codec.h"
#include "platform/sql/formats/row_codec.h"

namespace millrace::search {
namespace {

// Binary data can begin like a schema id by chance, and each such id costs a request.
constexpr size_t kSchemaLookupsMax = 500;

}  // namespace

RecordText::RecordText(registry::Client* schemas, std::optional<Mask> mask, Redactor redactor,
                       bool redacts_all)
    : schemas_(schemas),
      mask_(std::move(mask)),
      redactor_(std::move(redactor)),
      redacts_all_(redacts_all),
      json_(serde::schemaless_json_decoder()) {}

PartText RecordText::decode_and_mask(const client::FetchedRecord& record, serde::RecordPart part) {
  const ByteView data = *(part == serde::RecordPart::key ? record.key : record.value);
  Buffers& buffers = buffers_[static_cast<size_t>(part)];
  PartText out{PartText::Kind::plain, as_text(data)};
  const record::OptionalBytes header = serde::schema_header(record.headers, part);
  if (auto redacted = redactor_ && may_have_secrets(data) ? redactor_(record, part) : std::nullopt) {
    out = {PartText::Kind::redacted, buffers.decoded = std::move(*redacted)};
  } else if (header || (!data.empty() && data.front() <= 1)) {
    buffers.decoded.clear();
    const Result<serde::Frame> frame = serde::Frame::read(data, header);
    const auto schema = frame.ok() ? decode(*frame, buffers.decoded) : ErrorCode::not_found;
    if (schema.ok()) {
      out = {PartText::Kind::decoded, buffers.decoded, *schema};
    } else if (schema.code() != ErrorCode::not_found) {
      out.problem = buffers.problem = last_problem_ = schema.error().message;
    }
  }
  if (!mask_) return out;

  const bool is_key = part == serde::RecordPart::key;
  if (is_key && mask_->hides_key()) return {PartText::Kind::hidden};
  if (is_json_document(out.text)) {
    buffers.masked.clear();
    mask_->apply(out.text, buffers.masked);
    return {out.kind, buffers.masked, out.schema};
  }
  // Broken JSON could show the very fields that are to be hidden.
  const bool plain_key = is_key && is_readable(out.text) && out.text.find_first_of("{[") == out.text.npos;
  return plain_key ? PartText{out.kind, out.text, out.schema} : PartText{PartText::Kind::hidden};
}

Result<const registry::RegisteredSchema*> RecordText::decode(const serde::Frame& frame, std::string& out) {
  if (schemas_ == nullptr) return ErrorCode::not_found;
  auto found = found_.find(frame.tag());
  if (found == found_.end()) {
    if (registry_failure_) return *registry_failure_;
    if (found_.size() >= kSchemaLookupsMax)
      return Error(ErrorCode::limit_exceeded, "too many schema ids in one search");
    const int32_t* id = std::get_if<int32_t>(&frame.tag());
    auto asked = id != nullptr ? schemas_->by_id(*id) : schemas_->by_guid(std::get<Uuid>(frame.tag()));
    if (!asked.ok() && asked.code() != ErrorCode::not_found) {
      asked = Error(asked.code(), "schema registry: " + asked.error().message);
      if (asked.code() != ErrorCode::permission_denied) registry_failure_ = asked.error();
    }
    found = found_.emplace(frame.tag(), std::move(asked)).first;
  }
  if (!found->second.ok()) return found->second.error();

  const registry::RegisteredSchema* schema = &*found->second;
  std::vector<int32_t> message;
  TRY_ASSIGN(const ByteView payload, frame.payload(*schema->parsed, message));
  if (schema->parsed->format() == serde::Format::json_schema) {
    out = as_text(payload);
    return schema;
  }
  // Plain JSON, unlike the formats' own, has numbers as numbers and no wrappers around the values of unions.
  TRY_ASSIGN(const serde::Schema* model, schema->parsed->model(message));
  std::unique_ptr<serde::Decoder>& decoder = decoders_[{schema, message}];
  if (!decoder) {
    TRY_ASSIGN(decoder, schema->parsed->decoder({}, message));
  }
  arena_.reset();
  TRY_ASSIGN(const serde::Value value, decoder->decode(payload, arena_));
  TRY(serde::append_json(*model, value, out));
  return schema;
}

bool RecordText::is_json_document(std::string_view text) {
  arena_.reset();
  return (trim(text).starts_with('{') || trim(text).starts_with('[')) &&
         json_->decode(as_bytes(text), arena_).ok();
}

std::string_view RecordText::format_of(const PartText& part) {
  switch (part.kind) {
    case PartText::Kind::null:
      return "null";
    case PartText::Kind::hidden:
      return "hidden";
    case PartText::Kind::plain:
    case PartText::Kind::redacted:
      return is_json_document(part.text) ? "json" : is_readable(part.text) ? "text" : "binary";
    case PartText::Kind::decoded:
      break;
  }
  const serde::Format format = part.schema->parsed->format();
  return format == serde::Format::avro       ? "avro"
         : format == serde::Format::protobuf ? "protobuf"
                                             : "json-schema";
}

}  // namespace millrace::search
