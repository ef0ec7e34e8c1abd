// Between JSON text and keys or values that name their schema (platform/serde/framing.h), for Avro, Protobuf
// and JSON Schema. The JSON is each format's own encoding.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "platform/serde/framing.h"

namespace millrace::registry {

class Client;

/// Selects the schema to write with: by `id`, else by `text`, else by `version` of the subject.
struct SchemaChoice {
  std::string topic{};
  serde::RecordPart part = serde::RecordPart::value;
  /// Of `text` (default: Avro). A schema that is selected otherwise is refused if it has another format.
  std::optional<serde::Format> format{};
  std::optional<int32_t> id{};
  std::optional<std::string> text{};
  bool auto_register = true;         ///< false: `text` must already be a version of the subject
  std::optional<int32_t> version{};  ///< default: the latest
  std::string subject{};             ///< empty: derived by `strategy`
  serde::SubjectStrategy strategy = serde::SubjectStrategy::topic_name;
  std::string message{};  ///< the full name of a Protobuf message; empty: the first of the file
};

/// Writes with one schema and never calls the registry. Threads can share it. JSON that does not fit the
/// schema gives INVALID_RECORD.
struct RecordWriter {
  serde::ParsedSchemaPtr schema{};
  int32_t id = 0;
  std::string subject{};
  std::optional<int32_t> version{};  ///< absent if the schema was selected by id
  std::vector<int32_t> message{};

  /// Appends the schema id and the datum.
  Status write(std::string_view json, Bytes& out) const;
  /// Appends only the datum.
  Status write_untagged(std::string_view json, Bytes& out) const;
  /// As write_untagged(), from plain JSON (platform/serde/json/codec.h). A member that the schema lacks is an error.
  Status write_plain(std::string_view json, Bytes& out) const;
  /// As write_untagged(), but it is an error if a member would be dropped or a number rounded.
  Status write_losslessly(std::string_view json, Bytes& out) const;
  /// As write_losslessly(), for JSON that a person has typed: a decimal must also fit its precision.
  Status write_strictly(std::string_view json, Bytes& out) const;
};

/// Can block on the registry. Errors: those of the client; INVALID_ARGUMENT if the choice is contradictory or
/// its text is not a schema.
Result<RecordWriter> make_record_writer(Client& client, const SchemaChoice& choice);

/// A key or value without its schema id, and the schema that it was written with.
struct StoredDatum {
  serde::ParsedSchemaPtr schema;
  std::vector<int32_t> message;  ///< the path of a Protobuf message; empty for the other formats
  ByteView bytes;                ///< points into the record
};

/// Whether `json`, the standard JSON of `stored`, leads back to the same values. It does not show undeclared
/// Protobuf fields, for example, or bytes of a string that are not UTF-8. A key must keep its very bytes,
/// because partitioning and compaction compare those.
bool survives_json(const StoredDatum& stored, serde::RecordPart part, std::string_view json);

/// `plain` is for people: unions have no wrapper and decimals are numbers (platform/serde/json/codec.h).
enum class AvroJson : uint8_t { standard, plain };

/// Appends a datum without its schema id as plain JSON (platform/serde/json/codec.h). `message` is the path of a
/// Protobuf message, and empty for the other formats. Errors: INVALID_RECORD.
Status append_plain_json(const serde::ParsedSchema& schema, const std::vector<int32_t>& message,
                         ByteView datum, std::string& out);

/// Appends `data` as JSON; `out` is unchanged after an error. `header` is the value of the record's schema
/// header, if any. Blocks on the registry if the client has not cached the schema. Errors: those of the
/// client, and INVALID_RECORD.
Result<StoredDatum> record_to_json(Client& client, ByteView data, std::optional<ByteView> header,
                                   std::string& out, AvroJson style = AvroJson::standard);

}  // namespace millrace::registry
