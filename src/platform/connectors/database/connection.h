// A session with a database, and the SQL dialect of its product. It belongs to one task's thread. Its calls block,
// and end with an error when the task must stop.
//
// Errors of all calls:
//   connect::unavailable()  the server is unreachable, or the statement met a deadlock or a timeout
//   invalid_record          the database refuses a value or a row; the connection remains usable
//   not_found               no such table or column; the connection remains usable
//   permission_denied       the login or the statement is not allowed
//   invalid_config          anything else
#pragma once

#include "platform/connectors/database/address.h"
#include "platform/serde/time/time.h"

namespace millrace::connectors::database {

enum class SqlType : uint8_t {
  boolean,
  int8,
  int16,
  int32,
  int64,
  float32,
  float64,
  decimal,
  text,
  json,
  uuid,
  binary,
  date,
  time,
  timestamp,
  zoned_timestamp,
  interval,
  other,  ///< is read and written as text
};

/// Where a number can be Unix seconds or milliseconds, a smaller one is taken for seconds: up to the year 2286, or
/// April 1970 in milliseconds.
inline constexpr int64_t kUnixSecondsMax = 9'999'999'999;

/// The smallest part of a time or an interval that a column keeps. For `fraction`, Column::scale has the number of digits.
enum class TimeStep : uint8_t { fraction, three_hundredth, minute, hour, day, month, year };

struct Column {
  std::string name{};
  SqlType type = SqlType::other;
  bool is_array = false;         ///< of `type`; only PostgreSQL has arrays
  int32_t precision = 0;         ///< of a decimal; 0 if it has no declared precision and scale
  int16_t scale = 0;             ///< digits after the point, of a decimal or a time
  bool in_session_zone = false;  ///< a timestamp that the server converts to the session's time zone
  /// SQLite: the column stores a number that is no 64-bit integer as a double, and other text as it is.
  bool has_affinity = false;
  /// For other types that have a scale: PostgreSQL's money and timetz, MySQL's FLOAT(M,D) and DOUBLE(M,D), and
  /// an interval that ODBC takes as text.
  SqlType rounds_like = SqlType::other;
  TimeStep step = TimeStep::fraction;

  // Not known for the columns of a result.
  bool nullable = true;
  bool has_default = false;
  bool auto_increment = false;
  bool is_padded = false;        ///< CHAR, whose trailing spaces mean nothing
  bool rewrites_values = false;  ///< the server sorts, pads or rounds a value by rules of the type's own
  std::string native_type{};     ///< what the driver needs in order to write the column
};

/// An exact match, or else one in another case. Null if there is none.
const Column* find_column(std::span<const Column> columns, std::string_view name);

/// The parts as JDBC has them: a database of MySQL is a catalog. The first two can be empty.
struct TableName {
  std::string catalog{};
  std::string schema{};
  std::string name{};

  /// Joined by dots, without quotes.
  std::string text() const;
};

struct ListedTable {
  TableName name;
  std::string type;  ///< JDBC's: TABLE, VIEW, ...
};

/// A value of a result, as text; that of a binary column is its bytes. Nothing for NULL.
using Cell = std::optional<std::string_view>;
/// A small result. NULL is empty.
using Rows = std::vector<std::vector<std::string>>;

/// A value to be written.
struct Parameter {
  enum class Kind : uint8_t { null, number, text, binary };
  Kind kind = Kind::null;
  std::string_view data{};  ///< a number is a finite numeric literal of SQL
};

enum class Operation : uint8_t { insert, upsert, update, remove };

struct Write {
  Operation operation;
  const TableName& table;
  std::span<const Column> columns;  ///< from describe(), the key first; for `remove`, only the key
  size_t key_count;
  /// Each points to a value for each column. An update has a column beyond the key. Two rows of an upsert or an
  /// update have the same key only with `one_by_one`.
  std::span<const Parameter* const> rows;
  bool one_by_one = false;  ///< each row needs a statement of its own, in the given order
  /// A row can collide with another one in a unique key that is not the key of this write. That must be an error.
  bool has_second_key = false;
};

/// How the rows of a table depend on each other. The defaults stand for a table of which nothing is known.
struct TableConstraints {
  /// The columns of each unique key. None for a key on an expression, a prefix or some of the rows.
  std::vector<std::vector<std::string>> unique_keys{};
  bool has_foreign_keys = true;
  bool has_triggers = true;  ///< also for rules and views
  /// Two values of these columns are equal only if their bytes are. That is not so for a case-insensitive text.
  std::vector<std::string> exact_columns{};
  std::vector<std::string> caseless_columns{};  ///< 'a' equals 'A'
  std::vector<std::string> padded_columns{};    ///< 'a' equals 'a ', because of the collation
};

/// For a reader that keeps a position in a table. Each part is missing if the product or the login does not tell.
struct TableHistory {
  std::string identity{};                ///< differs for a table that was recreated, or is in another cluster
  std::optional<int64_t> last_number{};  ///< the highest that the database has generated for a column
};

struct DatabaseClock {
  int64_t unix_ms = 0;
  /// What the session adds to UTC. If the clocks go back within an hour, what it adds after that.
  int64_t offset_seconds = 0;
};

/// Work of another session that may still commit rows.
struct OpenTransaction {
  std::string id;           ///< stays the same while it is open; empty if `start_ms` is always known
  std::string description;  ///< for an operator: "the transaction of process 812"
  std::optional<int64_t> start_ms{};  ///< Unix time; no row of it has an earlier default timestamp
  bool writes = true;  ///< false if it has neither changed a row nor taken a number of a sequence
  /// Its work may have been listed before, under an entry that does not have this flag.
  bool is_successor = false;
};

class Connection {
 public:
  /// Loads the product's library and connects to the first host that answers. `context` must outlive the result.
  static Result<std::unique_ptr<Connection>> open(const Address& address, const connect::Context& context);
  virtual ~Connection() = default;

