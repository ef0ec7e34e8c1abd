// Makes rows and keys for one table from changes. It creates the table and evolves its schema, but only for a record
// that then fits.
//
// Errors: invalid_record for the record; those of Table.
#pragma once

#include <unordered_map>

#include "platform/connect/api/change_event.h"
#include "platform/connectors/iceberg/change.h"
#include "platform/connectors/iceberg/conversion.h"
#include "platform/connectors/iceberg/row_finder.h"

namespace millrace::connectors::iceberg {

/// A schema and a partition spec of a table, ready for rows.
struct Shape {
  struct Source {
    Conversion::Names unknown{};  ///< fields without a column
    std::optional<Conversion> conversion{};
    bool is_compared = false;  ///< the table has been evolved for this schema
  };

  Field row{};
  PartitionSpec spec{};
  FileRules rules{};
  serde::SchemaPool pool{};
  parquet::Layout layout{};
  std::vector<size_t> id_positions{};
  /// By the schema of a row, which is null if it has none. Bounded by Schemas::full().
  std::unordered_map<const serde::Schema*, Source> sources{};
  /// They differ from other rows without a schema in ColumnRules::numbers_are_ms.
  Source schemaless_events{};
};

/// Valid until the shaper's next call, and while the record is.
struct ShapedRow {
  serde::Value row;  ///< a value for each column
  std::vector<parquet::Cell> cells;
  std::string partition;
  std::string key;  ///< in a change stream
};

class RowShaper {
 public:
  explicit RowShaper(Table& table) : table_(table), settings_(table.environment().settings) {}

  /// Takes the schema of the table's metadata, if it exists. The first change may name the id columns.
  Status follow_table(const Change& change);
  /// Null until the table exists.
  const std::shared_ptr<Shape>& shape() const { return shape_; }
  /// They stay the same while this object lives.
  const std::vector<Field>& id_columns() const { return id_columns_; }

  /// For a change with a row. It belongs to shape(), which may be a new one.
  Result<const ShapedRow*> shape_row(const Change& change);
  /// For a change without a row: from the deleted row if it has the id columns, and else from the record's key.
  Result<std::string> deleted_key(const Change& change);
  Result<std::string> key_of(connect::Datum row) { return key_of(row, nullptr); }

 private:
  /// From a row, from the struct of a record's key, or from the value of the only id column. `keyed` is null, or the
  /// change whose key `datum` is.
  Result<std::string> key_of(connect::Datum datum, const Change* keyed);
  std::optional<connect::Datum> id_part(connect::Datum datum, const Field& column) const;
  /// Error: invalid_config, if the source's key has been widened.
  Status check_key(const Change& change) const;
  void learn_key_types(const Change& change, connect::Datum row);
  Result<std::shared_ptr<Shape>> make_shape(Field row, PartitionSpec spec, const Change& change) const;
  Result<std::vector<size_t>> id_positions(const Field& row, const Change& change) const;
  Status fill(Shape& shape, const Change& change);
  /// Whether the table may get this schema, and the change then fits.
  Status try_schema(const Field& row, const PartitionSpec& spec, const Change& change);
  Status create(const Change& change);
  Status evolve(const Change& change);
  Status adapt(const Change& change);

  Table& table_;
  const Settings& settings_;
  std::shared_ptr<Shape> shape_;
  std::vector<Field> id_columns_;
  connect::KeyTypes key_types_;
  std::set<std::string, std::less<>> missing_;  // fields whose columns were looked for in the catalog
  // Of the latest fill().
  Shape::Source* source_ = nullptr;
  Conversion::Names unknown_;
  serde::Arena arena_;
  ShapedRow shaped_;
};

}  // namespace millrace::connectors::iceberg
