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

/// The old and the new name of each.
std::vector<std::pair<std::string, std::string>> renamed_columns(const TableChanges& changes);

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
  Status load(LogPosition start, const CatalogState& stored);
  bool has_unconfirmed_rows(LogPosition at) const {
    return ServerDefinitions::place_of(at) < compared_until_;
  }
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
  /// Without a definition, the table counts as dropped, unless `is_in_doubt` says that only its definition is unknown.
  void set(const QualifiedName& name, std::optional<TableDefinition> definition, bool is_in_doubt = false);
  Status fetch_if_missing(const QualifiedName& name, LogPosition at);
  /// Fetches the missing definitions of the parents(), in any database. Call it after foreign keys may have changed.
  Status fetch_parents(LogPosition at);
  /// For the rows of a captured table. See Catalog::find().
  Result<TableDefinition> definition_for(const QualifiedName& name, const MappedTable& mapped,
                                         uint64_t table_id, LogPosition at, bool is_fresh);

  /// Whether the server had already run the statement that ends at `end` when the definition for earlier rows of the
  /// table was compared with it.
  bool was_compared_after(const QualifiedName& name, LogPosition end) const;

  /// Lets foreign keys refer to the new name, and returns the definition that the table will have under it.
  std::optional<TableDefinition> prepare_rename(const QualifiedName& from, const QualifiedName& to);
  void rename_referenced_columns(const QualifiedName& parent, const TableChanges& changes);
  /// Rows may have come to the table or gone from it, and the binlog does not have them.
  Status note_other_rows(const QualifiedName& name);

 private:
  Status fetch(std::span<const QualifiedName> names, LogPosition at);
  /// Adds the server's foreign keys to a definition that an earlier release has stored without them.
  Status add_foreign_keys(const QualifiedName& name);
  /// For the case that the map fits both the followed definition and the server's, and they give different values.
  /// The log does not say when the server's has changed: before these rows, or after them.
  Status compare_before_rows(const QualifiedName& name, const MappedTable& mapped, LogPosition at,
                             bool is_fresh);
  /// Takes the server's definition, and requests a snapshot if earlier records may be wrong.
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

  // Where the log ended after compare_before_rows(): for each table, for any table in an earlier task, and the latest.
  std::map<QualifiedName, ServerDefinitions::Place> compared_at_;
  ServerDefinitions::Place compared_earlier_{}, compared_until_{};
};

}  // namespace millrace::connectors::cdc::mysql
