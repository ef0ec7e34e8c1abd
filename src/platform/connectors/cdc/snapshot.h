// Reads whole tables while the stream waits: the first snapshot, and later ones that block.
//
// A table is read in the order of its key, so the last key says where to go on. With several connections, each reads
// one key range ahead while the rows of an earlier range become records.
#pragma once

#include <deque>

#include "platform/connectors/cdc/recorder.h"

namespace millrace::connectors::cdc {

/// The settings about which tables and rows a snapshot reads without a signal.
struct SnapshotScope {
  /// Error: connect::wrong_setting().
  static Result<SnapshotScope> read(const service::Options& options);

  bool includes(const TableName& table) const {
    return reads && (tables.empty() || tables.matches(table.text()));
  }
  /// Empty if all rows are read.
  std::string statement(const TableName& table) const;

  bool reads = false;  ///< by snapshot.mode
  NamePatterns tables{};
  std::map<std::string, std::string> statements{};
};

/// What the snapshot of a whole table without a key does about the rows that the copies already have.
enum class CopiedRows : uint8_t {
  undecided,  ///< also for every other snapshot
  none,
  truncated,  ///< the snapshot begins with a truncation
  repeated,   ///< no truncation can remove them, so the snapshot must not begin
};

/// A table that is to be read, and how far that has come.
struct TableRead {
  /// Nothing if `json` is not from to_json().
  static std::optional<TableRead> of_json(const serde::Json& json);
  serde::Json to_json() const;

  /// Starts again at the first row.
  void rewind();
  /// Applies `filter`, and forgets `cursor` if the table now has another key, or sorts it differently.
  void adapt(TableScan& scan);
  /// Without LIMIT. `upper` is empty or the last key to read.
  std::string statement(const TableScan& scan, bool only_cursor,
                        std::span<const std::string> upper = {}) const;
  /// `cells` is a row of statement().
  void set_cursor(const TableScan& scan, std::span<const database::Cell> cells);

  TableName name;
  std::string filter{};  ///< a condition of SQL, or a whole SELECT
  bool blocks = false;
  bool is_signalled = false;
  bool has_lost_rows = false;         ///< since it began, so the snapshot does not make a copy right
  std::string order{};                ///< TableScan::order and key_types when `cursor` was taken
  std::vector<std::string> cursor{};  ///< the last key that was emitted
  int64_t rows = 0;                   ///< emitted
  /// Where the table's topic ended before the first row. The keys without a later record get tombstones at the end.
  std::optional<std::string> topic_ends{};
  bool is_read = false;                       ///< only these tombstones are left
  CopiedRows copied = CopiedRows::undecided;  ///< is not stored
};

/// Decodes a row of TableRead::statement(), and adds its size to `bytes`.
Result<std::span<Value>> decode_row(TableScan& scan, std::span<const database::Cell> cells, Arena& arena,
                                    size_t& bytes);
/// A table or column that has gone since its definition was read is no reason to fail: the next attempt reads that again.
Status start_reading(database::Connection& reader, const TableRead& read, const std::string& statement);

class Snapshot {
 public:
  /// `log` and `recorder` must outlive it. There is at least one reader.
  Snapshot(ChangeLog& log, Recorder& recorder, std::vector<std::unique_ptr<database::Connection>> readers,
           std::vector<TableRead> tables, int64_t range_rows);

  /// Emits rows until the batch is full.
  Status fill();
  /// The readers' locks keep DDL waiting, and the application's statements behind that. Call this every few seconds. It fails
  /// with unavailable() if they do, so that the task lets go and continues at its last key.
  Status give_way();
  bool is_done() const { return has_begun_ && ranges_.empty(); }
  /// The table that comes next, and where. Not if is_done().
  const TableRead& current() const { return tables_[ranges_.front().table].read; }
  /// The tables that were read to their end since the last call.
  std::vector<TableName> take_finished() { return std::exchange(finished_, {}); }
  /// An estimate.
  int64_t rows_left() const;
  std::string activity() const;

 private:
  struct Planned {
    TableRead read;
    int64_t estimated_rows = 0;
  };
  struct Range {
    size_t table;
    std::shared_ptr<TableScan> scan;
    std::unique_ptr<database::Connection> reader;  // has started its statement
    bool ends_table;
  };

  Status begin();
  /// Starts the next ranges on the idle readers.
  Status plan();
  /// Moves to the next row, which is then that of the first range's reader.
  Status advance();
  Value source_for(size_t table, std::string_view phase);

  ChangeLog& log_;
  Recorder& recorder_;
  const int64_t range_rows_;  // 0: a table is one range
  std::vector<std::unique_ptr<database::Connection>> idle_;
  std::vector<Planned> tables_;
  std::deque<Range> ranges_;
  // The table whose ranges are being started.
  size_t next_table_ = 0;
  std::shared_ptr<TableScan> next_scan_;
  TableRead next_range_;
  std::vector<TableName> finished_;
  std::unique_ptr<database::Connection> probe_;
  size_t probed_ = 0;
  int64_t rows_ = 0;
  bool has_begun_ = false;
};

}  // namespace millrace::connectors::cdc
