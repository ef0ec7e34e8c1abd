// Which tables are captured, into which topic their rows go, and the publication that puts them into the stream.
//
// The server refuses UPDATE and DELETE on a published table that has no replica identity. So the publication is never
// FOR ALL TABLES, and a table is added only if it has one. A table that loses it is removed again.
// Others never are, because connectors may share a publication.
#pragma once

#include <set>

#include "platform/connectors/cdc/events.h"
#include "platform/connectors/cdc/postgres/catalog.h"
#include "platform/connectors/cdc/postgres/settings.h"

namespace millrace::connectors::cdc::postgres {

class Publication {
 public:
  /// The arguments must outlive the object.
  Publication(const Settings& settings, Catalog& catalog, const Events& events)
      : settings_(settings), catalog_(catalog), events_(events) {}

  /// Reads the catalog. The constant functions answer from the latest reading.
  Status load();
  /// Only before the slot: it cannot decode across a time without its publication.
  Status create();
  /// The captured tables and partitions that update() will try to add.
  std::vector<Oid> addable() const;
  /// Sets replica identities and adds tables. With `is_streaming`, a table is added only at a moment when no open
  /// transaction has written to it. False if a table was locked, so that a later call must try again.
  Result<bool> update(bool is_streaming);

  /// What keeps captured tables out of the stream, each with the statement that fixes it.
  std::vector<std::string> obstacles() const;
  /// Error: invalid_config, if the publication leaves out an operation that skipped.operations does not name.
  Status check_operations() const;
  /// For the status: the captured tables of which the stream has only some rows or columns, or none. Without
  /// table.include.list, a table that a user's publication leaves out counts only if it `was_followed`.
  std::vector<std::string> restrictions(const std::function<bool(const TableName&)>& was_followed) const;
  /// What is surprising about tables that are captured nevertheless.
  std::vector<std::string> warnings() const;

  /// Whether the latest reading shows what the transaction has done.
  bool is_later_than(uint32_t xid) const { return visibility_.sees(xid); }
  const std::map<Oid, CatalogTable>& tables() const { return tables_; }
  const CatalogTable* find(Oid table) const;
  /// The table whose topic gets the rows of `table`: itself, or a partitioned table above it. 0 if it is not captured.
  Oid topic_table(Oid table) const;
  /// The tables with a topic that are in the stream, with all of their partitions.
  std::set<Oid> streamed() const;
  /// The tables that hold the rows of `table`, which is the only one unless it is partitioned.
  std::vector<Oid> leaves(Oid table) const;
  bool is_published(Oid table) const;
  /// For a captured table that is new: whether the stream has brought its changes to its topic since the transaction that
  /// created it. A partition may have had rows before it was attached.
  bool is_routed_from_birth(Oid leaf) const;
  /// Identifies the rows of the catalog that bring the changes of a captured table to its topic. If it is the same at two
  /// times, the server has published all changes in between. Never empty, and without commas or colons.
  std::string route(Oid leaf) const;
  /// The condition for the rows of `table` that the stream has, or empty. Asks `reader`.
  Result<std::string> row_filter(database::Connection& reader, Oid table) const;
  /// Whether the server leaves a TRUNCATE of only this partition out of the stream.
  bool hides_truncation(Oid leaf) const { return published_as(leaf) != leaf; }
  bool has_all_tables() const { return publication_ && publication_->has_all_tables; }
  bool exists() const { return publication_.has_value(); }
  bool has_captured_partitioned_table() const;

 private:
  /// `table`, then its ancestors.
  std::vector<Oid> lineage(Oid table) const;
  /// The table or ancestor that the publication has named for the longest time. 0 if it names none.
  Oid oldest_member(Oid leaf) const;
  /// The table whose name and row filter the server uses for the changes of `leaf`.
  Oid published_as(Oid leaf) const;
  /// The lineage, as far as it decides the table's topic or publishes the table.
  std::vector<Oid> path(Oid leaf) const;
  /// The entry of replica.identity.autoset.values, if the table does not have that identity yet.
  const Settings::Identity* wanted_identity(Oid table) const;
  bool has_usable_identity(Oid table) const;
  /// What is added for a captured table: the highest captured ancestor whose future partitions inherit a key.
  Oid member_for(Oid table) const;
  /// `is_created`: the statement for an earlier table creates the publication.
  std::string obstacle(Oid leaf, bool is_created = false) const;
  Status remove_unidentified();
  /// False if a lock is not granted within a fraction of a second, or another session has been faster.
  Result<bool> try_to_run(const std::string& statements);
  std::string quoted(Oid table) const { return catalog_.session().quoted(tables_.at(table).name); }
  std::string quoted_name() const { return catalog_.session().quoted(settings_.publication); }

  const Settings& settings_;
  Catalog& catalog_;
  const Events& events_;
  std::optional<CatalogPublication> publication_;
  std::map<Oid, CatalogTable> tables_;
  std::multimap<Oid, Oid> partitions_;  // by parent
  std::set<Oid> matched_;               // by the lists
  std::set<Oid> above_matched_leaf_;
  /// Members that have had an identity. One that never had is a table that gets only inserts, and stays.
  std::set<Oid> identified_;
  Visibility visibility_;
  int lock_wait_ms_ = 50;
};

}  // namespace millrace::connectors::cdc::postgres
