// What the records of a source say about the rows of its tables, for a connect::SourceVerifier.
#pragma once

#include "platform/connect/api/verifier.h"

namespace millrace::connectors {

class SourceRows {
 public:
  /// `placeholders`: see placeholder.h.
  explicit SourceRows(std::vector<std::string> placeholders = {}) : placeholders_(std::move(placeholders)) {}

  /// The value is a change event, or a row. In a row, the fields that begin with `__` are metadata of
  /// ExtractNewRecordState. `key_fields` of the value identify a row whose record has no key.
  Status describe(const connect::Record& record, std::span<const std::string> key_fields,
                  const connect::VisitRow& visit);

 private:
  Status append_key(connect::Datum key);
  void add_cell(std::string_view name, serde::Value value, bool is_event);

  const std::vector<std::string> placeholders_;
  connect::ComparableRow row_;
  std::string bytes_;
};

}  // namespace millrace::connectors
