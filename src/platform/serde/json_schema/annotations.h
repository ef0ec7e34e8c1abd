// How a JSON Schema names the types of the data model that JSON lacks.
#pragma once

#include "platform/serde/schema.h"

namespace millrace::serde::json_schema {

struct LogicalAnnotation {
  Logical logical;
  Type type;
  std::string_view keyword;
  std::string_view value;
};

/// Connect's logical types are titles. The others have Avro's keyword.
inline constexpr LogicalAnnotation kLogicalAnnotations[] = {
    {Logical::decimal, Type::bytes, "title", "org.apache.kafka.connect.data.Decimal"},
    {Logical::date, Type::int32, "title", "org.apache.kafka.connect.data.Date"},
    {Logical::time_millis, Type::int32, "title", "org.apache.kafka.connect.data.Time"},
    {Logical::timestamp_millis, Type::int64, "title", "org.apache.kafka.connect.data.Timestamp"},
    {Logical::uuid, Type::string, "format", "uuid"},
    {Logical::uuid, Type::fixed, "logicalType", "uuid"},
    {Logical::time_micros, Type::int64, "logicalType", "time-micros"},
    {Logical::timestamp_micros, Type::int64, "logicalType", "timestamp-micros"},
    {Logical::timestamp_nanos, Type::int64, "logicalType", "timestamp-nanos"},
    {Logical::local_timestamp_millis, Type::int64, "logicalType", "local-timestamp-millis"},
    {Logical::local_timestamp_micros, Type::int64, "logicalType", "local-timestamp-micros"},
    {Logical::local_timestamp_nanos, Type::int64, "logicalType", "local-timestamp-nanos"},
    {Logical::duration, Type::fixed, "logicalType", "duration"},
    {Logical::uint64, Type::int64, "logicalType", "uint64"},
};

// The keys in "connect.parameters"; their values are strings.
inline constexpr char kScaleParameter[] = "scale";
inline constexpr char kPrecisionParameter[] = "connect.decimal.precision";
inline constexpr char kSizeParameter[] = "connect.fixed.size";

/// Whether a keyword is kept as a Property. The others describe the structure or have members in Schema.
bool is_kept_as_property(std::string_view keyword);

}  // namespace millrace::serde::json_schema
