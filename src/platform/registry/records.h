// The records of the topic `_schemas`, in Confluent's format. Keys and values are JSON; a null value removes
// the key.
//
//   keytype          rest of the key             value
//   SCHEMA           subject, version, magic 1   subject, version, id, (md5), the SchemaContent, deleted
//   CONFIG           subject, magic 0            compatibilityLevel and other settings
//   MODE             subject, magic 0            mode
//   DELETE_SUBJECT   subject, magic 0            version: the versions up to this one are soft-deleted
//   CLEAR_SUBJECT    subject, magic 0            subject: its soft-deleted versions are removed
//   CONTEXT          tenant, context, magic 0    tenant, context
//   NOOP             magic 0                     ignored by other registries; here WriterClaim, IdMarks, History
//
// Older Karapace orders the members of a key differently. Redpanda adds `node` and `seq`, the offset at which
// its writer expected the record; a value at another offset has lost a race and does not count.
#pragma once

#include <atomic>
#include <map>
#include <variant>

#include "platform/registry/client/schema_content.h"

namespace millrace::registry {

struct Version {
  int32_t number = 0;
  int32_t id = 0;
  bool deleted = false;  ///< soft-deleted
  Uuid guid{};
  ContentPtr content{};
  int64_t timestamp_ms = -1;  ///< of its record, once that has been read from the topic
  /// Of the text by which proposals are compared; 0 until the first comparison. All snapshots of a Store share it.
  std::shared_ptr<std::atomic<size_t>> compared_hash{};
};

struct SchemaRecord {
  std::string subject;
  Version version;  ///< without content: deleted permanently, unless `opaque`
  /// Another registry has stored what this one cannot read, such as the schema type of a plug-in. The version
  /// is not served, but its number and id stay taken. Never encoded.
  bool opaque = false;
};

enum class Setting : uint8_t { config, mode };

struct SettingRecord {
  Setting setting;
  std::string subject;  ///< or a context; empty for the whole registry
  std::string json;     ///< an object; empty: removed
};

struct DeleteSubjectRecord {
  std::string subject;
  int32_t version;
};

struct ClearSubjectRecord {
  std::string subject;  ///< or a context
};

struct ContextRecord {
  std::string context;
  bool exists;
};

/// An instance declares itself the only writer (writer.h).
struct WriterClaim {
  int64_t term = -1;
  std::string instance{};  ///< random, new at each start
  std::string url{};
  std::string nonce{};  ///< part of the key that signs forwarded changes; empty: none are accepted
};

/// The highest id of each context, so that it stays used when compaction has removed its schema.
struct IdMarks {
  std::map<std::string, int32_t, std::less<>> highest{};
};

/// What is known about records that the topic has lost. Their ids may still be in use.
struct History {
  int64_t losses = 0;     ///< how many have been recorded
  int64_t log_start = 0;  ///< of the topic, at the last loss
  int32_t id_floor = 0;   ///< the ids up to this one count as used, in every context
  std::string loss{};     ///< what has happened; empty once an operator has accepted it
};

/// monostate: a record without effect.
using Record = std::variant<std::monostate, SchemaRecord, SettingRecord, DeleteSubjectRecord,
                            ClearSubjectRecord, ContextRecord, WriterClaim, IdMarks, History>;

struct RawRecord {
  std::string key;
  std::optional<std::string> value;
};

std::string encode_key(const Record& record);
RawRecord encode_record(const Record& record);

/// Keeps the parser's buffers between records.
class RecordDecoder {
 public:
  RecordDecoder();
  ~RecordDecoder();
  /// Error: corrupt.
  Result<Record> decode(int64_t offset, std::string_view key, std::optional<std::string_view> value);

 private:
  struct Parsers;
  std::unique_ptr<Parsers> parsers_;
};

}  // namespace millrace::registry
