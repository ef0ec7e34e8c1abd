// The tables that exist at the stream's position, with their definitions. The catalog applies DDL to them. This class
// takes missing definitions from the server, and compares the others with it.
//
// Names are folded (ServerDefinitions::folded). Errors are those of database::Connection and of Events.
#pragma once

#include "platform/connectors/cdc/mysql/tables/definition_history.h"
#include "platform/connectors/cdc/mysql/tables/drift.h"
#include "platform/connectors/cdc/mysql/tables/server_definitions.h"

namespace millrace::connectors::cdc::mysql {

inline TableName table_name(const QualifiedName& name) {
  return {.catalog = name.database, .name = name.table};
}

class FollowedTables {
 public:
  /// With `trusts_server`, the server's present definition settles a doubt. All references must outlive the object.
  FollowedTables(connect::SourceContext& context, Events& events, ServerDefinitions& server,
                 bool trusts_server)
      : context_(context),
        events_(events),
        server_(server),
        history_(context, events.prefix()),
        trusts_server_(trusts_server) {}

  // As in Catalog.
  Status load(LogPosition start, std::optional<int64_t> version, bool has_foreign_keys);
  Status compare_with_server(LogPosition at);

  /// Only set() may change its definitions.
  DefinitionHistory& history() { return history_; }
  /// Whether the lists admit the name. Slow.
  bool captures(const QualifiedName& name) const;
  /// Those that exist, without sequences.
  const std::set<QualifiedName>& captured() const { return captured_; }
  /// The first captured table of a database; null if it has none.
  const QualifiedName* captured_in(const std::string& database) const;
  bool is_sequence(const QualifiedName& name) const;
  /// See Cascades::parents(). Empty if the server logs cascades.
  const std::map<QualifiedName, Cascades::Reach>& parents() { return cascades_.parents(); }

  std::optional<TableDefinition> known(const QualifiedName& name);
  /// Without a definition, the table exists only if that is in doubt.
  void set(const QualifiedName& name, std::optional<TableDefinition> definition, bool is_in_doubt = false);
  Status fetch_if_missing(const QualifiedName& name, LogPosition at);
  /// The parents() are followed wherever they are. Is called after foreign keys may have changed.
  Status fetch_parents(LogPosition at);
  /// For the rows of a captured table. See Catalog::find().
  Result<TableDefinition> definition_for(const QualifiedName& name, const MappedTable& mapped,
                                         uint64_t table_id, LogPosition at, bool is_fresh);

  /// Lets foreign keys refer to the new name, and returns the definition that the table will have under it.
  std::optional<TableDefinition> prepare_rename(const QualifiedName& from, const QualifiedName& to);
  void rename_referenced_columns(const QualifiedName& parent, const TableChanges& changes);
  /// Rows may have come to the table or gone from it, and the binlog does not have them.
  Status note_other_rows(const QualifiedName& name);

 private:
  Status fetch(std::span<const QualifiedName> names, LogPosition at);
  /// To a definition that an earlier release has stored without them.
  Status add_foreign_keys(const QualifiedName& name);
  /// For the case that the map fits both the followed definition and the server's, and they give different values.
  /// The log does not say when the server's has changed: before these rows, or after them.
  Status compare_before_rows(const QualifiedName& name, const MappedTable& mapped, LogPosition at,
                             bool is_fresh);
  /// Takes the server's definition, and has the table read again if records may be wrong.
  Status adopt(const QualifiedName& name, const TableDefinition& followed, const Drift& drift);
  /// Calls `change` for each foreign key that refers to `parent`.
  void change_references(const QualifiedName& parent, const std::function<void(ForeignKey&)>& change);

  connect::SourceContext& context_;
  Events& events_;
  ServerDefinitions& server_;
  DefinitionHistory history_;
  const bool trusts_server_;
  std::set<QualifiedName> captured_;

  bool logs_cascades_ = false;
  Cascades cascades_;
  std::set<QualifiedName> asked_parents_;  // those that are not captured and have been fetched

  std::map<QualifiedName, uint64_t> checked_ids_;  // the table id for which compare_before_rows() has run
  std::set<QualifiedName> unchecked_;              // they wait for compare_with_server()
  std::vector<QualifiedName> suspects_;            // they differed at its latest call
  QualifiedName compared_last_;
};

}  // namespace millrace::connectors::cdc::mysql
