// State stores as operators and queries see them. Keys and values are bytes; every value has a timestamp.
// A TaskState owns the stores, and only one thread at a time may use them, also for reading.
//
// The calls return no errors. After a disk error reads find nothing, and TaskState::status() has the error.
//
// Changelog records are those of Kafka Streams: the value as it is, its timestamp as the record's, and the key
//   key_value   key
//   window      key, start (int64), sequence number (int32; 0 unless the store retains duplicates)
//   session     key, end (int64), start (int64)
#pragma once

#include <functional>
#include <limits>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace millrace::streams {

enum class StoreKind : uint8_t { key_value, window, session };

struct StoreSpec {
  std::string name = {};
  StoreKind kind = StoreKind::key_value;
  /// A window whose start (a session whose end) is at most the greatest one ever put minus this has expired:
  /// it is neither stored nor found. Expiry writes nothing to the changelog.
  int64_t retention_ms = std::numeric_limits<int64_t>::max();
  /// Windows: each put adds an entry (for joins of streams). Such entries are only found by scans. A put without a value only advances the time.
  bool retain_duplicates = false;
  /// Windows and sessions: scan_all() is ordered and reads only its range. Costs a second entry for each put.
  bool time_ordered = false;
  /// With `retain_duplicates`: how far scans usually reach back from the latest entry.
  int64_t reach_ms = 0;
};

/// `value` is valid until the next call of the store.
struct StoredValue {
  ByteView value;
  int64_t timestamp = 0;
};

/// The views are valid until the callback returns or writes this entry.
struct StoreEntry {
  ByteView key = {};
  ByteView value = {};
  int64_t timestamp = 0;
  int64_t start = 0;     ///< windows and sessions
  int64_t end = 0;       ///< sessions
  bool deleted = false;  ///< only for a flush listener
};

/// Refers to a callable `bool(const StoreEntry&)` that returns false to end the scan. It may read and write
/// the store; an entry that it adds ahead of the scan may be visited.
class StoreVisitor {
 public:
  template <class F>
  StoreVisitor(const F& callable)
      : callable_(&callable),
        call_([](const void* f, const StoreEntry& e) -> bool { return (*static_cast<const F*>(f))(e); }) {}
  bool operator()(const StoreEntry& entry) const { return call_(callable_, entry); }

 private:
  const void* callable_;
  bool (*call_)(const void*, const StoreEntry&);
};

enum class ScanOrder : uint8_t { ascending, descending };

inline constexpr size_t kExpectedMax = 16;

class StateStore {
 public:
  virtual ~StateStore() = default;

  /// Lets an operator send one result for many updates (Kafka Streams' record cache): TaskState::flush() calls
  /// `listener` once for each entry that was written since the last flush. The listener may use all stores.
  /// Returns false, and never calls it, if the state does not coalesce writes.
  virtual bool on_flush(std::function<void(const StoreEntry&)> listener) = 0;

  struct Probe {
    ByteView key;
    int64_t start;  ///< of a window
  };
  /// A hint that these entries, at most kExpectedMax, are read after those of the call before.
  virtual void prefetch(std::span<const Probe> /*probes*/) {}
};

class KeyValueStore : public StateStore {
 public:
  virtual std::optional<StoredValue> get(ByteView key) = 0;
  /// No value deletes the key. A put directly after the get of the same key needs no second lookup.
  virtual void put(ByteView key, std::optional<ByteView> value, int64_t timestamp) = 0;
  /// Visits the keys with from <= key < to, ordered as unsigned bytes. No `to`: up to the last key.
  virtual void scan(ByteView from, std::optional<ByteView> to, StoreVisitor visit) = 0;
  virtual void scan_prefix(ByteView prefix, StoreVisitor visit) = 0;
};

/// Times are milliseconds since 1970; ranges include both ends. A negative start counts as expired.
class WindowStore : public StateStore {
 public:
  virtual std::optional<StoredValue> get(ByteView key, int64_t start) = 0;
  /// No value deletes the window.
  virtual void put(ByteView key, int64_t start, std::optional<ByteView> value, int64_t timestamp) = 0;
  /// Visits the windows of `key` that start in the range, ordered by start and then by arrival.
  virtual void scan(ByteView key, int64_t from, int64_t to, ScanOrder order, StoreVisitor visit) = 0;
  /// Visits the windows of all keys that start in the range; if `time_ordered`, by start and then by key.
  /// With `resume`, which is empty at first, a scan that `visit` has ended continues after that entry.
  virtual void scan_all(int64_t from, int64_t to, StoreVisitor visit, Bytes* resume = nullptr) = 0;
};

class SessionStore : public StateStore {
 public:
  virtual std::optional<StoredValue> get(ByteView key, int64_t start, int64_t end) = 0;
  /// No value deletes the session.
  virtual void put(ByteView key, int64_t start, int64_t end, std::optional<ByteView> value,
                   int64_t timestamp) = 0;
  /// Visits the sessions of `key` with end >= earliest_end and start <= latest_start, ordered by end.
  virtual void scan(ByteView key, int64_t earliest_end, int64_t latest_start, StoreVisitor visit) = 0;
  /// As WindowStore::scan_all(), by the end of the sessions.
  virtual void scan_all(int64_t from, int64_t to, StoreVisitor visit, Bytes* resume = nullptr) = 0;
};

}  // namespace millrace::streams
