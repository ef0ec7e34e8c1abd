#include "platform/streams/operators/stored_table.h"

#include "base/saturating.h"
#include "platform/streams/state/task_state.h"

namespace millrace::streams {

StoredTable::StoredTable(const Setup& setup, const Formats& formats, Emit emit)
    : Operator(setup),
      keys_(setup, formats.key, setup.changelog()),
      values_(setup, formats.value, setup.changelog()),
      forwards_at_once_(emit == Emit::on_update && !node_.children.empty()) {
  StateStore* store = nullptr;
  if (node_.windows.kind == WindowKind::none) {
    store = rows_ = &setup.state.key_value(setup.store());
  } else if (node_.windows.kind == WindowKind::session) {
    store = sessions_ = &setup.state.session(setup.store());
  } else {
    store = windows_ = &setup.state.window(setup.store());
  }
  coalesces_ = store->on_flush(nullptr);
  // If the store coalesces updates, only the last one of a key is forwarded, when the cache is flushed. The
  // old values in between are gone by then, so a table that sends them forwards each update at once.
  if (forwards_at_once_ && !node_.sends_old_values) {
    forwards_at_once_ = !store->on_flush([this](const StoreEntry& entry) { forward_entry(entry, Event{}); });
  }
}

void StoredTable::process(const Event& event, size_t) {
  Event update = event;
  if (!prepare(update)) return;
  if (node_.sends_old_values) update.old_value = get(update).value;
  put(update, event);
}

[[gnu::flatten]] TableRow StoredTable::lookup(const Event& probe) {
  ByteView key;
  return !probe.key.is_null() && keys_.bytes_of(probe, key) ? get(key, probe.window) : TableRow{};
}

// The guess is that the key's bytes are stored as they are, and that the record's timestamp is its time.
void StoredTable::expect(std::span<const client::FetchedRecord> records) {
  if (sessions_ || node_.windows.kind == WindowKind::sliding) return;
  size_t count = 0;
  const int64_t time_ms = records.empty() ? 0 : std::max<int64_t>(records.back().timestamp_ms, 0);
  const int64_t start_ms = windows_ ? time_ms - time_ms % std::max<int64_t>(node_.windows.advance_ms, 1) : 0;
  for (const client::FetchedRecord& record : records) {
    if (record.key) probes_[count++] = {{record.key->data(), record.key->size()}, start_ms};
  }
  (rows_ ? static_cast<StateStore*>(rows_) : windows_)->prefetch({probes_.data(), count});
}

[[gnu::flatten]] TableRow StoredTable::get(ByteView key, Window window) {
  const auto [start_ms, end_ms] = window;
  const std::optional<StoredValue> found = rows_      ? rows_->get(key)
                                           : windows_ ? windows_->get(key, start_ms)
                                                      : sessions_->get(key, start_ms, end_ms);
  if (!found) return {};
  return {load(found->value), node_.timed_by_end ? end_ms : found->timestamp};
}

void StoredTable::put(const Event& update, const Event& cause) {
  if (store(update.key_bytes, update.window, update.value, update.timestamp_ms, cause.timestamp_ms) &&
      forwards_at_once_)
    forward(update);
}

[[gnu::flatten]] void StoredTable::replace(const Event& cause, ByteView key, Window window,
                                           const TableRow& next, const Value& before) {
  if (!store(key, window, next.value, next.timestamp_ms, cause.timestamp_ms) || !forwards_at_once_) return;
  Event update = cause.with_value(next.value);
  update.timestamp_ms = next.timestamp_ms;
  update.window = window;
  update.old_value = before;
  forward(update);
}

void StoredTable::replace_late(ByteView key, Window window, const TableRow& next, const Value& before) {
  Event cause{};
  cause.timestamp_ms = next.timestamp_ms;
  if (!forwards_at_once_ || keys_.load(key, cause)) replace(cause, key, window, next, before);
}

bool StoredTable::store(ByteView key, Window window, const Value& row, int64_t timestamp_ms,
                        int64_t cause_ms) {
  OptionalBytes value;
  if (context_.failed() || !values_.encode(row, value)) return false;
  // Kafka Streams logs tombstones and sessions with the timestamp of the input.
  const int64_t time_ms = value && !node_.timed_by_end ? timestamp_ms : cause_ms;
  if (rows_) {
    rows_->put(key, value, time_ms);
  } else if (windows_) {
    windows_->put(key, window.start_ms, value, time_ms);
  } else {
    sessions_->put(key, window.start_ms, window.end_ms, value, time_ms);
  }
  return true;
}

[[gnu::flatten]] void StoredTable::forward_entry(const StoreEntry& entry, const Event& cause) {
  const Scratch scratch(*this);
  Event update = cause.with_value(entry.deleted ? Value() : values_.load(entry.value));
  if (!keys_.load(entry.key, update)) return;
  update.old_value = {};
  update.timestamp_ms = node_.timed_by_end ? entry.end : entry.timestamp;
  update.window = {entry.start, windows_ ? saturating_add(entry.start, node_.windows.size_ms) : entry.end};
  forward(update);
}

Table TopologyBuilder::to_table(Stream input, const Materialized& store) {
  const Stream keyed = partitioned_by_key(input, store.name, store.formats);
  const size_t node = graph_->add("TABLE", {keyed.node}, maker<StoredTable>(store.formats));
  graph_->add_table_store(node, store);
  return {node};
}

Table TopologyBuilder::materialize(Table input, const Materialized& store) {
  const Table result = to_table(Stream{input.node}, store);
  graph_->nodes[result.node].derived = true;
  return result;
}

}  // namespace millrace::streams
