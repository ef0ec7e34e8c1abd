// Turns the values of one schema, or those without any, into values of a table's field. Fields are matched by name.
// Nothing is rounded, except in ColumnRules::rounded.
#pragma once

#include <map>

#include "platform/connectors/iceberg/evolution.h"

namespace millrace::connectors::iceberg {

inline bool holds_times(const Field& column) {
  return column.type >= Type::date && column.type <= Type::timestamptz;
}

class Conversion {
 public:
  using Names = std::vector<std::string_view>;

  /// `target` and `source` must outlive it. Adds the fields of `source` that have no column to `unknown`.
  Conversion(const Field& target, const serde::Schema* source, const ColumnRules& rules, Names& unknown);

  /// Replaces `value`. Adds the members of maps that have a value and no column to `unknown`. Leaves nulls, ranges and
  /// sizes to parquet::Layout::split(). Error: invalid_record.
  Status apply(serde::Value& value, serde::Arena& arena, Names& unknown) const;

 private:
  Status apply_to_struct(serde::Value& value, serde::Arena& arena, Names& unknown) const;
  Status place_members(serde::Value map, std::span<serde::Value> fields, Names& unknown) const;
  void allow_rounding();
  bool would_round(serde::Value value) const;
  /// Null if there is no such value.
  serde::Value scalar_of(serde::Value value, serde::Arena& arena) const;
  serde::Value time_of(serde::Value value) const;
  std::string text_of(serde::Value value) const;

  const Field* target_;
  const serde::Schema* source_;  // not optional
  Meaning meaning_;
  bool ignore_case_;
  bool numbers_are_ms_;
  bool may_round_ = false;
  serde::Kind unchanged_ = serde::Kind::variant;  // the kind of values that stay as they are
  serde::Value default_{};
  size_t position_ = SIZE_MAX;  // in the source's struct
  std::vector<Conversion> children_;
  std::map<std::string_view, size_t> by_name_;
};

}  // namespace millrace::connectors::iceberg
