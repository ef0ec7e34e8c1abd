// What the task must settle about a table before it writes the table's first record: that the settings about its columns
// hold, and that its topic keeps every row.
#pragma once

#include <set>

#include "platform/connect/api/table_topics.h"
#include "platform/connectors/cdc/column_guard.h"
#include "platform/connectors/cdc/recorder.h"

namespace millrace::connectors::cdc {

class Survey {
 public:
  /// The arguments must outlive the object.
  Survey(connect::SourceContext& context, ChangeLog& log, Recorder& recorder)
      : context_(context), log_(log), recorder_(recorder), guard_(context, log, recorder.rules()) {}

  /// Looks at all captured tables, and returns their names. Error: also invalid_config.
  Result<std::vector<TableName>> start();
  /// See Recorder::Listener::on_prepared.
  Status note(const Table& table);
  ColumnGuard& guard() { return guard_; }
  /// The tables whose topics had lost records to retention, since the last call.
  std::vector<TableName> take_expired() { return std::exchange(expired_, {}); }

  /// TableRules::treatment() of each table that has one, and TableRules::treating_settings() under the empty name.
  const std::map<std::string, std::string>& treatments() const { return treatments_; }
  /// Whether treatments() may have changed since the last call.
  bool take_treatments_noted() { return std::exchange(are_treatments_noted_, false); }
  /// Whether the settings have changed since `earlier`, so that the table's records have other fields, masks or keys.
  bool is_treated_differently(const TableName& table,
                              const std::map<std::string, std::string>& earlier) const;

  /// The tables whose topics are not those of `known` any more, because they were deleted, or a transform has changed.
  /// Updates `known`, which has an identity for each table whose topic has existed.
  Result<std::vector<TableName>> find_replaced_topics(std::map<std::string, std::string>& known,
                                                      bool is_start);

  /// Whether a snapshot of the table shows which keys of its topic have no row.
  bool can_find_stale_keys(const TableName& table) const;
  /// Whether no record can ever say which rows have left the table; see TableTopics::Facts::hides_keys.
  bool hides_keys(const TableName& table) const;
  /// Whether the table's records are rows without a key, so that a copy keeps a row that is sent twice.
  bool is_keyless(const TableName& table) const { return keyless_.contains(table.text()); }
  /// Error: invalid_config, if copies would apply the truncation of such a table to the rows of other tables.
  Status check_truncation(const TableName& table) const;

  /// What the copies of a table without a key have before its snapshot.
  enum class EarlierRows : uint8_t {
    none,
    removable,  ///< by a truncation, with which the snapshot begins
    lasting,    ///< a truncation cannot be written, or would remove other rows, too
    unknown,    ///< the rows choose their topics
  };

  // These four need an empty batch.
  Result<EarlierRows> earlier_rows(const TableName& table);
  Result<std::string> topic_ends(const TableName& table);
  /// Deletes the keys without a record since `ends`. The result is that of TableTopics::remove_keys().
  Result<std::optional<int64_t>> remove_stale_keys(const TableName& table, const std::string& ends);
  /// Deletes all keys of the Recorder's truncations.
  Status carry_out_truncations();

 private:
  connect::TableTopic topic_of(const TableName& table) const;
  void note_treatment(const TableName& table, std::span<const ColumnName> columns);
  Status declare(const TableName& table, std::span<const std::string> own_key,
                 std::span<const std::string> key);
  Result<std::optional<int64_t>> remove_keys(const TableName& table, std::optional<std::string> kept_from,
                                             std::optional<connect::Record> truncation);

  connect::SourceContext& context_;
  ChangeLog& log_;
  Recorder& recorder_;
  ColumnGuard guard_;
  std::map<std::string, connect::TableTopics::Facts> facts_;  // by table
  std::map<std::string, TableName> names_;
  std::set<std::string> keyless_;
  std::map<std::string, std::string> treatments_;
  bool are_treatments_noted_ = true;
  std::vector<TableName> expired_;
};

}  // namespace millrace::connectors::cdc
