// What a statement of the binlog does to tables. Parsing needs no knowledge of the tables, and applying needs no
// server, except to convert literals. The server has accepted each statement, so neither checks more than it must.
#pragma once

#include <functional>

#include "platform/connectors/cdc/mysql/tables/ddl_tokens.h"

namespace millrace::connectors::cdc::mysql {

/// A column as it is written: the character set can be missing, and the default is any literal.
struct ColumnClause {
  ColumnDefinition column{};
  std::string replaces{};                ///< for CHANGE and MODIFY
  bool is_conditional = false;           ///< IF EXISTS, IF NOT EXISTS
  std::optional<std::string> after{};    ///< empty for FIRST
  std::vector<size_t> encoded_labels{};  ///< those that are bytes in the column's character set
  bool says_null = false;
  bool is_compressed = false;
  bool is_primary = false;
  bool is_unique = false;
  bool is_versioned = false;
  std::optional<ForeignKey> reference{};
};

struct IndexClause {
  IndexDefinition index{};  ///< the name can be missing
  bool is_conditional = false;
};

/// ALTER COLUMN and RENAME COLUMN.
struct ColumnEdit {
  std::string column{};
  std::optional<std::string> name{};
  std::optional<ColumnDefault> default_value{};
  std::optional<bool> is_invisible{};
  bool is_conditional = false;
};

struct DropClause {
  std::string name{};
  bool is_conditional = false;
};

/// The clauses of ALTER TABLE. Those of CREATE TABLE are changes to a table without columns.
struct TableChanges {
  /// Whether the essence() of the table before them is that after them without the added `columns`.
  bool only_adds_columns() const;

  std::vector<ColumnClause> columns{};
  std::vector<ColumnEdit> edits{};
  std::vector<DropClause> dropped_columns{};
  std::vector<IndexClause> indexes{};
  std::vector<DropClause> dropped_indexes{};
  std::vector<std::pair<std::string, std::string>> renamed_indexes{};
  std::vector<ForeignKey> foreign_keys{};  ///< the names can be missing
  std::vector<std::string> dropped_foreign_keys{};
  std::vector<std::string> period_columns{};  ///< become NOT NULL
  std::string charset{};                      ///< "default" is that of the database
  std::string converted_to{};                 ///< the same
  std::optional<bool> is_versioned{};
  std::optional<bool> is_sequence{};
};

struct DdlStatement {
  enum class Kind : uint8_t {
    other,
    create_table,
    alter_table,    ///< also CREATE INDEX and DROP INDEX; a second name is the new one
    rename_tables,  ///< the names are pairs
    drop_tables,
    truncate,
    create_database,
    alter_database,
    drop_database,
    dml,      ///< the names include all tables that it writes
    call,     ///< of a stored function that writes; the name is the function's
    unknown,  ///< its first word is not known, so it may have changed any table
  };

  Kind kind = Kind::other;
  std::vector<QualifiedName> names{};
  TableChanges changes{};
  std::optional<QualifiedName> like{};
  /// A table that MariaDB makes of a partition, or a partition of.
  std::optional<QualifiedName> converted{};
  std::optional<QualifiedName> exchanged{};  ///< with a partition
  std::vector<std::string> renames{};        ///< each pair of RENAME TABLE as it is written
  bool is_conditional = false;               ///< IF EXISTS, IF NOT EXISTS
  bool is_replacing = false;                 ///< OR REPLACE
  bool is_temporary = false;
  bool is_index = false;
  bool has_select = false;  ///< CREATE TABLE ... SELECT, logged as a statement
  /// Rows can come or go that the binlog does not have: with a partition or a tablespace, or by ALTER IGNORE.
  bool moves_rows = false;
  Status understood{};  ///< if not, only `kind` and `names` hold
};

/// `sql` is UTF-8. `database` is the session's.
DdlStatement parse_ddl(std::string_view sql, std::string_view database, const DdlDialect& dialect);

// Parts of parse_ddl().
ColumnClause parse_column(DdlTokens& tokens);
ColumnDefault parse_default(DdlTokens& tokens);
/// After REFERENCES. The result has no name.
ForeignKey parse_reference(DdlTokens& tokens);
/// Takes CHARACTER SET x or COLLATE x, if it comes next.
bool parse_charset(DdlTokens& tokens, std::string& charset);

/// The errors of its functions are passed on.
struct DdlEnvironment {
  DdlDialect dialect{};
  std::string table{};  ///< its name, after which the server names foreign keys
  std::function<Result<std::string>()> database_charset{};
  std::function<Result<std::string>(std::string_view charset, std::string_view bytes)> to_utf8{};
  /// With '?' for what the character set does not have. Not set for what the server prints.
  std::function<Result<std::string>(std::string_view charset, std::string_view text)> storable{};
  /// For "2026-01-02 03:04:05" in the session's time zone. Not set if that is UTC.
  std::function<Result<std::string>(const std::string& local)> to_utc{};
  /// Whether to set ColumnDefinition::true_labels. Not for what the server prints.
  bool has_true_labels = false;
};

/// Error: parse_error, if the changes do not fit the table.
Result<TableDefinition> apply_changes(const TableDefinition& table, const TableChanges& changes,
                                      const DdlEnvironment& environment);
/// The default that the server stores for a literal. One that is not understood becomes an expression.
Result<ColumnDefault> stored_default(const ColumnDefinition& column, ColumnDefault literal,
                                     const DdlEnvironment& environment);
/// For the result of SHOW CREATE TABLE, in a session with no sql_mode and in UTC.
Result<TableDefinition> parse_definition(std::string_view create_table, const DdlEnvironment& environment);

}  // namespace millrace::connectors::cdc::mysql
