// How a record names its schema, as Confluent's serializers do. The schema tag is the beginning of the key or
// value, or the content of a record header:
//
//   0x00 | id, 4 bytes big-endian        or        0x01 | GUID, 16 bytes
//   then, only for Protobuf: the number of message indexes and the indexes, as zig-zag varints;
//   a count of 0 stands for the first message of the file
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/uuid.h"
#include "platform/serde/parsed_schema.h"
#include "record/record.h"

namespace millrace::serde {

enum class RecordPart : uint8_t { key, value };

/// "key" or "value".
std::string_view part_name(RecordPart part);
/// "__key_schema_id" or "__value_schema_id". The last such header of a record counts.
std::string_view schema_header_name(RecordPart part);
inline record::OptionalBytes schema_header(const record::HeaderRange& headers, RecordPart part) {
  return headers.last(schema_header_name(part));
}

/// A schema's id or its GUID.
using SchemaTag = std::variant<int32_t, Uuid>;

/// The id in decimal, or the GUID in the form 8-4-4-4-12.
std::string tag_text(const SchemaTag& tag);

void append_tag(const SchemaTag& tag, Format format, MessagePath message, Bytes& out);

/// A key or value whose tag has been read. Refers to its bytes. All errors are INVALID_RECORD.
class Frame {
 public:
  /// `header`: the value of the schema header, if the record has one.
  static Result<Frame> read(ByteView data, std::optional<ByteView> header);

  const SchemaTag& tag() const { return tag_; }
  /// The encoded datum. `format` is that of the tag's schema; `message` receives the message indexes.
  Result<ByteView> payload(Format format, std::vector<int32_t>& message) const;
  /// The same with the tag's schema. Indexes that can mean several messages are settled (protobuf/protobuf.h).
  Result<ByteView> payload(const ParsedSchema& schema, std::vector<int32_t>& message) const;

 private:
  SchemaTag tag_;
  ByteView after_tag_;
  std::optional<ByteView> untagged_data_;  // if the tag is in a header
};

enum class SubjectStrategy : uint8_t { topic_name, record_name, topic_record_name };

/// Accepts "TopicNameStrategy", "RecordNameStrategy" and "TopicRecordNameStrategy", with any Java package.
std::optional<SubjectStrategy> subject_strategy_from_name(std::string_view name);
/// "orders-value", "com.example.Order" or "orders-com.example.Order".
std::string subject_name(SubjectStrategy strategy, std::string_view topic, RecordPart part,
                         std::string_view record_name);

}  // namespace millrace::serde
