// Definitions from the server. It has only the present ones, and one of them holds at an earlier position if the
// binlog from there to its end has no DDL for the table, or only DDL that can be undone: renames and added columns.
//
// Errors are those of database::Connection.
#pragma once

#include <map>

#include "platform/connectors/cdc/mysql/tables/catalog.h"
#include "platform/connectors/cdc/mysql/tables/ddl.h"

namespace millrace::connectors::cdc::mysql {

class ServerDefinitions {
 public:
  using Place = std::pair<uint64_t, uint64_t>;  ///< the number of a file, and the position in it
  static Place place_of(LogPosition position);

  struct Shown {
    std::string statement{};                      ///< of SHOW CREATE TABLE; empty if there is no such table
    std::optional<TableDefinition> definition{};  ///< of a database, only its `charset`
    std::string doubt{};  ///< why there is no definition, unless the table does not exist
  };

  /// Connects.
  static Result<std::unique_ptr<ServerDefinitions>> open(Catalog::Connect connect, connect::Context& context);

  const ServerVersion& version() const { return version_; }
  Charsets& charsets() { return charsets_; }
  /// For what the server prints, and for TableDefinition::text().
  DdlEnvironment environment();
  /// After lower_case_table_names.
  QualifiedName folded(QualifiedName name) const;
  /// Folded, and with its database.
  QualifiedName parent_of(const ForeignKey& key, const QualifiedName& child) const;
  /// Connects again if the server has closed the session, which is idle most of the time.
  Result<database::Rows> query(const std::string& sql, size_t width);
  Result<std::string> evaluate(const std::string& expression);

  /// The databases and their tables, without views and those of the system.
  Result<std::vector<QualifiedName>> list();
  Result<bool> is_view_or_has_trigger(const QualifiedName& name);
  /// The present definition. `reader` is null for this object's session.
  Result<Shown> show(const QualifiedName& name, database::Connection* reader = nullptr);
  /// Like show(), but it reads no rows, so a label can have '?' for a character beyond U+FFFF.
  Result<Shown> show_printed(const QualifiedName& name, database::Connection* reader = nullptr);
  /// The label with this index, if one of the table's first `rows_max` rows has it. `reader` is as for show().
  Result<std::optional<std::string>> label_in_rows(const QualifiedName& name, const ColumnDefinition& column,
                                                   size_t index, std::optional<int> rows_max,
                                                   database::Connection* reader = nullptr);
  /// Whether the binlog has the rows that foreign keys change, as it has since MySQL 9.6.
  Result<bool> logs_cascades();
  Result<Place> end_of_log();
  /// The definitions at `position`, without their statements.
  Result<std::vector<Shown>> show_at(std::span<const QualifiedName> names, LogPosition position);

 private:
  struct LaterDdl {
    enum class Kind : uint8_t { adds_columns, renames, creates, drops_database, other };
    Place place{};
    Kind kind = Kind::other;
    std::vector<std::string> columns{};
    QualifiedName new_name{};
  };
  /// From a table at some position to the present one.
  struct Descent {
    QualifiedName name{};
    std::vector<std::string> added_columns{};
    bool exists = true;
    std::string doubt{};
  };

  ServerDefinitions(Catalog::Connect connect, connect::Context& context);
  /// The first cell of the last of `statements`. Nothing if it has no row, or the server rejects one of them.
  Result<std::optional<std::string>> first_cell(std::initializer_list<std::string> statements,
                                                database::Connection* reader);
  Status recover_labels(const QualifiedName& name, ColumnDefinition& column, database::Connection* reader);
  Status read_ahead(Place from);
  void note(Place place, std::string_view info);
  Descent descent(const QualifiedName& name, Place from) const;

  Catalog::Connect connect_;
  connect::Context& context_;
  std::unique_ptr<database::Connection> connection_;
  Charsets charsets_;
  ServerVersion version_;
  bool folds_names_ = false;
  // The DDL between two places, by name and then in order. An empty name stands for any.
  std::map<std::pair<QualifiedName, size_t>, LaterDdl> later_;
  Place read_from_{UINT64_MAX, 0};
  Place read_to_{};
};

bool is_system_database(std::string_view name);

}  // namespace millrace::connectors::cdc::mysql
