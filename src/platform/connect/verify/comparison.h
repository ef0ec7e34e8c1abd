// Compares the rows of tables with the latest record of each key, in bounded memory.
//
// Neither side comes in the order of its keys. So each row is reduced to its key and a checksum for each column, and is
// appended to one of 1,024 ranges of the keys' hashes, which overflow into a temporary file. The ranges are then compared
// one after another.
#pragma once

#include "io/descriptor.h"
#include "platform/connect/api/verifier.h"

namespace millrace::connect {

/// Where a record is in its topic.
struct RecordPlace {
  int32_t partition = 0;  ///< a number that the caller gives to each partition of each topic
  int64_t offset = 0;
  int64_t timestamp_ms = 0;
  /// The pipeline may have handled this record before or after the table was read, so its key is not checked.
  bool is_recent = false;
};

struct Difference {
  enum class Kind : uint8_t { only_in_table, only_in_topic, values, duplicate };

  Kind kind;
  std::string table;
  std::string key;
  std::vector<std::string> columns{};   ///< for Kind::values
  std::optional<RecordPlace> record{};  ///< the key's latest
  std::vector<RecordPlace> earlier{};   ///< the records with the values that the latest one leaves out
};

struct ComparisonCounts {
  int64_t equal = 0;
  int64_t different = 0;
  int64_t changing = 0;  ///< not checked, because their latest record is recent or has no clear order
  int64_t expired = 0;   ///< not checked, because retention may have deleted their records
  int64_t without_key = 0;
};

/// For one thread. Errors: those of the temporary file, and limit_exceeded for over 65,535 tables or columns of a table.
class Comparison {
 public:
  struct Limits {
    size_t buffer_bytes = 8 << 10;  ///< of each range
    size_t pass_bytes = 8 << 20;    ///< a larger range is compared in several passes
  };

  explicit Comparison(Limits limits) : limits_(limits) {}

  Status add_table_row(const ComparableRow& row) { return add(row, nullptr); }
  /// The records of a partition come in their order.
  Status add_record(const ComparableRow& row, const RecordPlace& place);
  /// Retention has deleted records for this table, so a row without any record proves nothing.
  void set_expired(std::string_view table);

  /// This table's records also come from elsewhere, or outlive their rows, so a record without a row proves nothing.
  void set_shared(std::string_view table);
  /// The tables are the original, so a value of theirs that the records lack is a difference. Otherwise only the
  /// columns that both sides have are compared.
  void require_all_columns() { requires_all_columns_ = true; }

  /// `visit` gets each difference, and `go_on` is called between ranges. An error of either ends the comparison.
  Result<ComparisonCounts> finish(const std::function<Status(Difference)>& visit,
                                  const std::function<Status()>& go_on);

 private:
  static constexpr size_t kRanges = 1024;

  struct Table {
    std::string name;
    std::vector<std::string> columns{};
    std::optional<RecordPlace> truncation{};
    bool is_expired = false;
    bool is_shared = false;
  };
  struct Range {
    std::string buffer;
    std::vector<std::pair<uint64_t, uint32_t>> chunks;  // position and size in the file
    uint64_t bytes = 0;
  };
  struct KeyState;

  Result<uint16_t> table_index(std::string_view name);
  Status add(const ComparableRow& row, const RecordPlace* place);
  Status spill(Range& range);
  Status for_each_chunk(const Range& range, const std::function<void(std::string_view)>& visit) const;
  std::optional<Difference> judge(std::string_view table_and_key, const KeyState& state);

  const Limits limits_;
  std::vector<Table> tables_;
  std::map<std::string, uint16_t, std::less<>> table_indexes_;
  std::vector<Range> ranges_{kRanges};
  std::optional<io::Descriptor> file_;
  uint64_t file_bytes_ = 0;
  bool requires_all_columns_ = false;
  ComparisonCounts counts_;
};

}  // namespace millrace::connect
