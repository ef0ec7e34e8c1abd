// Which table of the database is behind each topic, and whether the stream has had all of its changes.
//
// The log has no DDL. A migration can put another table under a captured name, attach a filled partition, rewrite a column,
// or take a table out of the publication for a while, also while the connector is stopped. Each of these leaves other oids
// or transaction ids in the catalog. So they are stored, as one offset for each table, and compared with every reading of it.
#pragma once

#include "platform/connectors/cdc/postgres/column_versions.h"
#include "platform/connectors/cdc/postgres/publication.h"

namespace millrace::connectors::cdc::postgres {

class FollowedTables {
 public:
  /// The arguments must outlive the object.
  FollowedTables(const Settings& settings, connect::SourceContext& context, Events& events, Catalog& catalog,
                 const Publication& publication)
      : settings_(settings),
        context_(context),
        events_(events),
        catalog_(catalog),
        publication_(publication) {}

  // The start: one call of these two, when the publication is loaded.

  /// For a new snapshot: takes the tables as the publication has them.
  Status start_again();
  /// `end` is the end of the log.
  void resume(Lsn end);

  /// Compares the tables with the publication's latest reading, and reports the differences to the events.
  Status review();
  /// Whether the table has been behind the name since before the transaction that commits at `commit`.
  bool is_behind(const TableName& name, Oid oid, Lsn commit) const;
  /// The stream sends the changes of `oid` to the topic of `topic` from this transaction on, or drops them if that is null.
  Status note_route(Oid oid, const TableName* topic, Lsn commit);
  /// The stream sends rows of `partition` to the topic of `table`, to which it was attached at the time of `xid`. It may be
  /// detached again before the next review.
  Status note_partition(Oid table, Oid partition, uint32_t xid);

  /// ColumnVersions::key_flags() for the columns of `relation`, by the latest table that has had the name.
  Result<std::vector<bool>> key_flags(const TableName& name, const RelationMessage& relation);

  /// A table must not be read before the stream is here: earlier changes may be those of the table that it has replaced.
  Lsn settled() const { return settled_; }
  /// Increases when review() finds a difference.
  uint64_t version() const { return version_; }
  bool has_followed(const TableName& name) const { return tables_.contains(name.text()); }

 private:
  struct Leaf {
    std::string route{};  ///< Publication::route(); empty if the stream has sent changes elsewhere
    Oid file = 0;
    /// The `xid` of note_partition(), if no review has seen the partition yet. Only this member is set then.
    uint32_t shown_by = 0;

    bool operator==(const Leaf&) const = default;
  };
  struct Followed {
    Oid oid = 0;
    Lsn since = 0;  ///< the end of the log when the table was found, or last had to be read again
    std::map<Oid, Leaf> leaves{};  ///< the tables that hold its rows
    ColumnVersions columns{};

    bool operator==(const Followed&) const = default;
  };

  Followed describe(Oid table) const;
  /// Reports the differences to the events. Returns true if the table has to be read again.
  Result<bool> compare(const TableName& name, const Followed& earlier, const Followed& now);
  /// Whether a table that is new can have rows that the stream does not bring to the topic of `topic`.
  Result<bool> has_earlier_rows(Oid leaf, Oid topic);
  /// For a table that has another file: whether it can have been unlogged in between.
  Result<bool> may_have_been_unlogged(Oid leaf);
  /// Also returns true if the user may not read the table, as with a right only on its parent.
  Result<bool> finds_row(const std::string& query);
  Status report_created();
  /// If too many entries are not `present`, removes the oldest of them and adds their deletion to `changes`.
  void forget_vanished(const std::set<std::string>& present, std::vector<connect::SourceOffset>& changes);
  connect::SourceOffset to_offset(const std::string& name, const Followed* table) const;

  const Settings& settings_;
  connect::SourceContext& context_;
  Events& events_;
  Catalog& catalog_;
  const Publication& publication_;
  // By name. It also has those that have vanished, since the name may return.
  std::map<std::string, Followed> tables_;
  std::set<Oid> seen_;                       // all tables of the database at the latest review
  std::map<Oid, std::string> first_topics_;  // where the stream has sent the changes of newer tables
  Lsn settled_ = 0;
  uint64_t version_ = 0;
};

}  // namespace millrace::connectors::cdc::postgres
