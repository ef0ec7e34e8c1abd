// What a connector provides for `millrace connect verify`, which compares its tables with the latest record of each key.
// A verifier runs on a thread of its own, beside the connector's tasks, and must not disturb them.
#pragma once

#include <map>
#include <set>

#include "base/binary/crc32c.h"
#include "platform/connect/api/connector.h"

namespace millrace::connect {

/// A row of a table, or what a record says about one. Equal rows have the same key and the same checksums.
struct ComparableRow {
  enum class Kind : uint8_t { row, deletion, truncation, without_key };
  struct Cell {
    static constexpr uint32_t kNull = 0;
    /// The record has a placeholder: the column keeps its earlier value, whose record may have been compacted away.
    static constexpr uint32_t kUnchanged = UINT32_MAX;

    std::string_view column;
    uint32_t checksum;
  };

  void start(Kind new_kind, std::string_view new_table) {
    kind = new_kind;
    table = new_table;
    key.clear();
    cells.clear();
  }
  /// `value` is in a canonical form; nothing stands for NULL.
  void add(std::string_view column, std::optional<std::string_view> value) {
    cells.push_back({column, value ? crc32c(as_bytes(*value), 1) : Cell::kNull});
  }

  Kind kind = Kind::row;
  std::string_view table;
  std::string key;  ///< canonical, and shown to the user
  /// If a record leaves a column out, the column keeps its earlier value.
  std::vector<Cell> cells;
};

/// The row is valid during the call. An error ends the caller, which returns it.
using VisitRow = std::function<Status(const ComparableRow&)>;

class Verifier {
 public:
  virtual ~Verifier() = default;
  /// Visits the rows that a record writes or deletes. Error: invalid_record if the connector would reject it.
  virtual Status describe(const Record& record, const VisitRow& visit) = 0;

  /// For a part that cannot be compared, so that the copy must not be called equal.
  void leave_out(std::string note) {
    notes.insert(std::move(note));
    is_incomplete = true;
  }

  /// Sentences for the report.
  std::set<std::string> notes;
  bool is_incomplete = false;
  /// By table. Equal checksums of these columns prove equal values, but different ones prove nothing.
  std::map<std::string, std::set<std::string>> respelt_columns;
};

/// describe() gets records as a consumer of the topic reads them.
class SourceVerifier : public Verifier {
 public:
  /// Fills an empty batch with records for the next rows, and with an estimate of the rest. False after the last.
  virtual Result<bool> scan(SourceBatch& batch) = 0;
  /// The topics of the scanned tables, also of empty ones, before any transform.
  virtual std::set<std::string> topics() const = 0;
  /// After the scan: why the tasks, whose offsets are in `stored`, may not have sent all that it saw. Empty if they have.
  virtual Result<std::string> awaited(const SourceContext& stored) = 0;

  /// Topics, before any transform, that rightly have keys which the scan does not give.
  std::set<std::string> topics_with_other_keys;
};

/// describe() gets records as the sink's task does.
class SinkVerifier : public Verifier {
 public:
  /// Visits the rows of all tables that describe() has named.
  virtual Status scan(const VisitRow& visit) = 0;
  /// Writes these records again, and returns when the target has them.
  virtual Status repair(std::span<const Record> records) = 0;
};

}  // namespace millrace::connect
