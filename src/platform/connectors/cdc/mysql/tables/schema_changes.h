// The records of Debezium's schema change topic, which is named after the prefix alone.
//
// Defaults, labels, checks and comments can show the values of a hidden column. So a statement that defines a table with such a
// column is left out. So are the tables that are not captured, because gh-ost and similar tools make copies under other names.
#pragma once

#include "platform/connectors/cdc/mysql/tables/server_definitions.h"

namespace millrace::connectors::cdc::mysql {

struct SchemaChange {
  std::string_view ddl{};   ///< empty if it must not be shown
  QualifiedName name{};     ///< both parts can be empty
  std::string_view type{};  ///< CREATE, ALTER or DROP; empty if the record has no change of a table
  const TableDefinition* definition = nullptr;
  std::string_view tables{};  ///< for `source.table`, if the statement has several
  bool is_in_snapshot = false;
};

class SchemaChanges {
 public:
  SchemaChanges(const service::Options& options, Events& events, const connect::Context& context);

  /// Whether the topic has records about this table or database.
  bool admits(const QualifiedName& name) const;
  /// Whether a statement that creates or alters the table may be published. Null stands for an unknown definition.
  bool may_show_ddl(const QualifiedName& name, const TableDefinition* definition) const;
  void emit(const SchemaChange& change, const Catalog::SourceOf& source_of);
  /// Statements that make the server's present tables. Errors: those of `server`.
  Status emit_all(ServerDefinitions& server, const Catalog::SourceOf& source_of);

 private:
  Value table_value(const TableName& name, const TableDefinition& table);
  Value column_value(const ColumnDefinition& column, size_t position);

  Events& events_;
  const connect::Context& context_;
  std::string topic_;
  bool has_other_tables_;
  bool has_other_databases_;
  const Schema* key_schema_;
  const Schema* value_schema_;
};

}  // namespace millrace::connectors::cdc::mysql
