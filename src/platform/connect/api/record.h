// A record between a connector and its converters. It is a view, like the Values in it: the batch that it came with
// owns the memory, and the task's Schemas own the schemas.
#pragma once

#include <algorithm>

#include "base/binary/crc32c.h"
#include "base/uuid.h"
#include "client/fetched_batch.h"
#include "platform/serde/schema.h"

namespace millrace::connect {

/// A key, a value, or the value of a header. A schema is one of schemas.h, and the value fits it. Without a schema an
/// object is a Kind::map, and there is no Kind::record. A tombstone has a null value.
struct Datum {
  const serde::Schema* schema = nullptr;
  serde::Value value{};
};

/// A field of a struct, or an entry of a map. Nothing if there is none, or `object` is neither.
inline std::optional<Datum> member_of(Datum object, std::string_view name) {
  const serde::Schema* schema = object.schema != nullptr ? &object.schema->non_null() : nullptr;
  if (object.value.kind() == serde::Kind::map) {
    if (const serde::Value* value = object.value.find(name))
      return Datum{schema != nullptr ? schema->element : nullptr, *value};
  } else if (object.value.kind() == serde::Kind::record && schema != nullptr) {
    if (const std::optional<size_t> at = schema->find(name))
      return Datum{schema->fields[*at].schema, object.value[*at]};
  }
  return std::nullopt;
}

struct Header {
  std::string_view name;
  Datum datum;
};

/// Tells a topic from earlier ones of the same name, whose records had the same offsets. It was either created again, or
/// restored from a backup into another cluster, where it has kept its id.
struct TopicHistory {
  Uuid id{};               ///< zero if the brokers have no topic ids
  Uuid cluster{};          ///< zero if it is not known
  int32_t generation = 0;  ///< how many earlier topics of this name the connector has read; below 2^15
  Uuid label{};            ///< zero in generation 0; then the id of the new topic, or of the new cluster
  Uuid confirmed_label{};  ///< after a restore, this stays the earlier label until a user sets the offsets
  bool offsets_were_set = false;  ///< a user has altered or reset the connector's offsets in this generation
  bool offsets_were_removed = false;  ///< ... and has left partitions without an offset

  /// Whether the records before the restore point have had another suffix().
  bool was_restored() const { return generation > 0 && label != id; }
  /// What follows the topic's name wherever that name and an offset identify a record: nothing in generation 0, and
  /// otherwise `delimiter` and the label.
  std::string suffix(std::string_view delimiter) const { return suffix_of(label, delimiter); }
  /// For a sink that would rather stop at a name that is taken than store the records before a restore twice.
  std::string confirmed_suffix(std::string_view delimiter) const {
    return suffix_of(confirmed_label, delimiter);
  }

 private:
  static std::string suffix_of(Uuid name, std::string_view delimiter) {
    return name.is_zero() ? "" : std::string(delimiter) + name.to_string();
  }
};
inline constexpr TopicHistory kUnknownHistory{};

/// The note (SinkContext::note()) of a partition whose offset a user has set or removed. At a first start the note is empty.
inline constexpr std::string_view kChosenByUserNote = "chosen-by-user";

/// Where a sink's record was read. Transforms do not change it.
struct Origin {
  const client::TopicPartition* where = nullptr;
  const client::FetchedRecord* fetched = nullptr;  ///< with the offset and the original bytes
  const TopicHistory* history = &kUnknownHistory;
};

/// 43 bits of a record's timestamp, and 20 bits of a checksum of its key and value. Sinks store it in their targets, so
/// the form must never change.
struct Fingerprint {
  static Fingerprint of(const client::FetchedRecord& record) {
    const uint32_t checksum =
        crc32c(record.value.value_or(ByteView()), crc32c(record.key.value_or(ByteView())));
    return {std::clamp<int64_t>(record.timestamp_ms, 0, INT64_MAX >> 20) << 20 | (checksum & 0xFFFFF)};
  }

  int64_t bits = 0;
};

/// What a partition has at the offset of a record that was read earlier.
enum class RecordMatch : uint8_t {
  same,
  other,      ///< another record, or the partition ends before it, as after a restore of the brokers
  compacted,  ///< compaction has removed that record, or the one that has replaced it
};

struct Record {
  std::string_view topic;
  std::optional<int32_t> partition{};
  std::optional<int64_t> timestamp_ms{};  ///< Unix time
  Datum key{};
  Datum value{};
  std::span<const Header> headers{};
  Origin origin{};             ///< null in a source
  bool lacks_old_row = false;  ///< a source's update or delete whose `before` has at most the row's key
};

/// `count` empty headers in the arena, to be filled.
inline std::span<Header> new_headers(serde::Arena& arena, size_t count) {
  auto* first = static_cast<Header*>(static_cast<void*>(arena.allocate(count * sizeof(Header)).data()));
  std::uninitialized_default_construct_n(first, count);
  return {first, count};
}

}  // namespace millrace::connect
