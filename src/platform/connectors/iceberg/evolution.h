// The columns that records need: for a new table, and for one whose schema evolves.
#pragma once

#include "platform/connect/api/record.h"
#include "platform/connectors/iceberg/format/schema.h"

namespace millrace::connectors::iceberg {

/// What a logical type of Connect, Avro or Debezium says about its values.
struct Meaning {
  std::optional<Type> type{};
  int64_t per_second = 1000;   ///< of a number for a time or a timestamp
  bool is_span = false;        ///< such a number is a time of day or a duration, and does not count from 1970
  bool has_own_scale = false;  ///< a struct of `scale` and `value`
};
Meaning meaning_of(const serde::Schema* schema);

struct ColumnRules {
  bool ignore_case = false;
  bool force_optional = false;
  bool null_is_default = false;
  /// For a time or timestamp column whose field has no time type. If it is false, such numbers are errors.
  bool numbers_are_ms = false;
  /// The fields in which a float may round a number, also in their nested fields; or "*".
  std::vector<std::string> rounded{};
};

/// Changes `row`, which has no columns for a new table, as far as Iceberg allows, so that `datum` fits: adds fields
/// without ids, makes fields optional, and widens int, float and decimal. Without a schema, a null and an empty
/// collection have no type, and so get no column yet.
void widen(Field& row, connect::Datum datum, const ColumnRules& rules);

}  // namespace millrace::connectors::iceberg
