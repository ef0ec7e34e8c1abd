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

TableRow StoredTable::lookup(const Event& probe) {
  Event keyed = probe;
  return !keyed.key.is_null() && keys_.encode(keyed) ? get(keyed) : TableRow{};
}

bool StoredTable::prepare(Event& event) {
  if (!event.key.is_null()) return keys_.encode(event);
  count_dropped();
  return false;
}

TableRow StoredTable::get(const Event& probe) {
  const auto [start_ms, end_ms] = probe.window;
  const std::optional<StoredValue> found = rows_      ? rows_->get(probe.key_bytes)
                                           : windows_ ? windows_->get(probe.key_bytes, start_ms)
                                                      : sessions_->get(probe.key_bytes, start_ms, end_ms);
  if (!found) return {};
  return {values_.load(found->value), node_.timed_by_end ? end_ms : found->timestamp};
}

void StoredTable::put(const Event& update, const Event& cause) {
  OptionalBytes value;
  if (context_.failed() || !values_.encode(update.value, value)) return;
  // Kafka Streams logs tombstones and sessions with the timestamp of the input.
  const int64_t time_ms = (value && !node_.timed_by_end ? update : cause).timestamp_ms;
  if (rows_) {
    rows_->put(update.key_bytes, value, time_ms);
  } else if (windows_) {
    windows_->put(update.key_bytes, update.window.start_ms, value, time_ms);
  } else {
    sessions_->put(update.key_bytes, update.window.start_ms, update.window.end_ms, value, time_ms);
  }
  if (forwards_at_once_) forward(update);
}

void StoredTable::forward_entry(const StoreEntry& entry, const Event& cause) {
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