  /// Runs one statement. Its rows are streamed, and must be read to their end before any other call.
  virtual Status start(const std::string& sql) = 0;
  /// False at the end. The cells of row() are valid until the next call.
  virtual Result<bool> next() = 0;
  const std::vector<Column>& columns() const { return columns_; }
  std::span<const Cell> row() const { return row_; }

  /// For a result with at least `width` columns.
  Result<Rows> query(const std::string& sql, size_t width);
  Status execute(const std::string& sql);

  virtual Status begin() { return execute("BEGIN"); }
  virtual Status commit() { return execute("COMMIT"); }
  virtual Status rollback() { return execute("ROLLBACK"); }
  virtual bool has_savepoints() const { return true; }
  /// For an update, returns how many rows were found.
  virtual Result<size_t> write(const Write& write) = 0;

  /// Without those of the system.
  virtual Result<std::vector<ListedTable>> tables() = 0;
  /// Empty if there is no such table.
  virtual Result<std::vector<Column>> describe(const TableName& table) = 0;
  /// For a table that exists. `key`: the columns by which it is written.
  virtual Result<TableConstraints> constraints(const TableName&, std::span<const Column> /*key*/) {
    return TableConstraints();
  }
  /// `column` may be empty.
  virtual Result<TableHistory> history(const TableName&, const std::string& /*column*/) {
    return TableHistory();
  }
  /// When the server was started, in Unix seconds; it can be off by one. 0 if the product does not tell.
  virtual Result<int64_t> start_time() { return 0; }
  virtual Result<DatabaseClock> clock() = 0;
  /// All that was open when the call began and is not yet visible when it returns, except the sessions of this
  /// program that only read. Errors: also timed_out, for "ask again later", and permission_denied if they cannot be seen.
  virtual Result<std::vector<OpenTransaction>> open_transactions() {
    return Error(ErrorCode::permission_denied, "the driver does not list them");
  }

  /// The library's own object, for mysql_packets.h. Null for other products.
  virtual void* handle() { return nullptr; }

  std::string quoted(std::string_view identifier) const;
  std::string quoted(const TableName& table) const;
  /// The name that the database stores for an identifier without quotes.
  virtual std::string folded(std::string_view identifier) const { return std::string(identifier); }
  /// For CREATE TABLE.
  virtual std::string type_name(const Column& column, bool is_key) const = 0;
  /// The first of `columns` that has a time, in a form that can be sorted and compared with timestamp_literal().
  virtual std::string first_timestamp(std::vector<std::string> columns) const;
  /// What that expression gives for a value that is not a time. It sorts first. Empty if there is no such value.
  virtual std::string_view invalid_timestamp() const { return ""; }
  /// `time` is UTC for a zoned column, otherwise local.
  virtual std::string timestamp_literal(serde::Time time, bool is_zoned) const;

 protected:
  Result<Rows> remaining_rows(size_t width);
  /// "a, b": `pattern` for each column, with {0} for its quoted name, {1} for its index plus `first`, and {2} for
  /// its native type.
  std::string joined(std::span<const Column> columns, std::string_view pattern,
                     std::string_view separator = ", ", size_t first = 0) const;
  /// Standard SQL for one row, with a `?` for each column. An upsert is written as an insert.
  std::string row_statement(const Write& write, Operation operation) const;
  /// An upsert of one row by the pattern Dialect::merge, with two `?` for each column.
  std::string merge_statement(const Write& write, std::string_view pattern) const;
  /// Snowflake's statement for `count` rows, with a `?` for each column of each.
  std::string values_statement(const Write& write, size_t count) const;
  /// The column of a `?` in a statement for one row: an update has the key last.
  static size_t column_of_marker(const Write& write, Operation operation, size_t marker) {
    return (marker + (operation == Operation::update ? write.key_count : 0)) % write.columns.size();
  }
  /// Calls write() for each row alone.
  Result<size_t> write_each(const Write& write);
  /// The end of an upsert in PostgreSQL and SQLite.
  std::string on_conflict(const Write& write) const;

  char quote_ = '"';
  std::vector<Column> columns_;
  std::vector<Cell> row_;
};

}  // namespace millrace::connectors::database
