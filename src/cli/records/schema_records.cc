#include "cli/records/schema_records.h"

#include <fmt/core.h>

#include "base/binary/crc32c.h"
#include "cli/records/registry_access.h"
#include "meta/options.h"
#include "platform/serde/protobuf/protobuf.h"

namespace millrace::cli {
namespace {

constexpr char kOtherMessageHint[] = "; use --message, or change key_message or value_message in the input";
constexpr char kOtherSchema[] =
    "the {} was written with another schema; check that the fields have the same types, scales and time "
    "units in both, and use --convert";
constexpr char kSchemaLeftOut[] =
    "the {0} seems to have a schema, too; give --{0}-schema to both consume and produce (for keys without a "
    "schema, use --key-schema none)";
constexpr size_t kFingerprintsMax = 1'000;

/// One choice for each part of a record that has a schema.
Result<std::vector<registry::SchemaChoice>> schema_choices(const RecordSchemas& schemas) {
  std::vector<registry::SchemaChoice> choices;
  if (schemas.for_keys()) choices.push_back({.part = serde::RecordPart::key});
  if (schemas.for_values()) choices.push_back({.format = schemas.format, .message = schemas.message});
  for (registry::SchemaChoice& choice : choices) {
    const std::string& named = choice.part == serde::RecordPart::key ? schemas.key : schemas.value;
    if (const Result<int64_t> id = meta::parse_config_int(named); id.ok() && *id >= 0 && *id <= INT32_MAX) {
      choice.id = static_cast<int32_t>(*id);
    } else if (!named.empty() && named != "registry") {
      TRY_ASSIGN(const registry::SchemaContent content, read_schema_file(named, choice.format));
      choice.format = content.format;
      choice.text = content.text;
    }
  }
  return choices;
}

/// nullptr if the choice names no schema of its own.
Result<serde::ParsedSchemaPtr> fallback_schema(registry::Client& remote,
                                               const registry::SchemaChoice& choice) {
  if (choice.text) return serde::parse_schema(*choice.format, *choice.text);
  if (!choice.id) return serde::ParsedSchemaPtr();
  TRY_ASSIGN(const registry::RegisteredSchema found, remote.by_id(*choice.id));
  return found.parsed;
}

/// Only Avro can write out the types that it refers to.
serde::ParsedSchemaPtr with_references(const serde::ParsedSchemaPtr& schema) {
  const Result<std::string> text = schema->formatted_text("resolved");
  const auto resolved = text.ok() ? serde::parse_schema(schema->format(), *text) : text.error();
  return resolved.ok() ? *resolved : schema;
}

/// Unlike its id, the fingerprint of a schema is the same in every registry.
class Fingerprints {
 public:
  std::string of(const serde::ParsedSchemaPtr& schema) {
    if (known_.size() == kFingerprintsMax) known_.clear();
    std::string& text = known_[schema];
    if (text.empty())
      text = fmt::format("{:08x}", crc32c(as_bytes(with_references(schema)->normalized_text())));
    return text;
  }

