// Schemas as BigQuery's columns, and values as the JSON of tabledata.insertAll. The guide has the table of types.
#pragma once

#include "platform/connect/api/record.h"
#include "platform/connectors/column_doubts.h"
#include "platform/serde/json/document.h"

namespace millrace::connectors::bigquery {

/// With `_` for all but ASCII letters and digits, and before a leading digit.
std::string sanitized(std::string_view name);

/// All errors are invalid_record.
struct RowFormat {
  bool sanitizes = false;
  bool all_nullable = false;
  std::string key_column{};  ///< empty for none, as is the next
  std::string origin_column{};

  /// An array of TableFieldSchema, for a record whose value has a schema.
  Result<serde::Json> columns_of(const connect::Record& record) const;
  Result<std::string> row_of(const connect::Record& record, int64_t wall_ms) const;
};

/// For an array of TableFieldSchema.
ColumnDoubts doubts_of(const serde::Json& columns);

/// Adds to a table's `columns` those that only `wanted` has, and returns the name of one; empty if there is none. With
/// `relaxes`, a column stays REQUIRED only if it is so in `wanted`. Types never change. Names are compared in any case.
std::string widen(serde::Json& columns, const serde::Json& wanted, bool relaxes);

}  // namespace millrace::connectors::bigquery
