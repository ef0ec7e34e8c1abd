// The change events of Debezium, as sinks see them.
#pragma once

#include <map>

#include "platform/connect/api/members.h"
#include "platform/connect/api/record.h"
#include "platform/connect/api/schemas.h"

namespace millrace::connect {

struct ChangeEvent {
  enum class Operation : uint8_t { write, remove, truncate, message, unknown };

  /// What the settings of a sink say about its records.
  enum class Among : uint8_t {
    any_rows,  ///< nothing; a row may well have columns called op, source, before and after
    changes,   ///< that they are changes, either as events or as rows
  };

  /// Nothing for any other value. An event is recognized by its fields, because converters and queries drop or change
  /// the name of its schema. Debezium's transforms go by that name, and so do ours (transforms/change_event.h).
  /// If source.connector or both row images are missing, it matters whether it has fields that events do not have.
  /// Error: invalid_record for a value that can be an event as well as a row.
  static Result<std::optional<ChangeEvent>> of(Datum value, Among among);
  /// "c", "r", "u", "i", "d", "t" or "m", in any case.
  static Operation operation_named(std::string_view letter);

  Operation operation = Operation::unknown;
  Datum before, after, source;  ///< each can be null
};

// The headers of the records with which a source deletes keys (table_topics.h).

/// On a truncation: a tombstone for each of its rows follows, so a sink need not apply it.
inline constexpr std::string_view kTombstonesFollowHeader = "__millrace.tombstones.follow";
/// On a tombstone without a delete event: kRemovedByTruncate, or "snapshot".
inline constexpr std::string_view kRemovedByHeader = "__millrace.removed.by";
inline constexpr std::string_view kRemovedByTruncate = "truncate";
/// On such a tombstone, followed by "db", "schema" or "table": these fields of an event's `source`.
inline constexpr std::string_view kSourceHeaderPrefix = "__millrace.source.";
/// Debezium's header with the connector's topic.prefix.
inline constexpr std::string_view kServerHeader = "__debezium.context.connectorLogicalName";
/// ByLogicalTableRouter adds this field to a key, with the record's former topic.
inline constexpr std::string_view kPhysicalTableField = "__dbz__physicalTableIdentifier";

/// The text of a header; empty if the record does not have it.
std::string_view header_text(const Record& record, std::string_view name);
inline bool tombstones_follow(const Record& truncation) {
  return !header_text(truncation, kTombstonesFollowHeader).empty();
}

/// Gives the fields of keys the types that they have in the rows. A key lacks them, and so the unit of a time, if its
/// converter writes no schemas, or if it keeps an old Protobuf schema. It lives no longer than the task's
/// Schemas.
class KeyTypes {
 public:
  enum class Source : uint8_t {
    key,        ///< it has a logical type of its own
    none,       ///< it has no logical type, and no row has given it one
    row,        ///< the row with this key, or any row if the unit cannot be mistaken
    other_row,  ///< the column may have got another unit since that row; see kUnknownKeyUnit
  };
  struct Field {
    Datum datum;
    Source source = Source::none;  ///< of its type
  };

  /// `field` of a key, with the type of the equal field in `row`. If `row` lacks the field, as that of a tombstone
  /// does, it gets the type that it had in the latest row of the partition, or else of another one. `where`:
  /// the partition that the record was read from. `is_delete`: the record deletes `row`.
  Field restore(const client::TopicPartition& where, const Member& field, Datum row, bool is_delete);

 private:
  struct Known {
    const serde::Schema* type;
    serde::Kind kind;
    std::optional<int64_t> deleted;  // the value in the latest row, if that row was deleted
  };
  template <class T>
  using ByName = std::map<std::string, T, std::less<>>;
  using ByPartition = std::map<int32_t, Known>;

  ByPartition* find(std::string_view topic, std::string_view field);

  ByName<ByName<ByPartition>> known_;  // by topic and field
  size_t known_count_ = 0;
};

inline constexpr char kUnknownKeyUnit[] =
    "the key of this tombstone has a time without a unit, and no delete event precedes it; use a key "
    "converter that keeps schemas, or let the sink read the delete events";

/// Error: invalid_record if the members of `object` are JSON text, which a sink would store with its quotes.
Status check_members_have_types(Datum object);

/// For an integer that a change event without a schema has for a time, timestamp or interval column.
inline constexpr char kUnknownTimeUnit[] =
    "the change event has no schema, so this number can be milliseconds or microseconds; write the topic "
    "with a converter that keeps schemas";

/// A number without a unit is taken as milliseconds since 1970. Beyond the year 9999, it had another unit.
inline bool is_plausible_ms(int64_t number) {
  constexpr int64_t kEndOfYear9999 = 253'402'300'799'999;
  return number >= -kEndOfYear9999 && number <= kEndOfYear9999;
}

/// The meaning of the schema names io.debezium.time.Time and Timestamp and of their Micro and Nano forms, none of which
/// has a zone, or else the logical type. Looks through an optional schema.
std::optional<TimeType> field_time_type(const serde::Schema& schema);
inline constexpr std::string_view kDebeziumDateName = "io.debezium.time.Date";
/// Its text ends with Z, although it has no zone.
inline constexpr std::string_view kDebeziumIsoTimestampName = "io.debezium.time.IsoTimestamp";
inline constexpr std::string_view kDebeziumZonedTimestampName = "io.debezium.time.ZonedTimestamp";

}  // namespace millrace::connect
