// The keys `column.mask.*`, `column.truncate.*` and `*.propagate.source.type`.
#pragma once

#include "platform/connectors/cdc/events.h"
#include "platform/connectors/cdc/name_filter.h"

struct evp_md_st;

namespace millrace::connectors::cdc {

/// What hides or shortens the values of one column.
struct ColumnMask {
  enum class Kind : uint8_t { truncate, asterisks, hash, serialized_hash };

  Value apply(Value value, Arena& arena) const;

  Kind kind = Kind::truncate;
  size_t length = SIZE_MAX;  ///< of the result, in characters or bytes
  const evp_md_st* algorithm = nullptr;
  std::string salt{};
};

class ColumnRules {
 public:
  /// Error: connect::wrong_setting().
  static Result<ColumnRules> read(const service::Options& options);

  /// Adds the parameters of the rules that match to the column's schema. Error: invalid_config, for a column that
  /// should be masked and is no text.
  Result<std::optional<ColumnMask>> apply(const TableName& table, ColumnShape& column,
                                          const TypeModes& types) const;
  /// Differs for masks that give different values. Empty if the column, which has its table's name, has none.
  std::string mask_identity(const std::string& column) const;
  /// The list of each mask.
  std::vector<NamePatterns> masked_columns() const;

 private:
  std::vector<std::pair<NamePatterns, ColumnMask>> masks_;  // those that hide come first
  NamePatterns typed_columns_;
  NamePatterns typed_types_;
};

}  // namespace millrace::connectors::cdc
