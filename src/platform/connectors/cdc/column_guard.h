// Stops the task when a setting about columns matches nothing, or when DDL may have moved the values of a hidden column
// to a name that is not hidden. A column is hidden if it is excluded, masked or truncated.
//
// One expression can match columns of several tables, and DDL can run while the task is stopped. So the columns of each
// table that has hidden ones are stored, as one offset for each table.
#pragma once

#include "platform/connectors/cdc/table.h"

namespace millrace::connectors::cdc {

/// Errors: invalid_config, and those of the database and of SourceContext::store().
class ColumnGuard {
 public:
  /// The arguments must outlive the object.
  ColumnGuard(connect::SourceContext& context, ChangeLog& log, TableRules& rules)
      : context_(context), log_(log), rules_(rules) {}

  /// `outlines` are those of all captured tables. Call it before any table is prepared.
  Status start(std::span<const TableOutline> outlines);
  /// Records with this shape are about to be made. It can be older than the table's present one.
  Status note(const TableShape& shape);
  /// For a log that has DDL.
  Status note_rename(const TableName& table, const std::string& column, const TableName& new_table,
                     const std::string& new_column);
  /// Call it before a batch is handed over. It asks the database only if note() has seen other columns.
  Status review();

 private:
  struct Watched {
    std::string settings{};                    ///< TableRules::hiding_settings() for which the rest holds
    std::map<std::string, uint64_t> hidden{};  ///< with ColumnName::id
    std::set<std::string> published{};         ///< at any time
    std::set<std::string> doubted{};           ///< the names because of which the task has stopped
    /// Names that no setting can match any more. Older rows in the log still have them, and they stay hidden there.
    std::set<std::string> retired{};

    bool operator==(const Watched&) const = default;
  };

  void load();
  Status save(const std::string& table);
  /// The columns that may have the values of a hidden one, and are not hidden themselves.
  std::vector<std::string> doubtful_columns(const TableName& table,
                                            std::span<const ColumnName> columns) const;
  Status stop_at(const std::map<std::string, std::vector<std::string>>& doubted);
  /// Returns true if a retired name has come back.
  Result<bool> accept(const TableOutline& outline);
  Status compare(std::span<const TableOutline> outlines, bool is_start);

  connect::SourceContext& context_;
  ChangeLog& log_;
  TableRules& rules_;
  // All by the name of the table.
  std::map<std::string, Watched> watched_;
  std::map<std::string, std::vector<ColumnName>> latest_;  // the columns of the latest outline or shape
  std::set<std::string> changed_;                          // since the last review()
  std::set<std::string> named_;                            // a setting matches a column of them
};

}  // namespace millrace::connectors::cdc
