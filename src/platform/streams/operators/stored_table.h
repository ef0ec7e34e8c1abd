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

 protected:
  /// Encodes the key for get() and put(). False: skip the event.
  bool prepare(Event& event);
  TableRow get(const Event& probe);
  /// Stores the row, and forwards the update now or later.
  void put(const Event& update, const Event& cause);
  TableRow row_of(const StoreEntry& entry) { return {values_.load(entry.value), entry.timestamp}; }
  /// Forwards a stored row with the position and headers of `cause`.
  void forward_entry(const StoreEntry& entry, const Event& cause);

  // One of them is set.
  KeyValueStore* rows_ = nullptr;
  WindowStore* windows_ = nullptr;
  SessionStore* sessions_ = nullptr;

 private:
  KeyCodec keys_;
  ValueCodec values_;
  bool forwards_at_once_;
};

}  // namespace millrace::streams
