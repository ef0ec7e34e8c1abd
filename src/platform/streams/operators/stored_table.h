// StoredTable: a table whose rows are in a store. By itself it keeps the latest value of each key; the
// aggregations derive from it.
//
// If the state coalesces writes, the children get only the last update of each row, when the cache is flushed.
// Children that need old values get every update at once: they must see the table as lookups see it.
#pragma once

#include "platform/streams/operators/codecs.h"

namespace millrace::streams {

class StoredTable : public Operator {
 public:
  StoredTable(const Setup& setup, const Formats& formats, Emit emit = Emit::on_update);

  void process(const Event& event, size_t side) override;
  TableRow lookup(const Event& probe) override;
  void expect(std::span<const client::FetchedRecord> records) override;

 protected:
  /// Encodes the key for get() and put(). False: skip the event.
  bool prepare(Event& event) { return has_key(event) && keys_.encode(event); }
  /// The same without changing the event.
  bool prepare(const Event& event, ByteView& key) { return has_key(event) && keys_.bytes_of(event, key); }
  TableRow get(ByteView key, Window window);
  TableRow get(const Event& probe) { return get(probe.key_bytes, probe.window); }
  /// Stores the row, and forwards the update now or later.
  void put(const Event& update, const Event& cause);
  /// As put(), for an update that is `cause` with this key and window, and with `next` in place of `before`.
  void replace(const Event& cause, ByteView key, Window window, const TableRow& next, const Value& before);
  TableRow row_of(const StoreEntry& entry) { return {load(entry.value), entry.timestamp}; }
  /// Forwards a stored row with the position and headers of `cause`.
  void forward_entry(const StoreEntry& entry, const Event& cause);

  /// Whether an update can wait until the next flush.
  bool may_defer_updates() const { return !forwards_at_once_ || coalesces_; }
  /// As replace(), for an update that has waited, and so has no single cause.
  void replace_late(ByteView key, Window window, const TableRow& next, const Value& before);
  /// The size of the last row that was read.
  size_t loaded_bytes() const { return loaded_bytes_; }

  Value load(ByteView stored) {
    loaded_bytes_ = stored.size();
    return values_.load(stored);
  }

  // One of them is set.
  KeyValueStore* rows_ = nullptr;
  WindowStore* windows_ = nullptr;
  SessionStore* sessions_ = nullptr;

 private:
  bool store(ByteView key, Window window, const Value& row, int64_t timestamp_ms, int64_t cause_ms);
  bool has_key(const Event& event) {
    if (event.key.is_null()) count_dropped();
    return !event.key.is_null();
  }

  size_t loaded_bytes_ = 0;
  KeyCodec keys_;
  ValueCodec values_;
  bool forwards_at_once_;
  bool coalesces_ = false;
  std::array<StateStore::Probe, kExpectedMax> probes_{};
};

}  // namespace millrace::streams
