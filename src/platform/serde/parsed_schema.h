// ParsedSchema: a schema text of one of the registry's three formats. Immutable; threads can share it.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "platform/serde/codec.h"

namespace millrace::serde {

enum class Format : uint8_t { avro, protobuf, json_schema };

/// The registry's schemaType: "AVRO", "PROTOBUF" or "JSON".
std::string_view format_name(Format format);
std::optional<Format> format_from_name(std::string_view name);

/// The limit for a schema text together with all its references.
inline constexpr size_t kSchemaBytesMax = 8 << 20;

/// A schema that another schema refers to.
struct Reference {
  std::string name;  ///< Avro: the type's name; Protobuf: the import path; JSON Schema: the URI of $ref
  std::string text;
};

struct Incompatibility {
  std::string rule;     ///< Confluent's errorType, such as "READER_FIELD_MISSING_DEFAULT_VALUE"
  std::string path;     ///< the place in the schema, such as "/fields/1"
  std::string message;  ///< names the field and says what is wrong
};

/// Protobuf's message indexes, which select a message of the file. Empty: the first. Other formats ignore it.
using MessagePath = std::span<const int32_t>;

struct TaggedEntity;
struct TagChange;

class ParsedSchema {
 public:
  virtual ~ParsedSchema() = default;

  virtual Format format() const = 0;
  /// The full name of the top-level type (for RecordNameStrategy); can be empty.
  virtual std::string name(MessagePath message = {}) const = 0;
  /// The text that the registry stores, compares and returns. Referenced schemas are not included.
  virtual std::string canonical_text() const = 0;
  /// The same for normalize=true.
  virtual std::string normalized_text() const = 0;
  /// For the registry's parameter `format`, in lower case. An unknown one gives the canonical text.
  virtual Result<std::string> formatted_text(std::string_view /*format*/) const { return canonical_text(); }
  /// Whether `stored`, of the same format, is this schema in a spelling that the texts above keep apart.
  virtual bool resembles(const ParsedSchema& stored, bool normalize) const = 0;

  /// The rules that only new schemas must follow; stored ones may break them. Error: PARSE_ERROR.
  virtual Status check_new() const { return {}; }
  virtual bool has_top_level_field(std::string_view name) const = 0;
  /// The records and fields that have tags in the text (tags.h).
  virtual std::vector<TaggedEntity> tags() const = 0;
  /// The text after these changes. Error: INVALID_ARGUMENT.
  virtual Result<std::string> retagged_text(std::span<const TagChange> changes) const = 0;

  /// Why this schema cannot read data that was written with `writer`; empty if it can.
  virtual std::vector<Incompatibility> incompatibilities(const ParsedSchema& writer) const = 0;
  /// The same for compatibilityPolicy=LENIENT, which only JSON Schema has.
  virtual std::vector<Incompatibility> lenient_incompatibilities(const ParsedSchema& writer) const {
    return incompatibilities(writer);
  }
  /// Changes that count as compatible but alter the meaning of values, such as another unit of a timestamp.
  virtual std::vector<Incompatibility> warnings(const ParsedSchema& /*writer*/) const { return {}; }

  // This object must outlive the results of the next three functions.
  virtual Result<const Schema*> model(MessagePath message = {}) const = 0;
  virtual Result<std::unique_ptr<Decoder>> decoder(const Projection& projection = {},
                                                   MessagePath message = {}) const = 0;
  virtual Result<std::unique_ptr<Encoder>> encoder(MessagePath message = {}) const = 0;

  /// INVALID_RECORD with the reason unless `data` is exactly one value of this schema.
  virtual Status validate(ByteView data, MessagePath message = {}) const = 0;
  /// Between encoded data and the format's own JSON encoding, as the REST proxy and the CLI use it. Both
  /// append to `out`, which can end with a part of the value after an error.
  virtual Status to_json(ByteView data, std::string& out, MessagePath message = {}) const = 0;
  virtual Status from_json(std::string_view json, Bytes& out, MessagePath message = {}) const = 0;
};

using ParsedSchemaPtr = std::shared_ptr<const ParsedSchema>;

/// `references` has all direct and indirect references, each once and after those that it needs. The message
/// of an error is meant for the user.
Result<ParsedSchemaPtr> parse_schema(Format format, std::string_view text,
                                     std::span<const Reference> references = {});

// The parsers behind parse_schema(), which checks kSchemaBytesMax for them.
Result<ParsedSchemaPtr> parse_avro(std::string_view text, std::span<const Reference> references);
Result<ParsedSchemaPtr> parse_protobuf(std::string_view text, std::span<const Reference> references);
Result<ParsedSchemaPtr> parse_json_schema(std::string_view text, std::span<const Reference> references);

}  // namespace millrace::serde
