// Which tables are captured, and the topics and schemas of their records.
#pragma once

#include <map>
#include <set>

#include "platform/connectors/cdc/change_log.h"
#include "platform/connectors/cdc/column_rules.h"

namespace millrace::connectors::cdc {

struct Table {
  TableShape shape;
  std::string name;  ///< shape.name.text()
  std::string topic;
  const Schema* key_schema = nullptr;  ///< null if its records have no key
  const Schema* envelope_schema = nullptr;
  // Indexes into shape.columns.
  std::vector<size_t> key_columns{};  ///< of the records, after message.key.columns
  std::vector<size_t> value_columns{};
  std::vector<size_t> required_columns{};  ///< those of both that must not be null
  /// With indexes into `value_columns`.
  std::vector<std::pair<size_t, ColumnMask>> masks{};
  bool is_signal_table = false;
};

/// The settings about tables. The functions are those of Events.
class TableRules {
 public:
  /// Error: connect::wrong_setting().
  static Result<TableRules> read(const service::Options& options, const Product& product);

  bool captures(const TableName& name) const;
  bool captures_group(std::string_view name) const { return groups_.admits(name); }
  bool captures_column(const TableName& table, std::string_view column) const;
  bool withholds_column(const TableName& table, std::string_view column) const {
    return hides(table, column) || !admits_column(table.text(), column);
  }
  bool withholds_columns() const;
  /// The first entry of table.include.list that matches none of `tables`.
  std::optional<std::string> unmatched_table_entry(std::span<const TableName> tables) const;
  /// Debezium's order for snapshots: that of table.include.list, then by name.
  void sort(std::vector<TableName>& tables) const;

  const std::string& prefix() const { return prefix_; }
  /// The parts with topic.delimiter between them, and `_` for what a topic's name cannot have.
  std::string topic(std::initializer_list<std::string_view> parts) const;
  std::string schema_name(std::string_view name) const;
  Result<Table> prepare(TableShape shape, const TypeModes& types, const Schema* source,
                        const Schema* transaction) const;
  /// Error: invalid_config if two of the captured `tables` have one topic, where rows with equal keys replace each other.
  Status check_topics(std::span<const TableName> tables) const;
  /// Whether prepare() has given a table the topic of another one since check_topics(). That can also be a rename.
  bool has_contested_topic() const { return has_contested_topic_; }
  std::string topic_of(const TableName& table) const;
  /// Nothing if message.key.columns does not name the table.
  std::optional<NamePatterns> own_key(const TableName& table) const;

  /// A checksum of what the settings do to these columns; empty if they do nothing.
  std::string treatment(const TableName& table, std::span<const ColumnName> columns) const;
  /// Changes whenever the result of treatment() can.
  const std::string& treating_settings() const { return treating_settings_; }

  // For ColumnGuard.

  bool has_column_settings() const { return !column_entries_.empty(); }
  /// Error: invalid_config, if an entry of a setting about columns matches none of `tables`. Returns those that match.
  Result<std::set<std::string>> check_column_settings(std::span<const TableOutline> tables) const;
  /// Whether a setting excludes, masks or truncates the column.
  bool hides(const TableName& table, std::string_view column) const;
  /// Changes whenever the result of hides() can.
  const std::string& hiding_settings() const { return hiding_settings_; }
  /// These columns are excluded from now on, whatever the settings say.
  void set_retired(const std::string& table, std::set<std::string> columns) {
    retired_[table] = std::move(columns);
  }

 private:
  /// One expression of a setting about columns.
  struct ColumnEntry {
    std::string_view setting;
    NamePatterns columns;
    NamePatterns tables{};  ///< if not empty, `columns` matches only the column's own name
  };

  bool is_signal_table(const TableName& name) const;
  bool admits_column(const std::string& table, std::string_view column) const;
  Status check_key_is_public(const Table& table, const TableShape& shape) const;
  /// The table that has had the topic of `table` so far, if that is another one.
  const TableName* claim_topic(const TableName& table) const;

  std::string prefix_;
  std::string delimiter_;
  bool escapes_topics_ = false;
  std::string schema_name_mode_;
  std::string field_name_mode_;
  std::string signal_table_;
  NameFilter groups_;
  NameFilter tables_;
  NameFilter columns_;
  std::vector<std::pair<NamePatterns, NamePatterns>> own_keys_;  // tables, and their columns
  ColumnRules column_rules_;
  std::vector<NamePatterns> hiding_;
  bool has_withholding_settings_ = false;
  std::string hiding_settings_;
  std::string treating_settings_;
  std::vector<ColumnEntry> column_entries_;
  std::map<std::string, std::set<std::string>> retired_;   // by table
  mutable std::map<std::string, TableName> topic_owners_;  // for claim_topic()
  mutable bool has_contested_topic_ = false;
};

}  // namespace millrace::connectors::cdc
