#include "platform/streams/table_reader.h"

#include <algorithm>

#include "base/saturating.h"
#include "platform/streams/graph.h"
#include "platform/streams/state/task_state.h"

namespace millrace::streams {

TableReader::TableReader(const Topology& topology, StoreLocation location, TableQuery query)
    : store_(location.store), query_(std::move(query)) {
  const size_t changelog = topology.sub_topologies[location.sub_topology].changelogs[location.store];
  for (const Graph::Store& store : topology.graph->stores) {
    if (store.changelog != changelog) continue;
    const ProcessorNode& node = topology.graph->nodes[store.node];
    window_size_ms_ = node.windows.size_ms;
    timed_by_end_ = node.timed_by_end;
  }
}

Result<bool> TableReader::read(TaskState& state, StoreVisitor visit, size_t entries_max) {
  const StoreKind kind = state.specs()[store_].kind;
  size_t examined = 0;
  bool wants_more = true;
  const auto examine = [&](StoreEntry entry) {
    if (kind == StoreKind::window) entry.end = saturating_add(entry.start, window_size_ms_);
    if (timed_by_end_) entry.timestamp = entry.end;
    if (query_.key) {
      const std::pair place(entry.end, entry.start);
      if (place <= last_window_) return true;
      last_window_ = place;
    }
    const bool selected = kind == StoreKind::key_value ||
                          (entry.start >= query_.start_min_ms && entry.start <= query_.start_max_ms &&
                           entry.end >= query_.end_min_ms && entry.end <= query_.end_max_ms);
    wants_more = (!selected || visit(entry)) && ++examined < entries_max;
    return wants_more;
  };
  if (kind == StoreKind::key_value) scan_keys(state.key_value(store_), examine);
  if (kind == StoreKind::window) scan_windows(state.window(store_), examine);
  if (kind == StoreKind::session) scan_sessions(state.session(store_), examine);
  TRY(state.status());
  return wants_more;
}

void TableReader::scan_keys(KeyValueStore& store, StoreVisitor visit) {
  if (query_.key) {
    if (const auto row = store.get(*query_.key)) visit({*query_.key, row->value, row->timestamp});
    return;
  }
  const Bytes from = std::max(resume_, query_.from_key);
  store.scan(from, query_.to_key, [&](const StoreEntry& entry) {
    if (visit(entry)) return true;
    resume_ = to_bytes(entry.key);
    resume_.push_back(0);  // the least key after it
    return false;
  });
}

void TableReader::scan_windows(WindowStore& store, StoreVisitor visit) {
  const int64_t from_ms =
      std::max({int64_t{0}, query_.start_min_ms, saturating_add(query_.end_min_ms, -window_size_ms_),
                last_window_.second});
  const int64_t to_ms = std::min(query_.start_max_ms, saturating_add(query_.end_max_ms, -window_size_ms_));
  if (from_ms > to_ms) return;
  if (query_.key) return store.scan(*query_.key, from_ms, to_ms, ScanOrder::ascending, visit);
  store.scan_all(from_ms, to_ms, visit, &resume_);
}

void TableReader::scan_sessions(SessionStore& store, StoreVisitor visit) {
  const int64_t from_ms = std::max({int64_t{0}, query_.start_min_ms, query_.end_min_ms, last_window_.first});
  if (from_ms > query_.end_max_ms) return;
  if (query_.key) return store.scan(*query_.key, from_ms, query_.start_max_ms, visit);
  store.scan_all(from_ms, query_.end_max_ms, visit, &resume_);
}

}  // namespace millrace::streams
