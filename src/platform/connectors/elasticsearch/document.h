// Values as documents, and schemas as mappings.
//
// Dates, times and timestamps are sent as ISO 8601 text. As numbers they would go wrong: a field of the type `date` reads
// 7305 as a year, and a field without a mapping becomes a `long`. They are numbers only for a field that accepts no text.
#pragma once

#include "platform/connect/api/record.h"
#include "platform/connectors/column_doubts.h"
#include "platform/serde/json/document.h"

namespace millrace::connectors::elasticsearch {

/// How the times in the values of one schema are written for one index. It has the shape of the schema.
struct TimeForms {
  enum class Form : uint8_t { text, unchanged, milliseconds, seconds };
  Form form = Form::text;
  std::vector<TimeForms> children{};  ///< of fields, or of a map's key and value; if absent, all are text

  /// `mapping` is the member `mappings` of the index.
  static TimeForms of(const serde::Schema& schema, const serde::Json& mapping, bool compact_maps);
};

/// The body of a request that adds the fields of `schema` that `mapping` lacks. Empty if there are none, or if the index
/// has rules of its own for new fields.
std::string missing_mapping(const serde::Schema& schema, const serde::Json& mapping, bool compact_maps);

/// For the member `mappings` of an index.
ColumnDoubts doubts_of(const serde::Json& mapping);

/// Appends the datum as JSON on one line. Error: invalid_record.
Status append_document(connect::Datum datum, const TimeForms& forms, bool compact_maps, std::string& out);
/// With quotes; also before 1970.
void append_time(int64_t unix_ms, std::string& out);

}  // namespace millrace::connectors::elasticsearch
