// The rows of one table, for the stream and for snapshots.
//
// The log has only names and types. NOT NULL, defaults and the labels of enums come from today's catalog, and an old
// row may contradict them. The decoder then changes the schema, never the row.
#pragma once

#include "platform/connectors/cdc/postgres/column_type.h"
#include "platform/connectors/cdc/postgres/environment.h"

namespace millrace::connectors::cdc::postgres {

class RowDecoder {
 public:
  struct Column {
    std::string name;
    size_t cell = 0;  ///< its place in a tuple
    ColumnType type;
    bool is_required = false;
    Value default_value{};
    uint32_t default_xid = 0;
    Value absent{};              ///< for an image that does not have the column
    Value placeholder{};         ///< null if the type has none
    bool is_deferrable = false;  ///< two rows can have the same key in it until their transaction ends
  };

  explicit RowDecoder(Environment& environment) : environment_(environment) {}

  /// For tuples with the columns of `relation`. `name` and `table` are its own, or those of a partitioned table whose
  /// topic and order of columns it gets. Error: also invalid_config.
  Status prepare_stream(const RelationMessage& relation, const TableName& name, Oid table);
  /// For rows of a snapshot that have columns(), in that order.
  Status prepare_scan(const TableName& name, Oid table);

  /// Error: invalid_config, if the table's present replica identity lacks a column of the records' key.
  Status check_identity(Oid table) const;
  /// After prepare_stream(): whether a column has another name in the catalog than in the log.
  bool has_renamed_column() const { return has_renamed_column_; }

  const TableName& name() const { return name_; }
  /// Decoding may replace it. Earlier ones live as long as the decoder.
  const std::shared_ptr<const Table>& table() const { return tables_.back(); }
  const std::vector<Column>& columns() const { return columns_; }
  const std::vector<size_t>& key() const { return key_; }

  /// A value that the row has; nothing is NULL. `xid` has written it; 0 in a snapshot.
  Result<Value> decode(size_t column, std::optional<std::string_view> text, uint32_t xid, Arena& arena);
  /// The same for a cell of a query.
  Result<Value> decode_cell(size_t column, database::Cell cell, Arena& arena);

 private:
  /// `cells` has the place in a tuple of each column. The key consists of those with a `primary_rank`.
  Status prepare(std::vector<CatalogColumn> described, const std::vector<size_t>& cells);
  Status publish_shape();
  Status admit_null(Column& column, uint32_t xid);
  Status admit_labels(Column& column, Value value);

  Environment& environment_;
  TableName name_;
  std::vector<Column> columns_;
  std::vector<size_t> key_;
  std::vector<ColumnName> all_columns_;
  bool has_renamed_column_ = false;
  std::vector<std::shared_ptr<const Table>> tables_;
  Arena constants_;
};

}  // namespace millrace::connectors::cdc::postgres
