// How a snapshot reads a table of MySQL or MariaDB.
#pragma once

#include "platform/connectors/cdc/change_log.h"
#include "platform/connectors/cdc/mysql/tables/column_format.h"

namespace millrace::connectors::cdc::mysql {

class KeyScan final : public TableScan {
 public:
  /// `prepared` has the columns of `definition`. The session must have had Catalog::prepare_reader().
  KeyScan(std::shared_ptr<const PreparedTable> prepared, const TableDefinition& definition);

  /// Sets `key_types`. A TableDefinition has no collations, so they are read from the server.
  Status read_key_types(database::Connection& reader);

  std::string beyond(std::span<const std::string> key, bool at_most) const override;
  Status decode(std::span<const database::Cell> cells, std::span<Value> row, Arena& arena) override;

 private:
  struct KeyPart {
    ColumnDefinition column;
    bool is_descending;
  };

  void choose_key(const TableDefinition& definition);
  static std::string compared(const ColumnDefinition& column, std::string_view comparison,
                              std::string_view cell);

  std::shared_ptr<const PreparedTable> prepared_;
  std::vector<const ColumnFormat*> formats_;  // for each of `columns`
  std::vector<KeyPart> key_;
};

}  // namespace millrace::connectors::cdc::mysql
