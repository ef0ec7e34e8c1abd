#include "cli/records/schema_records.h"

#include <fmt/core.h>

#include "cli/records/registry_access.h"
#include "meta/options.h"
#include "platform/registry/client/record_codec.h"

namespace millrace::cli {
namespace {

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

Status decode_record_part(registry::Client& remote, serde::RecordPart part,
                          const serde::ParsedSchema* fallback, client::ConsumedRecord& consumed) {
  std::optional<Bytes>& data = part == serde::RecordPart::key ? consumed.key : consumed.value;
  if (!data) return {};
  std::optional<ByteView> header;
  for (const auto& [name, content] : consumed.headers) {
    if (name == serde::schema_header_name(part) && content) header = *content;
  }
  std::string json;
  if (const auto read = registry::record_to_json(remote, *data, header, json); !read.ok()) {
    if (read.code() != ErrorCode::invalid_record && read.code() != ErrorCode::not_found) return read.error();
    const Status untagged = fallback == nullptr ? Status(read.error()) : fallback->to_json(*data, json);
    if (!untagged.ok()) {
      return Error(ErrorCode::invalid_record,
                   fmt::format("the {} at offset {} of {}-{}: {}", serde::part_name(part), consumed.offset,
                               consumed.topic, consumed.partition, untagged.error().message));
    }
  }
  data = to_bytes(json);
  return {};
}

}  // namespace

Result<RecordEncoder> make_record_encoder(const RecordSchemas& schemas, const std::string& topic,
                                          const CommandContext& context) {
  TRY_ASSIGN(std::vector<registry::SchemaChoice> choices, schema_choices(schemas));
  TRY_ASSIGN(const auto remote, open_registry(context));
  std::vector<std::pair<serde::RecordPart, registry::RecordWriter>> writers;
  for (registry::SchemaChoice& choice : choices) {
    choice.topic = topic;
    const Result<registry::RecordWriter> made = registry::make_record_writer(*remote, choice);
    if (!made.ok()) return registry_error(made.error(), context);
    writers.emplace_back(choice.part, *made);
  }
  return RecordEncoder([writers](client::ProducerRecord& produced) -> Status {
    for (const auto& [part, writer] : writers) {
      std::optional<Bytes>& data = part == serde::RecordPart::key ? produced.key : produced.value;
      if (!data) continue;
      Bytes encoded;
      if (const Status s = writer.write(as_text(*data), encoded); !s.ok()) {
        return Error(ErrorCode::invalid_argument,
                     fmt::format("the {} does not fit schema {}: {}", serde::part_name(part), writer.id,
                                 s.error().message));
      }
      data = std::move(encoded);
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
  return RecordDecoder([remote, parts, context](client::ConsumedRecord& consumed) -> Status {
    for (const auto& [part, fallback] : parts) {
      const Status decoded = decode_record_part(*remote, part, fallback.get(), consumed);
      if (!decoded.ok()) return registry_error(decoded.error(), context);
    }
    return {};
  });
}

}  // namespace millrace::cli
