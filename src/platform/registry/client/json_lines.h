// Records as lines of JSON: the one format of `millrace consume --json`, `millrace produce --input json`, and the
// console's export, import and forms. docs/reference/record-lines.md has its fields.
#pragma once

#include <map>

#include "client/fetched_batch.h"
#include "client/producer.h"
#include "platform/registry/client/record_codec.h"
#include "platform/serde/json/document.h"

namespace millrace::registry {

/// The parts of a record that are JSON text, and are embedded as JSON instead of as strings.
struct JsonParts {
  bool key = false;
  bool value = false;
  std::map<std::string, std::string> origin{};  ///< further fields, such as value_message and key_fingerprint
  bool inexact = false;  ///< the JSON lacks something of the stored record, so a copy would differ
};

/// Bytes that are not valid UTF-8 are written in base64, with "key_encoding" or "value_encoding" set. An embedded
/// string or null has the encoding "json".
void append_record_json(const client::ConsumedRecord& record, const JsonParts& embedded, std::string& out);
/// The same as a document, without embedded parts.
serde::Json json_of_record(const client::ConsumedRecord& record);

/// The members of a line, or of a header in it, as pieces of its text.
class JsonLine {
 public:
  struct Member {
    std::string_view name;
    std::string_view json;  ///< as dump_exact() writes it
  };

  JsonLine() = default;
  JsonLine(const JsonLine&) = delete;
  JsonLine& operator=(const JsonLine&) = delete;
  ~JsonLine() = default;

  /// Replaces the content. JSON that is no object has no members. Error: invalid_argument.
  Status parse(std::string_view text);

  const std::vector<Member>& members() const { return members_; }
  /// Of the member whose name is `name` and `suffix` together; empty if there is none.
  std::string_view json(std::string_view name, std::string_view suffix = "") const;
  /// Nothing if the member is absent or has another type.
  std::optional<std::string> string(std::string_view name, std::string_view suffix = "") const;

 private:
  std::string text_;
  std::vector<Member> members_;
};

/// Reads the lines for one topic. For one thread.
class JsonLineReader {
 public:
  /// Without `schemas`, lines that need a schema are rejected.
  explicit JsonLineReader(Client* schemas = nullptr, std::string topic = "")
      : schemas_(schemas), topic_(std::move(topic)) {}

  /// Only "value" is required; topic and offset are not used. Can block on the registry. Errors: invalid_argument,
  /// also for an unknown field, and those of make_record_writer().
  Result<client::ProducerRecord> read(const JsonLine& object);
  Result<client::ProducerRecord> read(const serde::Json& object);

 private:
  Result<std::optional<Bytes>> read_part(const JsonLine& object, serde::RecordPart part,
                                         const client::ProducerRecord& record);
  Result<const RecordWriter*> writer_for(const JsonLine& object, serde::RecordPart part,
                                         const std::optional<Bytes>& header);

  Client* const schemas_;
  const std::string topic_;
  std::map<std::string, RecordWriter> writers_;
};

/// Notices lines that are not in the order in which their records were written, so that an older value of a key would
/// replace a newer one.
class OffsetOrder {
 public:
  /// Error: invalid_record, if the offset is lower than the previous one of its topic and partition.
  Status check(const JsonLine& object);

 private:
  std::map<std::pair<std::string, int64_t>, int64_t> last_;
};

}  // namespace millrace::registry
