// How the server's definition of a table differs from the one that the stream has followed. DDL can be missing from
// the binlog (sql_log_bin=0), and can have had another effect than the parser expects.
#pragma once

#include "platform/connectors/cdc/mysql/tables/ddl.h"

namespace millrace::connectors::cdc::mysql {

struct Drift {
  enum class Kind : uint8_t {
    none,
    foreign_keys,  ///< nothing else differs
    compatible,    ///< rows of the followed definition keep their values: other defaults, or further labels
    values,        ///< the same bytes of a row have other names or values
    key,           ///< records have other keys
  };

  /// `shown` is from the server.
  static Drift between(const TableDefinition& followed, TableDefinition shown);

  Kind kind = Kind::none;
  std::string description{};
  /// The server's, with what only the followed one has: synonyms, and the characters that are printed as '?'.
  TableDefinition definition{};
};

/// Whether the `changes` can give the same definition with and without unlogged DDL before them that a table map does not
/// show. No comparison with the server finds such DDL afterwards.
bool can_hide_drift(const TableDefinition& table, const TableChanges& changes);
/// Whether the `changes` convert or round the values of existing rows, or compute them for a new column.
bool can_change_values(const TableDefinition& table, const TableChanges& changes,
                       const TableDefinition& result);

}  // namespace millrace::connectors::cdc::mysql
