// How a table is partitioned. Source: the Iceberg Table Spec, "Partitioning" and appendix B.
//
// A partition is kept as a manifest has it: the Avro encoding of its optional values.
#pragma once

#include "platform/connectors/iceberg/format/schema.h"

namespace millrace::connectors::iceberg {

enum class Transform : uint8_t { identity, year, month, day, hour, bucket, truncate, always_null };

struct PartitionField {
  std::string name{};
  int64_t id = 0;
  int64_t source_id = 0;
  Transform transform = Transform::identity;
  int32_t parameter = 0;       ///< the number of buckets, or the width
  std::vector<size_t> path{};  ///< from the row to the source column
  Type source = Type::int32;
  Type result = Type::int32;
};

/// The functions that make one refuse partition values that are floats, decimals, uuids or fixed.
struct PartitionSpec {
  int64_t id = 0;
  std::vector<PartitionField> fields{};

  /// Reads the setting "region, day(at), bucket(id, 16)". Each field has the name of its column. Error: invalid_config.
  static Result<PartitionSpec> parse_setting(std::string_view text);
  /// Completes the result of parse_setting() for a new table. Error: invalid_config, because each record would fail.
  Status choose_columns(const Field& row, bool ignore_case);
  /// Error: corrupt.
  static Result<PartitionSpec> parse(const serde::Json& spec, const Field& row);
  /// A JSON array.
  std::string print_fields() const;

  /// Replaces `out`. Error: invalid_record, if a value has no partition.
  Status partition_of(serde::Value row, serde::Arena& arena, std::string& out) const;
};

/// Null, a boolean, an integer, a string or bytes; other values become null.
void append_partition_value(serde::Value value, std::string& partition);

}  // namespace millrace::connectors::iceberg
