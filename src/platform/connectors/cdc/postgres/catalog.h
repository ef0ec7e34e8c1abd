// Queries of PostgreSQL's catalog, from version 13 on. They show the present, which can be later than the stream.
// None locks a table: it could wait behind a statement that waits for this task's snapshot.
#pragma once

#include "platform/connectors/cdc/postgres/pgoutput.h"
#include "platform/connectors/database/postgres.h"

namespace millrace::connectors::cdc::postgres {

struct CatalogType {
  std::string name;
  char kind = 'b';  ///< pg_type.typtype: d(omain), e(num), ...
  Oid base = 0;     ///< of a domain
  int32_t base_modifier = -1;
  Oid element = 0;  ///< of an array
  char delimiter = ',';
};
using CatalogTypes = std::map<Oid, CatalogType>;

struct CatalogColumn {
  std::string name;
  Oid type = 0;
  int32_t modifier = -1;
  bool is_required = false;
  std::string default_expression{};
  uint32_t default_xid = 0;    ///< the transaction that has set the default
  bool is_streamed = true;     ///< false if it is generated, or not in the publication's list of columns
  int primary_rank = 0;        ///< its place in the primary key, from 1
  int identity_rank = 0;       ///< the same for the index of REPLICA IDENTITY USING INDEX
  bool is_deferrable = false;  ///< it is in a deferrable primary key, which is no replica identity
  int number = 0;              ///< pg_attribute.attnum
  bool is_in_deferrable_key = false;  ///< in any unique constraint that is deferrable
  bool is_generated = false;

  /// For ColumnName::id.
  uint64_t id_in(Oid table) const { return uint64_t{table} << 16 | static_cast<uint16_t>(number); }
};

/// An index that is the replica identity replaces the primary key, because deletes have only its columns.
void prefer_identity_index(std::vector<CatalogColumn>& columns);

/// A table, a partition or a partitioned table.
struct CatalogTable {
  database::TableName name;
  Oid parent = 0;  ///< of a partition
  bool is_partitioned = false;
  bool is_logged = true;
  char identity = 'd';  ///< as in RelationMessage
  std::string identity_index;
  bool has_primary_key = false;  ///< one that is not deferrable
  bool has_stored_column = false;
  bool has_virtual_column = false;
  bool is_named = false;  ///< the publication names the table or its schema
  bool is_owned = false;
  bool is_readable = false;
  bool has_row_security = false;
  uint32_t altered_xid = 0;  ///< has created it, or altered it last
  bool is_partition_from_birth = false;
  uint32_t attached_xid = 0;  ///< has made it a partition
  Oid file = 0;               ///< pg_class.relfilenode: the oid, until the table is truncated or rewritten
  /// The row of the catalog that makes it `is_named`. Removing and adding the table gives another row.
  Oid member_row = 0;
  uint32_t moved_xid = 0;  ///< has put it into its schema, if only the schema is named
  bool has_row_filter = false;
  bool has_column_list = false;
  /// For ColumnVersions. It is read together with `file`, so that a rewrite shows in both or in neither. It can be empty
  /// for a table that is not published, which keeps the query short in a large database.
  std::string columns{};
};

struct CatalogPublication {
  bool has_all_tables = false;
  bool via_partition_root = false;
  bool has_stored_columns = false;
  bool has_updates = true;  ///< or deletes, which need a replica identity
  bool is_owned = true;
  std::string operations{};  ///< those that it publishes, as the letters of skipped.operations
  uint32_t altered_xid = 0;  ///< has created it, or set its options last
};

struct CatalogSlot {
  std::string plugin;
  std::string database;
  std::string active_process;  ///< empty if none
  bool is_lost = false;        ///< the server has removed WAL or catalog rows that it needs
  Lsn confirmed = 0;
  Lsn restart = 0;
};

/// Which transactions a session sees.
class Visibility {
 public:
  /// Of the running transaction of `session`, or else of this moment.
  static Result<Visibility> of(database::Connection& session);
  bool sees(uint32_t xid) const;
  uint32_t next_xid() const { return next_xid_; }

 private:
  uint32_t next_xid_ = 0;
  std::vector<uint32_t> running_;
};

/// Whether transaction `a` has got its id before `b`. Ids wrap around.
inline bool precedes(uint32_t a, uint32_t b) {
  return static_cast<int32_t>(a - b) < 0;
}

class Catalog {
 public:
  /// Error: also invalid_config, for a server that is too old.
  static Result<Catalog> open(std::unique_ptr<database::Connection> session, std::string_view publication);

  database::Connection& session() { return *session_; }
  int major_version() const { return major_version_; }
  int16_t money_digits() const { return money_digits_; }
  /// For a statement that gives one row.
  Result<std::vector<std::string>> row(const std::string& sql, size_t width);

  /// Without those of the system, and temporary ones.
  Result<std::map<Oid, CatalogTable>> tables();
  /// Empty if the table no longer exists.
  Result<std::vector<CatalogColumn>> columns(Oid table);
  /// Also the bases and the elements of these types. Those that no longer exist are missing.
  Result<CatalogTypes> types(const std::vector<Oid>& oids);
  Result<std::vector<std::string>> labels(Oid enumeration);
  Result<std::optional<CatalogPublication>> publication();
  /// The publication's condition for the rows of a table, or empty. Asks `reader`, which has locked the table.
  Result<std::string> row_filter(database::Connection& reader, Oid table);
  Result<std::optional<CatalogSlot>> slot(std::string_view name);
  /// How far the WAL can be decoded now.
  Result<Lsn> end_of_log();
  Result<bool> is_standby();

 private:
  std::unique_ptr<database::Connection> session_;
  std::string publication_;  // a subquery for its oid
  int major_version_ = 0;
  int16_t money_digits_ = 2;
};

}  // namespace millrace::connectors::cdc::postgres
