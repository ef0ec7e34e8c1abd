// From the rows of a result to Connect's structs.
#pragma once

#include "platform/connectors/jdbc/source_settings.h"

namespace millrace::connectors::jdbc {

class RowDecoder {
 public:
  /// `name` is that of the struct. `settings` must outlive the decoder. `exact_times`: no digit of a time is cut.
  RowDecoder(const std::string& name, std::vector<database::Column> columns, const SourceSettings& settings,
             bool exact_times, connect::Schemas& schemas);

  /// Reads the first cells. The result does not refer to them. Error: invalid_record, with the column.
  Result<connect::Datum> decode(std::span<const database::Cell> row, serde::Arena& arena) const;

 private:
  const serde::Schema* schema_of(const database::Column& column, connect::Schemas& schemas) const;
  std::optional<serde::Value> value_of(const database::Column& column, const serde::Schema& schema,
                                       std::string_view text, serde::Arena& arena) const;
  std::optional<serde::Value> timestamp_of(const serde::Schema& schema, std::string_view text,
                                           serde::Arena& arena) const;

  bool is_fine(const database::Column& column) const;
  bool would_cut(serde::Time time) const;
  std::optional<serde::Value> fine_time_of(const database::Column& column, std::string_view text,
                                           serde::Arena& arena) const;

  bool exact_times_;
  std::vector<database::Column> columns_;
  const SourceSettings* settings_;
  const serde::Schema* schema_ = nullptr;
  std::vector<const serde::Schema*> types_;  // of the fields, not optional
};

}  // namespace millrace::connectors::jdbc
