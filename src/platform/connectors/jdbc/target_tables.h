// The tables of a sink task as the database describes them. Creates them and adds columns, if the settings allow it.
#pragma once

#include "platform/connectors/jdbc/change.h"
#include "platform/connectors/jdbc/comparable.h"
#include "platform/connectors/jdbc/field_encoder.h"
#include "platform/connectors/jdbc/source_columns.h"

namespace millrace::connectors::jdbc {

/// How far the changes of a batch can be combined, so that the table is the same as if they were written one by one.
enum class Batching : uint8_t {
  one_by_one,  ///< a statement for each change
  in_order,    ///< many rows in a statement, but no delete moves before a write
  by_key,      ///< rows with different keys are independent, so only the last change of each key is written
};

struct WriteRules {
  Batching batching = Batching::one_by_one;
  bool has_second_key = false;      ///< see database::Write
  bool keeps_written_rows = false;  ///< a written row is in the table until a change deletes its key

  /// `written`: the columns of the changes, the key first. `all`: those of the table.
  static WriteRules of(const database::TableConstraints& constraints, database::Operation operation,
                       std::span<const database::Column> written, size_t key_count,
                       std::span<const database::Column> all);
};

/// Where the fields of a change go. It serves all changes that have the same table, names and schemas.
struct Layout {
  struct Field {
    FieldType type;
    const serde::Schema* schema = nullptr;
    bool checks_digits = false;  ///< the column could round a value, and must not
  };

  /// Whether the column of field `i` would round `text`, the encoded `value`, although the settings do not allow that.
  bool would_round(size_t i, serde::Value value, std::string_view text) const {
    if (!fields[i].checks_digits) return false;
    // This saves the slow check for the doubles of records without a schema.
    if (value.kind() == serde::Kind::real && columns[i].type == database::SqlType::float64 &&
        columns[i].rounds_like == database::SqlType::other)
      return false;
    return loses_precision(text, columns[i]);
  }
  /// A delete also fits the layout of a write, whose key comes first.
  bool fits(const Change& change) const;

  std::string table_text;  ///< Change::table
  database::TableName table;
  int64_t generation = 0;  ///< of the description of the table that it was made from
  size_t key_count = 0;
  bool is_partial = false;
  std::string lacking_column;  ///< one that is NOT NULL, and has neither a field nor a default
  /// A row could not be inserted, because a column that the change leaves out needs a value.
  bool must_update = false;
  WriteRules rules;
  std::vector<Field> fields;
  /// One for each field, and then those that get NULL because the source table no longer has them.
  std::vector<database::Column> columns;
};

/// A record as values for the columns of a table.
struct ChangedRow {
  const connect::Record* record = nullptr;
  const Layout* layout = nullptr;
  const database::Parameter* values = nullptr;  ///< for the layout's columns; a delete has only the key
  Change::Kind kind = Change::Kind::write;      ///< `none` after it has been rejected
};

class TargetTables {
 public:
  /// The arguments must outlive the object.
  TargetTables(const SinkSettings& settings, database::Connection& connection,
               const connect::Context& context)
      : settings_(settings),
        connection_(connection),
        trace_(context.trace()),
        source_columns_(offsets_table(), context.connector(), settings.is_verifying, connection) {}

  /// No transaction may be open. Null for a delete from a table that is still to be created. Errors: invalid_record
  /// (a column is missing), invalid_config (the table is), and those of the connection.
  Result<std::unique_ptr<Layout>> lay_out(const Change& change);
  /// Error: invalid_config, if the names of two captured tables give one table. No transaction may be open.
  Status check_one_source(const Change& change);
  /// Describes the table again, unless that was done after the last expire(). Returns true if `layout` is older.
  Result<bool> refresh(const Layout& layout);
  /// For the latest result of lay_out().
  const database::TableConstraints& constraints(const Layout& layout) {
    return tables_[layout.table_text].constraints;
  }
  /// For Change::table.
  database::TableName table_name(std::string_view text) const;
  /// The table of the setting offsets.table; it has no name if that is `none`.
  database::TableName offsets_table() const;
  /// A table that lacks a column, or whose description is old, is described again, but only once between two of these calls.
  void expire(int64_t wall_ms) {
    ++generation_;
    wall_ms_ = wall_ms;
  }

 private:
  static constexpr size_t kTablesMax = 10'000;
  /// An index or a trigger can be added at any time.
  static constexpr int64_t kConstraintsAgeMaxMs = 1'000;

  struct Table {
    std::vector<database::Column> columns;
    int64_t generation = -1;
    int64_t described_ms = 0;
    database::TableConstraints constraints;
    std::vector<std::string> key;  // for which the constraints were read
    std::optional<int64_t> constraints_read_ms;
  };

  std::string stored_name(std::string_view name) const;
  Status check_has_one_name(const std::string& text, const database::TableName& table) const;
  Status describe(const database::TableName& name, Table& table);
  Status read_constraints(const Layout& layout, Table& table);
  Status add_retired_columns(const Change& change, const Table& table, Layout& layout);
  Status extend(const Layout& layout, Table& table);
  Result<std::string> definition(const Layout& layout, size_t index, bool is_new_table) const;

  const SinkSettings& settings_;
  database::Connection& connection_;
  const Trace& trace_;
  SourceColumns source_columns_;
  std::map<std::string, Table> tables_;        // by Change::table
  std::string claimed_topic_, claimed_table_;  // the latest of check_one_source()
  int64_t generation_ = 0;
  int64_t wall_ms_ = 0;
};

}  // namespace millrace::connectors::jdbc
