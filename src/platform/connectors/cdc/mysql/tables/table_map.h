// What the binlog says about a table before its rows.
#pragma once

#include "base/bytes.h"
#include "platform/connectors/cdc/mysql/tables/charset.h"
#include "platform/connectors/cdc/mysql/tables/definition.h"

namespace millrace::connectors::cdc::mysql {

struct MappedColumn {
  uint8_t type = 0;
  /// Its 0 to 2 bytes of the metadata block as they come: the first plus 256 times the second.
  uint16_t metadata = 0;
  bool is_nullable = false;
};

struct TableMap {
  std::string_view database{};
  std::string_view table{};
  std::span<const MappedColumn> columns{};
  /// The rest of the event after the bitmap of nullable columns, without the checksum.
  ByteView optional_metadata{};
  uint64_t table_id = 0;  ///< changes when the server opens the table again, as it does after any DDL
};

/// As much of a definition as a map has. What binlog_row_metadata leaves out is empty: names, labels and the key, and
/// also character sets, without which a string is a text whose length is in bytes.
class MappedTable {
 public:
  /// Errors: invalid_record, and those of Charsets::find().
  static Result<MappedTable> read(const TableMap& map, const ServerVersion& server, Charsets& charsets);

  /// Whether it has the names and labels of binlog_row_metadata=FULL.
  bool is_full() const { return !table_.columns.front().name.empty(); }
  /// Nothing if the rows can be those of such a table; otherwise the first difference.
  std::optional<std::string> difference(const TableDefinition& definition) const;
  /// For a definition without a difference. The map knows better which columns can be NULL, and it has the characters
  /// of labels that SHOW CREATE TABLE prints as '?'.
  void correct(TableDefinition& definition) const;
  /// Nothing without full metadata. A column of `similar` with the same name and no difference supplies what no map
  /// has: the default, and whether a BINARY(16) of MariaDB is a UUID.
  std::optional<TableDefinition> definition(const TableDefinition& similar) const;

 private:
  class Metadata;

  bool fits(const ColumnDefinition& column, size_t at) const;

  TableDefinition table_;
  std::vector<MappedColumn> mapped_;
  bool is_mariadb_ = false;
  bool has_signs_ = false;
};

}  // namespace millrace::connectors::cdc::mysql
