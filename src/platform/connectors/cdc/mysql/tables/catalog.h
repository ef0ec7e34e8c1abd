// The definitions of the tables at the position that the stream has reached. They follow the DDL in the binlog and
// are kept with the connector's offsets. A definition that is missing is taken from the server, if the binlog
// between the position and its end shows that it is the right one. The others are compared with the server's: before
// the rows of each new table id, and in turn while the stream is at the end of the log.
//
// Errors are those of database::Connection. After an error the object is only destroyed.
#pragma once

#include <functional>

#include "platform/connect/api/connector.h"
#include "platform/connectors/cdc/change_log.h"
#include "platform/connectors/cdc/mysql/tables/column_format.h"
#include "platform/connectors/cdc/mysql/tables/table_map.h"

namespace millrace::connectors::cdc::mysql {

/// The start of an event in the binlog of the server to which the connector is connected now.
struct LogPosition {
  std::string_view file{};
  uint64_t position = 0;
};

/// A query event. The members after `database` are its status variables.
struct LoggedStatement {
  std::string_view sql{};  ///< in the client's character set
  std::string_view database{};
  uint64_t sql_mode = 0;
  uint16_t client_collation = 0;  ///< the first number of Q_CHARSET_CODE; 0 if there is none
  uint16_t server_collation = 0;  ///< the third
  /// MySQL's Q_EXPLICIT_DEFAULTS_FOR_TIMESTAMP, or bit 24 of MariaDB's Q_FLAGS2_CODE (since 10.10).
  std::optional<bool> explicit_defaults_for_timestamp{};
  std::string_view time_zone{};
  LogPosition end{};  ///< of the next event
  /// The server has marked it as depending on its session, as for a temporary table. Not set inside a transaction.
  bool is_session_specific = false;
};

struct StatementEffect {
  enum class Kind : uint8_t {
    other,     ///< changes neither a definition nor a captured row: GRANT, SAVEPOINT, DML on other tables
    ddl,       ///< results of Catalog::find() are out of date
    truncate,  ///< has been emitted, if the table is captured
    dml,       ///< may have changed rows of the captured `table`, which the binlog does not have
    unknown,   ///< may have changed anything
  };
  Kind kind = Kind::other;
  std::string table{};
};

/// invalid_config, for a table with TableDefinition::is_versioned_by_transaction().
Error versioned_by_transaction(std::string_view table);

/// What the stored offset says about the definitions.
struct CatalogState {
  /// Nothing for a start at the end of the log, and for an offset of Debezium.
  std::optional<int64_t> version{};
  /// False if an earlier release, which left them out, may have stored the definitions.
  bool has_foreign_keys = true;
  bool has_unconfirmed_rows = false;  ///< see Catalog
};

class Catalog {
 public:
  using Connect = std::function<Result<std::unique_ptr<database::Connection>>()>;
  /// The field `source` of a record about a statement. `table` can be empty, or several names with commas. Both
  /// arguments are in Events::arena().
  using SourceOf = std::function<Source(std::string_view database, std::string_view table)>;

  /// The member of the connector's offset that holds version().
  static constexpr std::string_view kVersionMember = "schema_version";
  /// The member that is true while has_unconfirmed_rows() is.
  static constexpr std::string_view kUnconfirmedMember = "schema_unconfirmed";

  /// Connects. Reads the keys bigint.unsigned.handling.mode (long, precise), include.schema.changes and its filters, and
  /// snapshot.mode. `context` and `events` must outlive the result.
  static Result<std::unique_ptr<Catalog>> open(const service::Options& options,
                                               connect::SourceContext& context, Events& events,
                                               Connect connect);
  /// For a session that scan() will get, before its transaction.
  static Status prepare_reader(database::Connection& reader);
  virtual ~Catalog() = default;

  /// Is called once, before the other functions, and needs no lock on the server. The stream will start at `start`;
  /// after a start by GTID that is the position of the first transaction that the server sends, or any earlier one.
  virtual Status load(LogPosition start, const CatalogState& stored) = 0;
  /// Grows with each DDL statement, and whenever a definition is replaced by the server's. An offset must have the value
  /// that it had at the position where reading would start again: in the middle of a transaction (CREATE TABLE ... SELECT),
  /// that of the transaction's start.
  virtual int64_t version() const = 0;
  /// Whether a definition was compared with the server's when the log already went beyond `at`. The DDL in that part may
  /// have hidden a difference, so the rows that were decoded with the definition are not confirmed yet.
  virtual bool has_unconfirmed_rows(LogPosition at) const = 0;
  /// Stores what has changed. Must be called before ChangeLog::read() returns. Cheap if nothing has.
  virtual Status save() = 0;
  /// An offset with this version is stored, so older definitions can be dropped.
  virtual Status prune(int64_t version) = 0;

  /// For each query event except BEGIN, COMMIT, ROLLBACK and XA, also while replaying. Emits the schema change and
  /// the truncation, and tells Events of tables whose rows come or go. DDL that is not understood is no error: the
  /// tables that it names lose their definitions, and are read again.
  virtual Result<StatementEffect> apply(const LoggedStatement& statement, const SourceOf& source_of) = 0;
  /// Whether the table is captured, or its foreign keys can change a captured one. Slow; can change with version().
  virtual bool needs_rows(const QualifiedName& name) = 0;
  /// The table of the rows after a map at `at`. Null if they are not needed, or it is a sequence. `is_fresh` says that
  /// the map was logged in the last seconds. Slow: keep the result while the map's bytes are the same and version()
  /// is. Each type of the map fits the kind of its column. Error: also invalid_config, with what to do, if the
  /// definition is not certain.
  virtual Result<std::shared_ptr<const PreparedTable>> find(const TableMap& map, LogPosition at,
                                                            bool is_fresh) = 0;
  /// The rows of the transaction at `at` are about to be decoded.
  virtual void begin_rows(LogPosition at) = 0;
  /// Compares a few definitions with the server's, and replaces those that also differed at the previous call. The
  /// stream is at `at`, between two transactions, and has passed the place where the log ended after that call.
  virtual Status compare_with_server(LogPosition at) = 0;
  /// For the status: a foreign key whose action would stop the task. Empty if there is none.
  virtual std::string cascade_warning() = 0;

  // As in ChangeLog.
  virtual Result<std::vector<TableOutline>> outlines(const std::function<bool(const TableName&)>& wanted) = 0;
  virtual Result<std::vector<TableName>> tables() = 0;
  virtual Result<std::unique_ptr<TableScan>> scan(database::Connection& reader, const TableName& table) = 0;
  virtual Status announce_snapshot(const SourceOf& source_of) = 0;
};

}  // namespace millrace::connectors::cdc::mysql
