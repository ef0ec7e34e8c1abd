// From the fields of records to the columns of a table: the column to create for a field, and the value to write.
#pragma once

#include "platform/connectors/jdbc/sink_settings.h"
#include "platform/serde/time/zone.h"

namespace millrace::connectors::jdbc {

inline bool holds_times(const database::Column& column) {
  return column.type >= database::SqlType::date && column.type <= database::SqlType::interval;
}

/// Whether `value`, which has no schema, is a text for a column of numbers that is valid Base64, as "1234" is.
bool may_be_base64_decimal(serde::Value value, const database::Column& target);

/// What a field holds, by Connect's and Debezium's logical types.
struct FieldType {
  /// `schema` can be null.
  static FieldType of(std::string_view name, const serde::Schema* schema, const SinkSettings& settings);

  database::Column column{};  ///< that would hold it without a loss; of type `other` without a schema
  int64_t per_second = 1000;  ///< the unit of an integer that is a time
  bool is_local = false;      ///< such an integer is no instant, but the reading of a clock
  bool is_listed = false;     ///< only timestamp.fields.list says that it is a time
  bool is_bits = false;       ///< bytes are a little-endian number

  /// Whether `value` has no logical type, and only the type of `target` says that it is a number of time units.
  bool guesses_unit(serde::Value value, const database::Column& target) const;
};

/// For one thread.
class FieldEncoder {
 public:
  explicit FieldEncoder(const serde::Zone& zone) : zone_(zone) {}

  /// The result refers to `datum` or `arena`. Whether the value fits the column is left to the database. Error:
  /// invalid_record.
  Result<database::Parameter> encode(connect::Datum datum, const FieldType& type,
                                     const database::Column& column, serde::Arena& arena);
  /// Whether encode() would convert `value`, which has no logical type, to the sink's time zone. Debezium writes the
  /// reading of a clock in the same way as an instant: as a text that ends with Z.
  bool guesses_zone(serde::Value value, const database::Column& target) const;

 private:
  /// Appends to `text_`, or returns a view of the datum.
  Result<database::Parameter> scalar(connect::Datum datum, const FieldType& type,
                                     const database::Column& column);
  Result<database::Parameter> integer(int64_t number, const FieldType& type, const database::Column& column);
  Result<database::Parameter> string(connect::Datum datum, const database::Column& column);
  Result<database::Parameter> nested(connect::Datum datum, const FieldType& type);
  Status append_array(connect::Datum datum, const FieldType& type, const database::Column& column, int depth,
                      std::string& out);
  void append_instant(serde::Time utc, const database::Column& column);

  const serde::Zone& zone_;
  std::string text_;
};

}  // namespace millrace::connectors::jdbc
