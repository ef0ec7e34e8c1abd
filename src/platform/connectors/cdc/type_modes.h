// The schemas of Debezium's types, and the forms that decimals, times and bytes take under its `*.mode` keys. A decoder
// produces one canonical value for each of these types, and a ValueForm makes of it what the settings ask for.
#pragma once

#include "platform/connect/api/plugin.h"

namespace millrace::connectors::cdc {

using serde::Arena;
using serde::Schema;
using serde::Value;

/// The canonical values of a timestamp that is `infinity` or `-infinity`.
inline constexpr int64_t kInfiniteMicros = INT64_MAX, kMinusInfiniteMicros = INT64_MIN;

/// The values of one task that their fields could not hold.
struct Losses {
  bool are_tolerated = false;
  bool counts_rounding = false;  ///< also where finding it is slow
  int64_t count = 0;
};

struct ValueForm {
  enum class Conversion : uint8_t {
    none,
    decimal_fixed,
    decimal_variable,
    decimal_double,
    decimal_text,
    base64,
    base64_url,
    hex,
    date_text,
    time_millis,
    time_of_day_millis,
    time_nanos,
    time_text,
    timestamp_millis,
    timestamp_nanos,
    timestamp_text,
  };

  /// Null stays null. Error: invalid_record, if the form has no such value; the message names the mode that has.
  Result<Value> apply(Value canonical, Arena& arena) const {
    return conversion == Conversion::none || canonical.is_null() ? canonical : convert(canonical, arena);
  }
  Result<Value> convert(Value canonical, Arena& arena) const;
  /// For a value that the field cannot hold, and that the caller replaces. Error: invalid_record, unless the settings
  /// allow that. `remedy` is empty, or ends with "or ".
  Status lose(std::string_view what, std::string_view remedy) const;

  const Schema* schema = nullptr;  ///< required, without a default
  Conversion conversion = Conversion::none;
  Losses* losses = nullptr;  ///< null: they are tolerated
};

class TypeModes {
 public:
  /// `schemas` must outlive the object. `default_time_mode` applies if time.precision.mode is not set.
  TypeModes(const service::Options& options, connect::Schemas& schemas, std::string_view default_time_mode);

  connect::Schemas& schemas() const { return *schemas_; }
  ValueForm plain(serde::Type type) const { return form(schemas_->primitive(type)); }
  Losses& losses() const { return *losses_; }
  /// A schema with a name such as "io.debezium.data.Json". Its values need no conversion.
  ValueForm named(serde::Type type, std::string_view name, const connect::Parameters& parameters = {},
                  int32_t version = 1) const;

  /// Canonical: Kind::decimal in this scale, or Kind::real for NaN and the infinities, which the mode `precise`
  /// loses. `precision` 0 is unknown.
  ValueForm decimal(int32_t precision, int16_t scale) const;
  /// The same, in any scale.
  ValueForm variable_decimal() const;
  /// Canonical: Kind::bytes.
  ValueForm binary() const;
  /// Canonical: days since 1970.
  ValueForm date() const;
  /// Canonical: microseconds, which in MySQL can be negative or more than a day. `digits` are those after the point.
  ValueForm time(int digits) const;
  /// Without a zone. Canonical: microseconds since 1970.
  ValueForm timestamp(int digits) const;

  /// The schema of a column: `schema` with a default, if `default_value` is not null, and optional or not.
  const Schema* field(const Schema* schema, bool is_optional, Value default_value = {}) const;
  /// A struct. `version` 0 is none.
  const Schema* structure(std::string name, std::vector<serde::Field> fields, int32_t version = 0) const;

 private:
  ValueForm form(const Schema* schema, ValueForm::Conversion conversion = ValueForm::Conversion::none) const {
    return {schema, conversion, losses_.get()};
  }

  connect::Schemas* schemas_;
  std::unique_ptr<Losses> losses_;
  std::string decimal_mode_;
  std::string time_mode_;
  std::string binary_mode_;
};

/// The value of io.debezium.time.ZonedTimestamp, such as "2026-01-02T03:04:05.120Z", with `digits` after the point.
/// Years outside 0 to 9999 have a sign.
Value zoned_timestamp(int64_t unix_micros, int digits, Arena& arena);

}  // namespace millrace::connectors::cdc
