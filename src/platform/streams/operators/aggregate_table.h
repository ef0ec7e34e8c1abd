// AggregateTable: what the aggregations of streams and of tables share.
//
// To decode and encode a list for each record that is added to it would take quadratic time. So a large state that can
// grow is kept in an Accumulator until the next flush, and its row in the store is out of date meanwhile.
#pragma once

#include <map>

#include "platform/streams/operators/stored_table.h"

namespace millrace::streams {

class AggregateTable : public StoredTable {
 public:
  AggregateTable(const Setup& setup, const Aggregation& aggregation);

  void flush() override { close_rows(INT64_MAX); }

 protected:
  struct OpenRow {
    std::unique_ptr<Accumulator> state;
    Window stored;  ///< where the store has the row
    Window window;  ///< differs for a session that has grown
    int64_t timestamp_ms;
    Value sent{};  ///< the row that the children have got last, if they need old values
    serde::Arena memory{};
  };

  /// A key has at most one open session, which is found with any window.
  OpenRow* find_open(ByteView key, Window window) {
    return open_rows_.empty() ? nullptr : search(key, window);
  }
  /// Call it with a row that has just been stored.
  void open_if_large(ByteView key, Window window, const TableRow& row) {
    if (loaded_bytes() > kSmallBytesMax && can_open_) open_row(key, window, row);
  }
  /// Writes the row to the store.
  void close_row(ByteView key, Window window);
  /// The same for those whose stored window starts, or for a session ends, by this time.
  void close_rows(int64_t anchor_ms);

  Aggregator aggregator_;

 private:
  static constexpr size_t kSmallBytesMax = 256;
  using Place = std::pair<int64_t, std::string>;  // the start of the window and the key

  Place place_of(ByteView key, Window window) const {
    return {sessions_ ? 0 : window.start_ms, std::string(as_text(key))};
  }
  [[gnu::noinline]] OpenRow* search(ByteView key, Window window);
  [[gnu::noinline]] void open_row(ByteView key, Window window, const TableRow& row);
  void write_back(ByteView key, OpenRow& row);

  const bool can_open_;
  std::map<Place, OpenRow> open_rows_;
};

}  // namespace millrace::streams
