// What a connector for change data capture needs of its database. The task in task.cc does the rest: snapshots,
// signals, heartbeats and offsets. All of it runs on the task's thread. Errors are those of database::Connection, and
// after any error the objects are only destroyed.
#pragma once

#include "platform/connectors/cdc/events.h"
#include "platform/serde/json/document.h"

namespace millrace::connectors::cdc {

/// How a snapshot reads a table. The statement is
///   SELECT `columns`, `cursor` FROM `from` WHERE beyond(a, false) AND beyond(b, true) ORDER BY `order`
class TableScan {
 public:
  virtual ~TableScan() = default;

  /// The condition that a row sorts after (or, with `at_most`, not after) the one whose `cursor` cells are `key`.
  /// It must let the server use the index. `key` has as many items as `cursor`, and may come from a user: quote it.
  virtual std::string beyond(std::span<const std::string> key, bool at_most) const = 0;
  /// Fills a value for each column of the shape, the same that the log gives for this row. `cells` has those of
  /// `columns` and is not kept. Error: invalid_record.
  virtual Status decode(std::span<const database::Cell> cells, std::span<Value> row, Arena& arena) = 0;

  /// decode() may replace it by one whose schemas admit more values.
  std::shared_ptr<const Table> table;
  std::string from;                  ///< quoted
  std::vector<std::string> columns;  ///< expressions
  /// Expressions for a unique key without NULL whose cells are UTF-8. Empty if the table must be read in one piece.
  std::vector<std::string> cursor;
  std::string order;
  /// The types and collations of the key. If they change, the same `order` sorts the rows differently.
  std::string key_types;
  int64_t estimated_rows = 0;
};

class ChangeLog {
 public:
  using Readers = std::span<const std::unique_ptr<database::Connection>>;

  virtual ~ChangeLog() = default;

  /// The captured tables that exist now and are `wanted`. It locks no table, and works before the start, too.
  virtual Result<std::vector<TableOutline>> outlines(const std::function<bool(const TableName&)>& wanted) = 0;

  // The start: one call of these two.

  /// Starts at the end of the log. Each of the `readers`, of which there can be none, is left in a transaction
  /// that sees all changes before this position and none after it.
  virtual Status start_at_end(Readers readers) = 0;
  /// Starts after an offset that we or Debezium have stored. If it was stored during a snapshot, no change has been
  /// read yet. Errors: also offset_out_of_range, if the server no longer has the changes, with what to do.
  virtual Status start_at(const serde::Json& offset) = 0;

  /// Whether the readers of start_at_end() may have seen the change that read() is emitting. That happens only if their exact
  /// position could not be found. The offset keeps this knowledge for later tasks.
  virtual bool may_repeat_first_snapshot() const { return false; }

  /// A session for snapshots, with the settings that TableScan::decode() expects. Also runs heartbeat.action.query.
  virtual Result<std::unique_ptr<database::Connection>> open_reader() = 0;
  /// The captured tables that exist now or, in a log that has DDL, at the stream's position. All their changes from
  /// this call on will be in the log. Is called after the start, and then every few seconds.
  virtual Result<std::vector<TableName>> tables() = 0;
  /// For the table as `reader` sees it. Null if it no longer exists. Error: also invalid_config if the transaction of
  /// `reader` cannot read it any more and must not skip it; unavailable() if a new transaction could.
  virtual Result<std::unique_ptr<TableScan>> scan(database::Connection& reader, const TableName& table) = 0;
  /// Emits what precedes the rows of a first snapshot, also if it reads no rows.
  virtual Status announce_snapshot() { return {}; }
  /// The field `source` for rows that a snapshot reads, with its texts in Events::arena(). Called once for a batch.
  virtual Source snapshot_source(const TableName& table, bool is_incremental) = 0;

  /// Emits what has arrived, until Events::is_full(). Waits up to `wait_ms`, but only while it has emitted nothing.
  /// The first call begins to stream. An event that is not understood is an error.
  virtual Status read(int64_t wait_ms) = 0;
  /// Is called instead of read() while a snapshot holds up a stream that has begun.
  virtual Status keep_alive() { return {}; }
  /// Debezium's offset after all that has been emitted. It advances over changes that are not captured, too.
  /// `in_snapshot` asks for the position's form during the first snapshot, without the members `snapshot*`.
  virtual serde::Json offset(bool in_snapshot) const = 0;
  /// This result of offset(false), with further members, is stored. The server may discard what lies before it.
  virtual Status stored(const serde::Json&) { return {}; }

  // An incremental snapshot reads a chunk between two marks and reconciles it with the changes between them
  // (Andreakis and Papapanagiotou, "DBLog", 2020). It writes no marks into the database.

  /// Begins a read-only transaction on `reader` that sees every change that read() has emitted. False, and no
  /// transaction, if one is not visible yet: a server logs a commit before other sessions see it.
  virtual Result<bool> begin_after_emitted(database::Connection& reader) = 0;
  /// Remembers the present end of the log, which is after all that any session can see.
  virtual Status mark_end(database::Connection& reader) = 0;
  /// Whether read() has emitted all before the latest mark. Must become true on an idle server, too.
  virtual bool has_reached_mark() const = 0;
  /// The same for the task that has stored this offset.
  virtual bool is_past_mark(const serde::Json& offset) const = 0;

  // The rows of a table without a key cannot be reconciled. So the stream omits the changes that its snapshot shows.

  /// Call it right after begin_after_emitted(). It may give `reader` a later transaction. True if reader_sees_change()
  /// is then exact for `table`.
  virtual Result<bool> locate_reader(const std::unique_ptr<database::Connection>& reader,
                                     const TableName& table) = 0;
  /// Whether that transaction of the reader sees the change that read() is emitting.
  virtual bool reader_sees_change() const = 0;

  struct Backlog {
    /// The age of the latest change that was read; 0 if the log has been read to its end.
    std::optional<int64_t> delay_ms{};
    std::optional<int64_t> unread_bytes{};    ///< of the log
    std::optional<int64_t> retained_bytes{};  ///< of the log that the server keeps because of this connector
  };
  /// Is called every few seconds, also during a snapshot.
  virtual Result<Backlog> backlog() = 0;
  /// For the status: why a table that the lists admit is not captured.
  virtual std::string caveat() const { return ""; }
};

/// The constants of a database product.
struct Product {
  std::string_view name;  ///< as in `source.connector` and `io.debezium.connector.NAME.Source`
  std::string_view
      group_noun;  ///< "schema" or "database": its options have `NOUN.include.list` and `NOUN.exclude.list`
  std::string_view default_time_mode;
  /// The fields of `source` after `ts_ns`.
  std::vector<serde::Field> (*source_fields)(const TypeModes& types);
  /// Connects. All arguments but `options` outlive the result.
  Result<std::unique_ptr<ChangeLog>> (*open)(const service::Options& options, connect::SourceContext& context,
                                             Events& events);
  /// Does not connect. Error: connect::wrong_setting().
  Status (*check)(const service::Options& options, connect::Context& context);
  /// Checks the server's settings, the user's rights and the captured tables, and changes nothing. The error lists
  /// each problem with the statement that mends it. Only the constant functions of `events` may be called.
  Status (*test_connection)(const service::Options& options, connect::Context& context, const Events& events);
};

bool is_in_first_snapshot(const serde::Json& offset);

/// The key database.initial.statements: `;` separates them, and `;;` is a semicolon.
std::vector<std::string> initial_statements_of(const service::Options& options);

/// `info.options` begin with kSharedOptions.
connect::ConnectorPlugin make_connector(connect::PluginInfo info, const Product& product);

}  // namespace millrace::connectors::cdc
