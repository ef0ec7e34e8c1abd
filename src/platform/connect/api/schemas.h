// Connect's types as a subset of serde::Schema (docs/internals/data-model.md):
//
//   types      boolean, int8 to int64, float32, float64, string, bytes, array, map, record (Connect's STRUCT)
//   optional   a variant of null and the type; Schema::non_null() has all other attributes
//   logical    decimal, date, time_millis and timestamp_millis, with Connect's names in Schema::name
//   default    Schema::default_value, also for a field
//   version    the property connect.version
//   parameters the property connect.parameters, a JSON object of strings. A decimal's `scale` is one of them, and
//              Schema::scale and Schema::precision repeat `scale` and `connect.decimal.precision`
//   annotation a logical type of Avro that Connect lacks, such as timestamp-micros. Converters treat the value as a plain
//              one, as in Kafka Connect, and sinks find its meaning with logical_of()
//   fixed      bytes with a Schema::size
#pragma once

#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/floor_division.h"
#include "platform/serde/schema.h"

namespace millrace::connect {

inline constexpr std::string_view kDecimalName = "org.apache.kafka.connect.data.Decimal";
inline constexpr std::string_view kDateName = "org.apache.kafka.connect.data.Date";
inline constexpr std::string_view kTimeName = "org.apache.kafka.connect.data.Time";
inline constexpr std::string_view kTimestampName = "org.apache.kafka.connect.data.Timestamp";
/// A string with the JSON text of a value that has no type in Connect, such as a part of a JSON Schema that allows anything.
inline constexpr std::string_view kJsonTextName = "millrace.connect.Json";

using Parameters = std::vector<std::pair<std::string, std::string>>;

/// Both look through an optional schema.
std::optional<int32_t> version_of(const serde::Schema& schema);
Parameters parameters_of(const serde::Schema& schema);
/// For a schema that is not optional, before Schemas::add().
void set_version(serde::Schema& schema, std::optional<int32_t> version);
void set_parameters(serde::Schema& schema, const Parameters& parameters);
void set_annotation(serde::Schema& schema, serde::Logical logical);

/// Schema::logical, or else the annotation. Looks through an optional schema.
serde::Logical logical_of(const serde::Schema& schema);

/// What an integer means that counts fractions of a second.
struct TimeType {
  enum class Kind : uint8_t { time_of_day, instant, local_timestamp };
  Kind kind;
  int64_t per_second;  ///< 1000, 1,000,000 or 1,000,000,000

  /// Rounds down.
  int64_t to_ms(int64_t count) const { return floor_div(count, per_second / 1000); }
};
/// Nothing for other types, also for a date.
std::optional<TimeType> time_type_of(serde::Logical logical);
inline std::optional<TimeType> time_type_of(const serde::Schema* schema) {
  return schema == nullptr ? std::nullopt : time_type_of(logical_of(*schema));
}

/// The schemas of one task. Equal schemas have the same address, so a cache can use it as its key; the functions are
/// too slow to be called for each record. Nothing is freed before the task ends: the worker restarts a task whose
/// schemas are full(), and that empties all such caches, too.
class Schemas {
 public:
  /// The schemas to which `schema` refers must come from this object. Copies the default value. Sets `logical`,
  /// `scale` and `precision` from the name and the parameters; a name that does not fit the type has no meaning.
  const serde::Schema* add(serde::Schema schema);

  const serde::Schema* primitive(serde::Type type) { return add({.type = type}); }
  /// `precision` 0 is unknown.
  const serde::Schema* decimal(int16_t scale, int32_t precision = 0);
  const serde::Schema* date() { return logical(serde::Type::int32, kDateName); }
  const serde::Schema* time() { return logical(serde::Type::int32, kTimeName); }
  const serde::Schema* timestamp() { return logical(serde::Type::int64, kTimestampName); }
  /// `schema`, which may be optional, as an optional or a required one.
  const serde::Schema* optional(const serde::Schema* schema, bool is_optional = true);

  bool full() const { return bytes_ > kBytesMax; }

 private:
  static constexpr size_t kBytesMax = 32 << 20;

  const serde::Schema* logical(serde::Type type, std::string_view name);

  serde::SchemaPool pool_;
  std::unordered_map<std::string, const serde::Schema*> known_;  // by all their attributes
  size_t bytes_ = 0;
};

}  // namespace millrace::connect
