// A WHERE clause on records that have no declared columns. Each field has the type of its value in the record, and the
// expression is compiled once for each combination of types. docs/guides/console.md has the pseudo columns.
#pragma once

#include "platform/search/record_text.h"

namespace millrace::search {

/// For one thread. It has only the built-in functions, and the work for one record is bounded.
class RecordFilter {
 public:
  /// Error: invalid_argument, with line and column.
  static Result<std::unique_ptr<RecordFilter>> parse(std::string_view where);
  virtual ~RecordFilter() = default;

  /// An error means that the condition cannot be evaluated for this record, such as `'a' > 1`.
  virtual Result<bool> matches(int32_t partition, const client::FetchedRecord& record, RecordText& text) = 0;
  /// The fields for which no record so far had a value. They may be misspelt.
  virtual std::vector<std::string> unseen_fields() const = 0;
};

}  // namespace millrace::search
