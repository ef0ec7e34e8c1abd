#include "platform/streams/operators/aggregate_table.h"

namespace millrace::streams {

AggregateTable::AggregateTable(const Setup& setup, const Aggregation& aggregation)
    : StoredTable(setup, aggregation.store.formats, aggregation.emit),
      aggregator_(aggregation.aggregator()),
      can_open_(aggregator_.open && may_defer_updates() && aggregation.windows.kind != WindowKind::sliding) {}

AggregateTable::OpenRow* AggregateTable::search(ByteView key, Window window) {
  const auto found = open_rows_.find(place_of(key, window));
  return found == open_rows_.end() ? nullptr : &found->second;
}

void AggregateTable::open_row(ByteView key, Window window, const TableRow& row) {
  if (row.value.is_null()) return;
  OpenRow& open =
      open_rows_[place_of(key, window)] = {aggregator_.open(row.value), window, window, row.timestamp_ms};
  if (node_.sends_old_values) open.sent = open.memory.clone(row.value);
}

void AggregateTable::write_back(ByteView key, OpenRow& row) {
  if (row.window != row.stored)
    replace_late(key, row.stored, {{}, row.timestamp_ms}, std::exchange(row.sent, {}));
  replace_late(key, row.window, {row.state->state(context_), row.timestamp_ms}, row.sent);
}

void AggregateTable::close_row(ByteView key, Window window) {
  if (const auto closed = open_rows_.extract(place_of(key, window))) write_back(key, closed.mapped());
}

void AggregateTable::close_rows(int64_t anchor_ms) {
  for (auto at = open_rows_.begin(); at != open_rows_.end() && at->first.first <= anchor_ms;) {
    if (sessions_ && at->second.stored.end_ms > anchor_ms) {
      ++at;
      continue;
    }
    const Scratch scratch(*this);
    write_back(as_bytes(at->first.second), at->second);
    at = open_rows_.erase(at);
  }
}

}  // namespace millrace::streams
