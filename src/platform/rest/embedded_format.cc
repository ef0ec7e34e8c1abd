#include "platform/rest/embedded_format.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "platform/registry/client/client.h"
#include "platform/rest/errors.h"
#include "platform/rest/json_reader.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/json/document.h"
#include "security/crypto.h"

namespace millrace::rest {
namespace {

constexpr std::string_view kFormatNames[] = {"BINARY", "JSON", "STRING", "AVRO", "PROTOBUF", "JSONSCHEMA"};
constexpr std::pair<EmbeddedFormat, serde::Format> kSchemaFormats[] = {
    {EmbeddedFormat::avro, serde::Format::avro},
    {EmbeddedFormat::protobuf, serde::Format::protobuf},
    {EmbeddedFormat::json_schema, serde::Format::json_schema}};

Error registry_problem(const Error& error) {
  switch (error.code) {
    case ErrorCode::permission_denied:
      return problem(Problem::authorization, "Schema registry: " + error.message);
    case ErrorCode::invalid_argument:
    case ErrorCode::parse_error:
    case ErrorCode::not_found:
    case ErrorCode::policy_violation:
      return problem(Problem::unusable_schema, "Schema registry: " + error.message);
    default:
      return problem(Problem::registry, "Schema registry: " + error.message);
  }
}

/// `json` is valid and compact.
Result<std::string> unquote(std::string_view json) {
  if (!json.starts_with('"'))
    return problem(Problem::bad_request, "BINARY and STRING data must be a JSON string");
  if (!json.contains('\\')) return std::string(json.substr(1, json.size() - 2));
  TRY_ASSIGN(const serde::Json parsed, serde::parse_json(json, {.bytes_max = json.size()}));
  return parsed.get<std::string>();
}

}  // namespace

std::string_view format_name(EmbeddedFormat format) {
  return kFormatNames[static_cast<size_t>(format)];
}

std::optional<EmbeddedFormat> format_named(std::string_view name) {
  const std::string wanted = upper_case(name);
  for (size_t i = 0; i < std::size(kFormatNames); ++i) {
    if (wanted == kFormatNames[i]) return static_cast<EmbeddedFormat>(i);
  }
  return std::nullopt;
}

std::string media_type_of(EmbeddedFormat format) {
  return "application/vnd.kafka." + lower_case(format_name(format)) + ".v2+json";
}

std::optional<EmbeddedFormat> format_of_media_type(std::string_view type) {
  if (type == kV2Type || type == "application/json") return EmbeddedFormat::binary;
  if (!take_prefix(type, "application/vnd.kafka.")) return std::nullopt;
  const std::string_view name = take_until(type, '.');
  return type == "v2+json" ? format_named(name) : std::nullopt;
}

Result<Bytes> decode_base64(std::string text) {
  text.append((4 - text.size() % 4) % 4, '=');
  std::optional<Bytes> decoded = security::from_base64(text);
  if (!decoded) return problem(Problem::bad_request, "binary data must be a base64 string");
  return std::move(*decoded);
}

Result<Encoder> Encoder::make(registry::Client& schemas, const std::string& topic, serde::RecordPart part,
                              const Encoding& encoding) {
  if (encoding.format && !has_schema(*encoding.format)) {
    if (encoding == Encoding{encoding.format}) return Encoder{*encoding.format};
    return problem(Problem::bad_request, "the type " + std::string(format_name(*encoding.format)) +
                                             " has no schema and no subject");
  }
  if (encoding.schema_id.has_value() + encoding.schema_version.has_value() + encoding.schema.has_value() > 1)
    return problem(Problem::bad_request, "use only one of schema, schema_id and schema_version");
  if (encoding.subject && encoding.strategy)
    return problem(Problem::bad_request, "use only one of subject and subject_name_strategy");
  if (encoding.schema && !encoding.format) return problem(Problem::bad_request, "a schema needs a type");
  if (encoding.strategy.value_or(serde::SubjectStrategy::topic_name) != serde::SubjectStrategy::topic_name &&
      !encoding.schema && !encoding.schema_id)
    return problem(Problem::bad_request, "this subject_name_strategy needs schema or schema_id");

  registry::SchemaChoice choice{.topic = topic,
                                .part = part,
                                .id = encoding.schema_id,
                                .text = encoding.schema,
                                .version = encoding.schema_version,
                                .subject = encoding.subject.value_or("")};
  if (encoding.strategy) choice.strategy = *encoding.strategy;
  for (const auto& [embedded, registered] : kSchemaFormats) {
    if (encoding.format == embedded) choice.format = registered;
  }
  Result<registry::RecordWriter> made = registry::make_record_writer(schemas, choice);
  if (made.code() == ErrorCode::not_found && choice.version)
    return problem(Problem::bad_request, made.error().message);
  if (!made.ok() && choice.text) {
    if (const auto parsed = serde::parse_schema(*choice.format, *choice.text); !parsed.ok())
      return problem(Problem::invalid_schema, "Invalid schema: " + message_of(parsed.error()));
  }
  if (!made.ok()) return registry_problem(made.error());
  if (choice.id) {
    // The schema must be a version of the subject, so that the subject's compatibility level holds for the topic.
    Result<registry::RegisteredSchema> found = schemas.by_id(*choice.id, made->subject);
    if (found.ok()) found = schemas.look_up(made->subject, *found->content);
    if (found.code() == ErrorCode::not_found)
      return problem(Problem::unusable_schema,
                     fmt::format("Schema {} is not a version of the subject {}.", *choice.id, made->subject));
    if (!found.ok()) return registry_problem(found.error());
    made->version = found->version;
  }
  Encoder out{.writer = std::make_shared<registry::RecordWriter>(std::move(*made))};
  for (const auto& [embedded, registered] : kSchemaFormats) {
    if (out.writer->schema->format() == registered) out.format = embedded;
  }
  return out;
}

Status Encoder::encode(std::optional<Bytes>& data, bool allows_null) const {
  if (!data && writer && !allows_null)
    return problem(Problem::bad_request,
                   "a key or value that has a schema cannot be null or missing; for a tombstone "
                   "leave out the schema, or set null.request.body.always.publishes.empty.record");
  if (!data || format == EmbeddedFormat::json) return {};
  if (writer) {
    Bytes encoded;
    encoded.reserve(data->size());
    if (const Status written = writer->write(as_text(*data), encoded); !written.ok())
      return problem(Problem::bad_request, "The JSON does not fit the schema: " + written.error().message);
    *data = std::move(encoded);
    return {};
  }
  TRY_ASSIGN(std::string text, unquote(as_text(*data)));
  TRY_ASSIGN(*data, format == EmbeddedFormat::string ? Result<Bytes>(to_bytes(text))
                                                     : decode_base64(std::move(text)));
  return {};
}

Status append_embedded(EmbeddedFormat format, const client::FetchedRecord& fetched, serde::RecordPart part,
                       JsonReader& reader, registry::Client& schemas, std::string& out) {
  const record::OptionalBytes& data = part == serde::RecordPart::key ? fetched.key : fetched.value;
  if (!data || (format == EmbeddedFormat::json && data->empty())) {
    out += "null";
  } else if (format == EmbeddedFormat::binary) {
    serde::append_json_string(security::to_base64(*data), out);
  } else if (format == EmbeddedFormat::string) {
    serde::append_json_string(as_text(*data), out);
  } else if (format == EmbeddedFormat::json) {
    return reader.append_compact(as_text(*data), out);
  } else {
    const record::OptionalBytes tag = serde::schema_header(fetched.headers, part);
    // Most producers give only the value a schema. A schema tag begins with the byte 0 or 1; text does not.
    if (part == serde::RecordPart::key && !tag && (data->empty() || data->front() > 1))
      return append_embedded(EmbeddedFormat::string, fetched, part, reader, schemas, out);
    TRY(registry::record_to_json(schemas, *data, tag, out));
  }
  return {};
}

}  // namespace millrace::rest
