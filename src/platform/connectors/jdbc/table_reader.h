// Reads one table, or the query, from its offset up to the commit horizon. A poll is mark(), then the horizon is
// observed, then start(), and read() until the end.
#pragma once

#include "platform/connectors/jdbc/last_rows.h"
#include "platform/connectors/jdbc/row_decoder.h"

namespace millrace::connectors::jdbc {

/// The last row that has been read. As JSON it is the offset of Confluent's connector.
struct Position {
  std::optional<int64_t> number{};
  std::optional<serde::Time> time{};  ///< UTC

  // Confluent's connector ignores the others.
  std::string table_id{};  ///< TableHistory::identity
  LastRows last_rows{};
  int64_t server_start = 0;  ///< Connection::start_time(), when `last_rows` were last seen
  /// An offset may have it: rows up to this number were replaced. No task continues until the user removes it.
  std::optional<int64_t> replaced_up_to{};
  /// False if the topic began with times in milliseconds. Its readers would not notice another unit.
  bool exact_times = false;
  /// At most so many rows lie up to this position: those that were last counted, and those that were read since.
  struct Counts {
    int64_t recent_start = 0;  ///< a number, or the seconds of a time as the column has it
    int64_t recent = 0;        ///< after `recent_start`
    int64_t all = 0;           ///< only an estimate once it is too high to count
  };
  std::optional<Counts> counts{};

  /// Error: invalid_config.
  static Result<Position> parse(std::string_view json);
  std::string json() const;
};

class TableReader {
 public:
  /// The arguments must outlive the reader. For the query, `table` has no name.
  TableReader(database::TableName table, const SourceSettings& settings, database::Connection& connection)
      : table_(std::move(table)), settings_(settings), connection_(connection) {}

  /// Finds the columns that the mode needs. Error: invalid_config, or those of the connection.
  Status prepare();
  Status restore(const connect::SourceContext& context);

  /// Error: offset_out_of_range if the position belongs to another table of this name, or new rows get numbers below it.
  Status check_history();
  /// In the incrementing mode, compares the rows that were read last with those that have their numbers now. Call it
  /// directly before start(). `server_start` is Connection::start_time(). Error: offset_out_of_range if they differ.
  Status check_last_rows(int64_t server_start, connect::SourceBatch& batch);

  /// Counts the rows before the position, in a large table only the recent ones, and compares that with Position::counts.
  /// The horizon covers only numbers
  /// and times that the database gives out in order. Error: offset_out_of_range if a row has appeared among them.
  Status check_late_rows(connect::SourceBatch& batch);

  /// In the incrementing mode, notes the highest number that is visible.
  Status mark();
  /// `clock` was read after mark(). False if there is nothing to read.
  Result<bool> start(const database::DatabaseClock& clock, int64_t horizon_ms, connect::Schemas& schemas);
  /// False when the result has ended. The batch has the offset in either case.
  Result<bool> read(connect::SourceBatch& batch);

  /// "table public.orders" or "the query".
  std::string title() const { return table_.name.empty() ? "the query" : "table " + table_.text(); }
  const std::string& topic() const { return topic_; }
  const Position& position() const { return position_; }
  /// The columns that identify a row; none if there are none.
  Result<std::vector<std::string>> key_columns();
  /// The visible rows that have not been read. Only the incrementing mode counts them.
  int64_t lag() const { return std::max<int64_t>(lag_, 0); }
  /// Whether the last start() left out visible rows, because numbers below theirs may still be committed.
  bool is_held() const { return pending_.has_value(); }
  std::optional<int64_t> held_since_ms() const {
    return pending_ ? std::optional(pending_->time_ms) : std::nullopt;
  }

 private:
  /// All numbers up to `number` had been taken at `time_ms`.
  struct Mark {
    int64_t number = 0;
    int64_t time_ms = 0;
  };

  /// For Position::Counts. Nothing if no row has been read.
  std::optional<int64_t> recent_start() const;
  /// The rows up to the position, and after `start` if there is one.
  Result<int64_t> count_rows(std::optional<int64_t> start);
  Error late_row(std::optional<int64_t> start) const;
  std::string offset_of(Position position) const;
  Result<std::string> find_number_column(std::span<const database::Column> columns);
  Result<std::string> find_time_expression(std::span<const database::Column> columns) const;
  Result<database::Column> named_column(std::span<const database::Column> columns, std::string_view key,
                                        std::string_view name) const;
  /// Empty if no row is ready.
  std::string number_condition(int64_t now_ms, int64_t horizon_ms);
  std::string time_condition(const database::DatabaseClock& clock, int64_t horizon_ms);
  serde::Time column_time(int64_t unix_ms, const database::DatabaseClock& clock) const;
  /// MySQL prints a FLOAT with six digits, so each is selected once more, as a DOUBLE. Sets `floats_`.
  Result<std::string> select_floats(std::span<const database::Column> described);
  Status advance(std::span<const database::Cell> row);
  /// Does nothing if the position has not changed.
  void add_offset(connect::SourceBatch& batch);

  database::TableName table_;
  const SourceSettings& settings_;
  database::Connection& connection_;
  std::string topic_, partition_;
  std::string source_;  // what follows FROM
  std::string number_name_;
  std::string number_column_;    // as SQL
  std::string time_expression_;  // as SQL
  bool is_zoned_ = false;
  bool has_own_zone_ = false;  // the column's times are in db.timezone, which is not the zone of the session

  // Times are as the column has them: UTC only if `is_zoned_`.
  Position position_;
  std::optional<serde::Time> open_time_;  // timestamp mode: of the last row; more rows may have the same
  std::string stored_offset_ = "{}";      // of the last batch that had one

  std::optional<int64_t> highest_;  // of the last mark()
  // The highest number at the last check_history(), if it was below the position.
  std::optional<int64_t> table_end_;
  bool has_gaps_ = false;            // between the position and `highest_`
  std::optional<Mark> pending_;      // the oldest mark that the horizon has not passed
  std::optional<int64_t> complete_;  // no row up to this number can still appear
  int64_t lag_ = 0;
  std::optional<RowDecoder> decoder_;
  RowHasher hasher_;
  std::vector<std::string> floats_;    // the names of the columns that are selected twice
  std::vector<size_t> float_indexes_;  // their places in a row
  size_t first_double_ = 0;            // the place of their second values
  std::vector<database::Cell> cells_;
};

}  // namespace millrace::connectors::jdbc
