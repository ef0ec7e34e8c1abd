// Which columns of a table belong to the captured table of a topic. After that table has renamed or dropped one, its rows
// lack the field, and the copy must not keep the old value. Only this history tells such a column from one that the user
// has added to the copy.
//
// Each column that a record has had gets a row in the table of offsets, whose id is "column/" and a hash of the names. A
// row whose id begins with "table/" says which topic fills a table.
#pragma once

#include "platform/connectors/database/connection.h"

namespace millrace::connectors::jdbc {

class SourceColumns {
 public:
  /// `connection` must outlive the object. Without a name for `store`, only this object knows the history.
  SourceColumns(database::TableName store, std::string connector, bool only_reads,
                database::Connection& connection)
      : store_(std::move(store)),
        connector_(std::move(connector)),
        only_reads_(only_reads),
        connection_(connection) {}

  /// Notes that a record of `topic` has the columns `present` of `table`, and returns those of `absent` that an earlier
  /// record had. No transaction may be open. Errors: those of the connection.
  Result<std::vector<database::Column>> find_retired(std::string_view topic, const database::TableName& table,
                                                     std::span<const database::Column> present,
                                                     std::span<const database::Column> absent);

  /// Notes that `topic` fills `table`, under the setting `naming`. No transaction may be open. Error: also invalid_config,
  /// if another topic has filled it.
  Status claim_table(std::string_view topic, const database::TableName& table, std::string_view naming);

 private:
  Status load(std::span<const std::string> ids);
  Status store(std::span<const std::string> ids, database::Operation operation);

  const database::TableName store_;
  const std::string connector_;
  const bool only_reads_;
  database::Connection& connection_;
  std::vector<database::Column> store_columns_;
  std::map<std::string, bool> is_known_;  // by id, for those that were looked up
};

}  // namespace millrace::connectors::jdbc
