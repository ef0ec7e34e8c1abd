// What a database's log says, and the records that Debezium makes of it. A ChangeLog calls these functions.
#pragma once

#include "platform/connectors/cdc/type_modes.h"
#include "platform/connectors/database/connection.h"

namespace millrace::connectors::cdc {

/// PostgreSQL's tables have a schema and no catalog, and MySQL's the reverse, so text() is what the filters match.
using database::TableName;

struct ColumnShape {
  std::string name;
  const Schema* schema = nullptr;  ///< from TypeModes::field()
  // For column.propagate.source.type.
  std::string type_name{};  ///< "VARCHAR"
  std::optional<int32_t> length{};
  std::optional<int32_t> scale{};
};

struct ColumnName {
  std::string name;
  uint64_t id = 0;  ///< stays when the column or its table is renamed; 0 if it is not known

  bool operator==(const ColumnName&) const = default;
};

/// A table as the database has it now.
struct TableOutline {
  TableName name;
  std::vector<ColumnName> columns{};
  std::vector<std::string> key{};
};

/// A table as it is at one position of the log.
struct TableShape {
  TableName name;
  std::vector<ColumnShape> columns;
  std::vector<size_t> key;                ///< indexes into `columns`; empty if the table has none
  std::vector<ColumnName> all_columns{};  ///< also those that are not captured
};

/// A shape with its topic and the schemas of its records (table.h).
struct Table;

/// A value for each column of the shape that fits the column's schema, in Events::arena(); or nothing if there is no
/// such image. Null in a required column is an error of the event.
using Row = std::span<const Value>;

/// Where a change was found: the values of the field `source`.
struct Source {
  int64_t unix_micros = 0;
  std::string_view database{};
  Value sequence{};
  std::span<const Value> own{};  ///< for Product::source_fields; copied, but their texts must be in the arena
  /// The id in the field `transaction`, if it differs from that of the begin; in the arena.
  std::string_view transaction_id{};
};

struct Change {
  enum class Operation : uint8_t { insert, update, remove };

  Operation operation;
  const Table& table;
  Row before{};  ///< for a key change it must have the old key
  Row after{};
  /// The columns of `after` that hold a placeholder, because the log does not repeat a large value that has not changed.
  std::span<const size_t> unavailable{};
  bool is_before_whole = true;  ///< otherwise its columns outside the key have no meaning
};

/// All errors fail the task.
class Events {
 public:
  virtual ~Events() = default;

  /// Whether the lists of tables and of schemas or databases admit the table, or it is the signal table. Slow.
  virtual bool captures(const TableName& name) const = 0;
  /// Whether the lists admit a schema of PostgreSQL or a database of MySQL. Slow.
  virtual bool captures_group(std::string_view name) const = 0;
  /// Whether the column is in `before` and `after`. A column that is not, and is no part of the key, needs no
  /// decoder and may be left out of the shape. Slow.
  virtual bool captures_column(const TableName& table, std::string_view column) const = 0;
  /// Whether the records lack the column's values or a part of them, because of a list of columns or a mask. Slow.
  virtual bool withholds_column(const TableName& table, std::string_view column) const = 0;
  /// Whether that can be so for any column.
  virtual bool withholds_columns() const = 0;
  virtual const TypeModes& types() const = 0;
  /// Slow. The result must live until the next call of ChangeLog::read() after its last change. Error: invalid_config.
  virtual Result<std::shared_ptr<const Table>> prepare(TableShape shape) = 0;

  /// For the values of the running call of ChangeLog::read().
  virtual Arena& arena() = 0;
  /// ChangeLog::read() should return soon.
  virtual bool is_full() const = 0;
  /// While true, events are counted but give no records: the part of a transaction that lies before the stored offset.
  virtual void set_replaying(bool replaying) = 0;

  /// Whether begin() and commit() need their ids.
  virtual bool wants_transaction_ids() const = 0;
  /// Both are called for every transaction. One without a captured change gives no records.
  virtual void begin(std::string_view id, int64_t unix_ms) = 0;
  virtual void commit(std::string_view id, int64_t unix_ms) = 0;

  /// `bytes` is the size of the change in the log.
  virtual Status change(const Change& change, const Source& source, size_t bytes) = 0;
  /// If the table has a key, the batch is full afterwards, and no later change may be added to it.
  virtual Status truncate(const Table& table, const Source& source) = 0;
  /// The log has all rows that the table ever had, so it needs no snapshot.
  virtual void created(const TableName& table) = 0;
  /// The log lacks changes of the table, such as those before PostgreSQL published it. It gets an incremental snapshot
  /// in every snapshot.mode. This is stored at once, so call it before the step that hides the gap. A table that was only
  /// added to the lists needs no call.
  virtual Status missed(const TableName& table) = 0;
  /// Like missed(), for a table that was not captured under this name, as after a rename. It is read only if
  /// snapshot.mode and snapshot.include.collection.list say so.
  virtual Status joined(const TableName& table) = 0;
  /// Rows may have left the table without a logged delete, so its topic may still have them. This is stored at once.
  /// The table is read again if the settings allow that, and the keys that it no longer has get tombstones. Until then,
  /// the status reports it.
  virtual Status lost_rows(const TableName& table) = 0;
  /// Like lost_rows(), for a cause that recurs, so the table is read only after a signal or a restart.
  virtual Status keeps_losing_rows(const TableName& table) = 0;
  /// DDL in the log gives a column or its table another name. Error: invalid_config, if that would reveal its values.
  virtual Status renamed(const TableName& table, const std::string& column, const TableName& new_table,
                         const std::string& new_column) = 0;

  // For records of other kinds: schema changes and PostgreSQL's messages.
  virtual const std::string& prefix() const = 0;
  /// The prefix and `last_part`.
  virtual std::string topic(std::string_view last_part) const = 0;
  /// After schema.name.adjustment.mode.
  virtual std::string schema_name(std::string_view name) const = 0;
  virtual const Schema* source_schema() const = 0;
  virtual const Schema* transaction_schema() const = 0;
  /// Counts an event of the open transaction, and returns its field `transaction`.
  virtual Value count_event(const std::string& collection, const Source& source) = 0;
  /// `snapshot` is the field of that name, as a literal.
  virtual Value source_value(const Source& source, std::string_view snapshot = "false") = 0;
  /// Copies the topic. The headers are `__debezium.context.*`.
  virtual void other(std::string_view topic, connect::Datum key, connect::Datum value, size_t bytes,
                     bool has_headers = true) = 0;
};

}  // namespace millrace::connectors::cdc