 private:
  std::map<serde::ParsedSchemaPtr, std::string> known_;
};

std::string line_field(serde::RecordPart part, std::string_view name) {
  return fmt::format("{}_{}", serde::part_name(part), name);
}

/// The same JSON can mean another value in another schema, and a schema id another schema in another registry.
/// `wanted` has the fingerprints of the parts that are encoded, and "" for a key that has no schema.
Status check_same_schemas(const std::map<serde::RecordPart, std::string>& wanted,
                          const registry::JsonLine& line, const client::ProducerRecord& copy, bool converts) {
  for (const serde::RecordPart part : {serde::RecordPart::key, serde::RecordPart::value}) {
    const auto original = line.string(serde::part_name(part), "_fingerprint");
    const std::optional<Bytes>& data = part == serde::RecordPart::key ? copy.key : copy.value;
    if (original && wanted.contains(part) && wanted.at(part).empty())
      return Error(ErrorCode::invalid_argument,
                   "the key was decoded with a schema, so --key-schema must name one");
    if (!converts && wanted.contains(part) && original && original != wanted.at(part))
      return Error(ErrorCode::invalid_argument, fmt::format(kOtherSchema, serde::part_name(part)));
    if (!wanted.contains(part) && (original || names_a_schema(data, copy.headers, part)))
      return Error(ErrorCode::invalid_argument, fmt::format(kSchemaLeftOut, serde::part_name(part)));
  }
  return {};
}

Status encode_record_part(const registry::RecordWriter& writer, serde::RecordPart part, bool is_copy,
                          client::ProducerRecord& produced) {
  std::optional<Bytes>& data = part == serde::RecordPart::key ? produced.key : produced.value;
  if (!data) return {};
  Bytes encoded;
  serde::append_tag(writer.id, writer.schema->format(), writer.message, encoded);
  const std::string_view json = as_text(*data);
  const Status fits = is_copy ? writer.write_losslessly(json, encoded) : writer.write_untagged(json, encoded);
  if (!fits.ok()) {
    return Error(ErrorCode::invalid_argument,
                 fmt::format("the {} does not fit schema {}: {}", serde::part_name(part), writer.id,
                             fits.error().message));
  }
  data = std::move(encoded);
  // Readers would follow such a header, and take the new schema id for data.
  std::erase_if(produced.headers,
                [&](const auto& header) { return header.first == serde::schema_header_name(part); });
  return {};
}

Status decode_record_part(registry::Client& remote, serde::RecordPart part,
                          const serde::ParsedSchemaPtr& fallback, Output output,
                          client::ConsumedRecord& consumed, Fingerprints& fingerprints,
                          registry::JsonParts& decoded) {
  std::optional<Bytes>& data = part == serde::RecordPart::key ? consumed.key : consumed.value;
  if (!data) return {};
  std::optional<ByteView> header;
  for (const auto& [name, content] : consumed.headers) {
    if (name == serde::schema_header_name(part) && content) header = *content;
  }
  std::string json;
  Result<registry::StoredDatum> read = registry::record_to_json(remote, *data, header, json);
  if (!read.ok()) {
    if (read.code() != ErrorCode::invalid_record && read.code() != ErrorCode::not_found) return read.error();
    const Status untagged = fallback == nullptr ? Status(read.error()) : fallback->to_json(*data, json);
    if (!untagged.ok()) {
      return Error(ErrorCode::invalid_record,
                   fmt::format("the {} at offset {} of {}-{}: {}", serde::part_name(part), consumed.offset,
                               consumed.topic, consumed.partition, untagged.error().message));
    }
    read = registry::StoredDatum{fallback, {}, *data};
  }
  if (output == Output::json) {
    if (read->schema->format() == serde::Format::protobuf)
      decoded.origin[line_field(part, "message")] = read->schema->name(read->message);
    decoded.origin[line_field(part, "fingerprint")] = fingerprints.of(read->schema);
    if (!registry::survives_json(*read, part, json)) decoded.inexact = true;
  }
  data = to_bytes(json);
  return {};
}

}  // namespace

bool names_a_schema(const std::optional<Bytes>& data, const RecordHeaders& headers, serde::RecordPart part) {
  if (!data) return false;
  for (const auto& header : headers) {
    if (header.first == serde::schema_header_name(part)) return true;
  }
  // No schema has the id 0, but small integers of 8 bytes seem to name it.
  const Result<serde::Frame> frame = serde::Frame::read(*data, std::nullopt);
  return frame.ok() && frame->tag() != serde::SchemaTag(0);
}

Result<RecordEncoder> make_record_encoder(const RecordSchemas& schemas, const std::string& topic,
                                          const CommandContext& context) {
  TRY_ASSIGN(std::vector<registry::SchemaChoice> choices, schema_choices(schemas));
  TRY_ASSIGN(const auto remote, open_registry(context));
  std::vector<std::pair<serde::RecordPart, registry::RecordWriter>> writers;
  std::map<serde::RecordPart, std::string> wanted;
  if (schemas.key == "none") wanted[serde::RecordPart::key] = "";
  for (registry::SchemaChoice& choice : choices) {
    choice.topic = topic;
    const Result<registry::RecordWriter> made = registry::make_record_writer(*remote, choice);
    if (!made.ok()) return registry_error(made.error(), context);
    writers.emplace_back(choice.part, *made);
    wanted[choice.part] = Fingerprints().of(made->schema);
  }
  return RecordEncoder([=](client::ProducerRecord& produced, const registry::JsonLine* line) -> Status {
    if (line && !wanted.empty()) TRY(check_same_schemas(wanted, *line, produced, schemas.convert));
    for (const auto& [part, writer] : writers) {
      std::optional<registry::RecordWriter> for_message;
      const bool message_is_open =
          writer.schema->format() == serde::Format::protobuf && writer.message.empty();
      const auto name = line ? line->string(serde::part_name(part), "_message") : std::nullopt;
      if (name && message_is_open) {
        const auto path = serde::protobuf_message_path(*writer.schema, *name);
        if (!path.ok()) return Error(path.code(), path.error().message + kOtherMessageHint);
        for_message.emplace(writer).message = *path;
      }
      TRY(encode_record_part(for_message ? *for_message : writer, part, line != nullptr, produced));
    }
    return {};
  });
}

Result<RecordDecoder> make_record_decoder(const RecordSchemas& schemas, const CommandContext& context) {
  TRY_ASSIGN(const std::vector<registry::SchemaChoice> choices, schema_choices(schemas));
  TRY_ASSIGN(const std::shared_ptr<registry::Client> remote, open_registry(context));
  std::vector<std::pair<serde::RecordPart, serde::ParsedSchemaPtr>> parts;
  for (const registry::SchemaChoice& choice : choices) {
    const Result<serde::ParsedSchemaPtr> parsed = fallback_schema(*remote, choice);
    if (!parsed.ok()) return registry_error(parsed.error(), context);
    parts.emplace_back(choice.part, *parsed);
  }
  Fingerprints fingerprints;
  return RecordDecoder([=](client::ConsumedRecord& consumed) mutable -> Result<registry::JsonParts> {
    registry::JsonParts decoded{.key = schemas.for_keys(), .value = schemas.for_values()};
    for (const auto& [part, fallback] : parts) {
      const Status status =
          decode_record_part(*remote, part, fallback, context.output, consumed, fingerprints, decoded);
      if (!status.ok()) return registry_error(status.error(), context);
    }
    return decoded;
  });
}

}  // namespace millrace::cli
