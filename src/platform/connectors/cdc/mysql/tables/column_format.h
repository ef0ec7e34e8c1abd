// The value of a column in a record. The binlog's decoder and the snapshot each take their own encoding apart and
// then call the same function here, so a row has the same value in both.
#pragma once

#include <functional>

#include "platform/connectors/cdc/events.h"
#include "platform/connectors/cdc/mysql/tables/cascades.h"

namespace millrace::connectors::cdc::mysql {

class Charset;

/// A DATE or a DATETIME as it is stored. Any part can be 0, and the day need not exist.
struct CivilTime {
  int32_t year = 0;
  int32_t month = 0;
  int32_t day = 0;
  int64_t micros = 0;  ///< since midnight
};

/// Each function gives the final value, after `form`. It can refer to its argument, to the arena and to this object.
/// NULL is Value() and needs no call. Error: invalid_record, without the column's name.
struct ColumnFormat {
  /// integer. `bits` has the sign extended unless `is_unsigned`.
  Result<Value> of_integer(uint64_t bits, Arena& arena) const;
  /// float32 and float64.
  static Value of_real(double number) { return Value::real(number); }
  /// decimal. `number` is a Kind::decimal in the column's scale.
  Result<Value> of_decimal(Value number, Arena& arena) const { return form.apply(number, arena); }
  /// year: 0, or 1901 to 2155.
  static Value of_year(int64_t year) { return Value::integer(year); }
  /// date and datetime. A date that the calendar does not have is a loss. It is null, or 1970-01-01 in a NOT NULL column.
  Result<Value> of_civil(CivilTime time, Arena& arena) const;
  /// time.
  Result<Value> of_time(int64_t micros, Arena& arena) const {
    return form.apply(Value::integer(micros), arena);
  }
  /// timestamp. 0 is the zero date.
  Result<Value> of_timestamp(int64_t unix_micros, Arena& arena) const;
  /// enumeration: the index from 1, or 0 for the invalid value. set: a bit for each label.
  Result<Value> of_labels(uint64_t number, Arena& arena) const;
  /// text, binary, bit, geometry, vector, uuid, inet4 and inet6: the bytes as a row image has them, without their
  /// length and not compressed. Trailing zeros or blanks of a type of fixed width may be cut.
  Result<Value> of_bytes(ByteView data, Arena& arena) const;
  /// Any kind, as a session with Catalog::prepare_reader() gets it; but a bit is a number.
  Result<Value> of_text(std::string_view text, Arena& arena) const;
  // json is Value::string() of the text that the server prints, without the blanks after commas and colons.

  std::string name{};
  ColumnKind kind = ColumnKind::integer;
  /// In the Row. Nothing if the column is hidden or not captured; it is then skipped, and no function may be called.
  std::optional<size_t> index{};
  bool is_unsigned = false;
  bool is_nullable = true;
  /// After the point. A table map does not have them for MariaDB's old TIME, DATETIME and TIMESTAMP.
  int32_t digits = 0;
  uint32_t width = 0;  ///< bits of a BIT, bytes of a BINARY
  bool is_char = false;
  bool is_point = false;
  bool is_boolean = false;
  std::shared_ptr<const Charset> charset{};  ///< null if the bytes are UTF-8
  std::vector<std::string> labels{};
  /// If it is set, it gives the label with an index instead of `labels`. Errors: also those of the database.
  std::function<Result<std::string>(size_t)> true_label{};
  ValueForm form{};
  bool is_referenced = false;  ///< by a foreign key of PreparedTable::cascades.by_update
};

struct PreparedTable {
  TableName name;
  std::shared_ptr<const Table> table;  ///< null if the table is read only because of its `cascades`
  /// One for each column of a row image, in its order. MariaDB's hidden columns come last.
  std::vector<ColumnFormat> columns;
  size_t row_size = 0;  ///< the values of a Row
  /// MariaDB's system versioning: the index in `columns` of `row_end`, a TIMESTAMP(6) or a BIGINT UNSIGNED. A row
  /// in which it is not the type's greatest value is history. So an insert of such a row is no change, an update
  /// to such a row is a delete, and a delete of such a row is no change.
  std::optional<size_t> row_end{};
  Cascades::Reach cascades{};
};

class Charsets;

struct ColumnModes {
  Events& events;
  Charsets& charsets;
  bool is_unsigned_bigint_precise = false;
};

/// Has no hidden columns but those of system versioning. Errors: those of Events::prepare() and Charsets::find().
Result<PreparedTable> prepare_table(const TableName& name, const TableDefinition& definition,
                                    const ColumnModes& modes);
/// For a table that is not captured: no column has a value. `definition` is null if it is not known.
PreparedTable prepare_parent(const TableName& name, const TableDefinition* definition, size_t column_count);
/// Sets `cascades`, and marks the referenced columns: all of them if `definition` is null or lacks one.
void watch_cascades(PreparedTable& table, const TableDefinition* definition, const Cascades::Reach& reach);
/// As Debezium spells it: "INT UNSIGNED".
std::string type_name_of(const ColumnDefinition& column);

/// Debezium's, which for an ENUM or a SET counts labels.
std::optional<int32_t> length_of(const ColumnDefinition& column);

}  // namespace millrace::connectors::cdc::mysql
