// How a key or value is embedded in the JSON of a request or response, and the conversion in both directions.
#pragma once

#include <optional>
#include <string>

#include "client/fetched_batch.h"
#include "platform/registry/client/record_codec.h"

namespace millrace::rest {

class JsonReader;

enum class EmbeddedFormat : uint8_t { binary, json, string, avro, protobuf, json_schema };

/// "BINARY", "JSONSCHEMA" and so on.
std::string_view format_name(EmbeddedFormat format);
/// Ignores the letter case.
std::optional<EmbeddedFormat> format_named(std::string_view name);
/// For example "application/vnd.kafka.avro.v2+json".
std::string media_type_of(EmbeddedFormat format);
/// The types that name no format stand for `binary`.
std::optional<EmbeddedFormat> format_of_media_type(std::string_view type);
inline bool has_schema(EmbeddedFormat format) {
  return format >= EmbeddedFormat::avro;
}

/// What a request says about the encoding of keys, or of values.
struct Encoding {
  std::optional<EmbeddedFormat> format{};  // if unset: that of the registered schema
  std::optional<std::string> subject{};
  std::optional<serde::SubjectStrategy> strategy{};
  std::optional<int32_t> schema_id{};
  std::optional<int32_t> schema_version{};
  std::optional<std::string> schema{};

  bool operator==(const Encoding&) const = default;
};

struct Encoder {
  EmbeddedFormat format = EmbeddedFormat::binary;
  std::shared_ptr<const registry::RecordWriter> writer{};  // set if the format has a schema

  /// Blocks on the registry unless `schemas` has cached the answer.
  static Result<Encoder> make(registry::Client& schemas, const std::string& topic, serde::RecordPart part,
                              const Encoding& encoding);
  /// Replaces compact JSON by the bytes to store. A null stays null; with a schema it needs `allows_null`.
  Status encode(std::optional<Bytes>& data, bool allows_null) const;
};

/// Appends the key or the value of a record as JSON. Can block on the registry.
Status append_embedded(EmbeddedFormat format, const client::FetchedRecord& fetched, serde::RecordPart part,
                       JsonReader& reader, registry::Client& schemas, std::string& out);

/// Also accepts text without padding.
Result<Bytes> decode_base64(std::string text);

}  // namespace millrace::rest
