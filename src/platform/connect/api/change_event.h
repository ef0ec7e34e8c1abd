// The change events of Debezium, as sinks see them.
#pragma once

#include "platform/connect/api/record.h"
#include "platform/connect/api/schemas.h"

namespace millrace::connect {

struct ChangeEvent {
  enum class Operation : uint8_t { write, remove, truncate, message, unknown };

  /// What else a sink must expect in its topics.
  enum class Among : uint8_t {
    /// Any rows, which may well have columns called op, source, before and after. So an event must have Debezium's
    /// source.connector.
    any_rows,
    /// The settings say that the records are changes, so the names of the fields suffice.
    changes,
  };

  /// Nothing for any other value. An event is recognized by its fields, because converters and queries drop or change
  /// the name of its schema. Debezium's transforms go by that name, and so do ours (transforms/change_event.h).
  static std::optional<ChangeEvent> of(Datum value, Among among);
  /// "c", "r", "u", "i", "d", "t" or "m", in any case.
  static Operation operation_named(std::string_view letter);

  Operation operation = Operation::unknown;
  Datum before, after, source;  ///< each can be null
};

/// The logical type of a field, or else the meaning of the schema names io.debezium.time.Time and Timestamp and of their
/// Micro and Nano forms, none of which has a zone. Looks through an optional schema.
std::optional<TimeType> field_time_type(const serde::Schema& schema);
inline constexpr std::string_view kDebeziumDateName = "io.debezium.time.Date";
inline constexpr std::string_view kDebeziumZonedTimestampName = "io.debezium.time.ZonedTimestamp";

}  // namespace millrace::connect
