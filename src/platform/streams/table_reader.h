// Reads the rows of a table from the store of an active or standby task, for pull queries.
#pragma once

#include "platform/streams/topology.h"

namespace millrace::streams {

class TaskState;

struct TableQuery {
  /// In the store's key format, without a window; its murmur2 hash gives the partition. Absent: all keys.
  std::optional<Bytes> key{};
  // Without `key`, for a table without windows: only the keys with from_key <= key < to_key, as unsigned bytes.
  Bytes from_key{};
  std::optional<Bytes> to_key{};
  // For a windowed table. Both bounds are included.
  int64_t start_min_ms = 0;
  int64_t start_max_ms = INT64_MAX;
  int64_t end_min_ms = 0;
  int64_t end_max_ms = INT64_MAX;
};

/// One query of one partition. It can be read in pieces, between which the task may run.
class TableReader {
 public:
  /// The store must be that of a table, not of a join of streams.
  TableReader(const Topology& topology, StoreLocation location, TableQuery query);

  /// Visits rows until `visit` returns false or `entries_max` were examined; the next call continues there.
  /// Keys have no window, and `start` and `end` are set for every kind of window. Returns true at the end.
  /// Errors: that of the state.
  Result<bool> read(TaskState& state, StoreVisitor visit, size_t entries_max = SIZE_MAX);

 private:
  void scan_keys(KeyValueStore& store, StoreVisitor visit);
  void scan_windows(WindowStore& store, StoreVisitor visit);
  void scan_sessions(SessionStore& store, StoreVisitor visit);

  size_t store_;
  int64_t window_size_ms_ = 0;
  bool timed_by_end_ = false;
  TableQuery query_;
  Bytes resume_;                                     // for a scan of all keys
  std::pair<int64_t, int64_t> last_window_{-1, -1};  // for one key: the last end and start that were examined
};

}  // namespace millrace::streams
