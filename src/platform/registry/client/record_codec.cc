#include "platform/registry/client/record_codec.h"

#include <fmt/format.h>

#include "platform/registry/client/client.h"
#include "platform/registry/client/kept_json.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/json/exact_text.h"
#include "platform/serde/protobuf/protobuf.h"

namespace millrace::registry {
namespace {

SchemaContent chosen_content(const SchemaChoice& choice) {
  return {.format = choice.format.value_or(serde::Format::avro), .text = *choice.text};
}

Result<std::vector<int32_t>> chosen_message(const SchemaChoice& choice, const serde::ParsedSchema& schema) {
  if (choice.message.empty()) return std::vector<int32_t>();
  return serde::protobuf_message_path(schema, choice.message);
}

Result<std::string> chosen_subject(Client& client, const SchemaChoice& choice) {
  if (!choice.subject.empty()) return choice.subject;
  std::string name = choice.message;
  if (choice.strategy != serde::SubjectStrategy::topic_name && name.empty()) {
    if (choice.id) {
      TRY_ASSIGN(const RegisteredSchema found, client.by_id(*choice.id));
      name = found.parsed->name();
    } else if (choice.text) {
      const Result<serde::ParsedSchemaPtr> parsed = client.parse(chosen_content(choice));
      if (!parsed.ok()) return Error(ErrorCode::invalid_argument, parsed.error().message);
      name = (*parsed)->name();
    }
    if (name.empty())
      return Error(ErrorCode::invalid_argument, "this subject name strategy needs a schema that has a name");
  }
  return serde::subject_name(choice.strategy, choice.topic, choice.part, name);
}

Result<RegisteredSchema> chosen_schema(Client& client, const SchemaChoice& choice, std::string_view subject) {
  if (choice.id) return client.by_id(*choice.id, subject);
  if (!choice.text) return client.by_version(subject, choice.version.value_or(kLatestVersion));
  if (choice.auto_register) return client.register_schema(subject, chosen_content(choice));
  return client.look_up(subject, chosen_content(choice));
}

/// Writers are free to order Protobuf's fields, and to split Avro's arrays into blocks.
Result<Bytes> canonical_bytes(const StoredDatum& stored) {
  if (stored.schema->format() == serde::Format::protobuf)
    return serde::canonical_protobuf(*stored.schema, stored.message, stored.bytes);
  serde::Arena arena;
  Bytes out;
  TRY_ASSIGN(const auto decoder, stored.schema->decoder());
  TRY_ASSIGN(const auto encoder, stored.schema->encoder());
  TRY_ASSIGN(const serde::Value value, decoder->decode(stored.bytes, arena));
  TRY(encoder->encode(value, out));
  return out;
}

}  // namespace

Status append_plain_json(const serde::ParsedSchema& schema, const std::vector<int32_t>& message,
                         ByteView datum, std::string& out) {
  serde::Arena arena;
  TRY_ASSIGN(const serde::Schema* model, schema.model(message));
  TRY_ASSIGN(const auto decoder, schema.decoder({}, message));
  TRY_ASSIGN(const serde::Value value, decoder->decode(datum, arena));
  return serde::append_json(*model, value, out);
}

Status RecordWriter::write(std::string_view json, Bytes& out) const {
  serde::append_tag(id, schema->format(), message, out);
  return write_untagged(json, out);
}

Status RecordWriter::write_untagged(std::string_view json, Bytes& out) const {
  return schema->from_json(json, out, message);
}

Status RecordWriter::write_plain(std::string_view json, Bytes& out) const {
  if (schema->format() == serde::Format::json_schema) return write_untagged(json, out);
  serde::Arena arena;
  TRY_ASSIGN(const serde::Schema* model, schema->model(message));
  const std::unique_ptr<serde::Decoder> reader = serde::json_decoder(*model);
  TRY_ASSIGN(const serde::Value value, reader->decode(as_bytes(json), arena));
  const size_t start = out.size();
  TRY_ASSIGN(const auto encoder, schema->encoder(message));
  TRY(encoder->encode(value, out));

  // The decoder of plain JSON is made for streams, where it skips what does not fit.
  std::string stored;
  TRY(append_plain_json(*schema, message, ByteView(out).subspan(start), stored));
  return check_kept(json, stored);
}

Status RecordWriter::write_losslessly(std::string_view json, Bytes& out) const {
  if (schema->format() == serde::Format::json_schema) {  // write_untagged() would insert defaults
    out.insert(out.end(), json.begin(), json.end());
    return schema->validate(as_bytes(json));
  }
  const size_t start = out.size();
  TRY(write_untagged(json, out));
  std::string stored;
  TRY(schema->to_json(ByteView(out).subspan(start), stored, message));
  // Protobuf rejects unknown fields by itself, and accepts several spellings of a name.
  if (schema->format() == serde::Format::protobuf) return check_kept(json, stored, MissingMembers::accept);
  return check_kept(json, stored);
}

Status RecordWriter::write_strictly(std::string_view json, Bytes& out) const {
  if (schema->format() == serde::Format::json_schema) return write_untagged(json, out);
  const size_t start = out.size();
  TRY(write_losslessly(json, out));
  if (schema->format() != serde::Format::avro) return {};
  // Digits that were typed for the bytes of a decimal usually exceed its precision, which only plain JSON checks.
  std::string plain;
  Bytes again;
  TRY(append_plain_json(*schema, message, ByteView(out).subspan(start), plain));
  return write_plain(plain, again);
}

Result<RecordWriter> make_record_writer(Client& client, const SchemaChoice& choice) {
  RecordWriter writer;
  TRY_ASSIGN(writer.subject, chosen_subject(client, choice));
  TRY_ASSIGN(const RegisteredSchema found, chosen_schema(client, choice, writer.subject));
  if (choice.format && found.parsed->format() != *choice.format) {
    return Error(ErrorCode::invalid_argument,
                 fmt::format("schema {} is of type {}, not {}", found.id,
                             serde::format_name(found.parsed->format()), serde::format_name(*choice.format)));
  }
  TRY_ASSIGN(writer.message, chosen_message(choice, *found.parsed));
  writer.schema = found.parsed;
  writer.id = found.id;
  if (!choice.id && found.version != 0) writer.version = found.version;
  return writer;
}

bool survives_json(const StoredDatum& stored, serde::RecordPart part, std::string_view json) {
  const bool is_json = stored.schema->format() == serde::Format::json_schema;
  if (is_json && part == serde::RecordPart::value) return true;
  std::string in_line;
  const bool is_valid = serde::append_exact_json(json, in_line).ok();
  if (!is_valid) in_line = json;
  if (is_json) return in_line == as_text(stored.bytes);
  // Avro's JSON loses only the bits of a NaN, equal keys of a map, and bytes that are not UTF-8. The last two show in the
  // line: it has a key once, and U+FFFD without the escape that the writer gave it.
  if (stored.schema->format() == serde::Format::avro && part == serde::RecordPart::value && is_valid &&
      in_line == json && !json.contains("NaN"))
    return true;
  Bytes again;
  if (!stored.schema->from_json(in_line, again, stored.message).ok()) return false;
  if (std::ranges::equal(stored.bytes, again)) return true;
  if (part == serde::RecordPart::key) return false;
  const Result<Bytes> canonical = canonical_bytes(stored);
  return canonical.ok() && *canonical == again;
}

Result<StoredDatum> record_to_json(Client& client, ByteView data, std::optional<ByteView> header,
                                   std::string& out, AvroJson style) {
  TRY_ASSIGN(const serde::Frame frame, serde::Frame::read(data, header));
  const int32_t* id = std::get_if<int32_t>(&frame.tag());
  TRY_ASSIGN(const RegisteredSchema found,
             id != nullptr ? client.by_id(*id) : client.by_guid(std::get<Uuid>(frame.tag())));
  std::vector<int32_t> message;
  TRY_ASSIGN(const ByteView payload, frame.payload(*found.parsed, message));
  const size_t size_before = out.size();
  const Status written = style == AvroJson::plain && found.parsed->format() == serde::Format::avro
                             ? append_plain_json(*found.parsed, message, payload, out)
                             : found.parsed->to_json(payload, out, message);
  if (!written.ok()) {
    out.resize(size_before);
    return written.error();
  }
  return StoredDatum{found.parsed, std::move(message), payload};
}

}  // namespace millrace::registry
