// The aggregations of a stream: by key, and by key and window. A row has the greatest timestamp of its records.
#include <algorithm>

#include "platform/streams/operators/aggregate_table.h"
#include "platform/streams/state/task_state.h"

namespace millrace::streams {
namespace {

class StreamAggregate : public AggregateTable {
 public:
  using AggregateTable::AggregateTable;

  void process(const Event& event, size_t) override {
    if (event.value.is_null()) return count_dropped();
    if (ByteView key; prepare(event, key)) add_to_row(event, key);
  }

 protected:
  void add_to_row(const Event& event, ByteView key) {
    if (OpenRow* open = find_open(key, event.window)) {
      open->state->add(event, context_);
      open->timestamp_ms = std::max(open->timestamp_ms, event.timestamp_ms);
      return;
    }
    const TableRow row = get(key, event.window);
    const int64_t known = problems();
    const TableRow next = added_to(row, event);
    if (problems() != known) return;
    replace(event, key, event.window, next, row.value);
    if (!row.value.is_null()) open_if_large(key, event.window, next);
  }

  TableRow added_to(const TableRow& row, const Event& event) {
    const Value state = row.value.is_null() ? aggregator_.initial(context_) : row.value;
    return {aggregator_.add(event, state, context_), std::max(event.timestamp_ms, row.timestamp_ms)};
  }
};

/// A window's anchor is the time by which its store orders it: the end of a session, else the start. The window
/// is closed when stream time is this far past the anchor.
int64_t open_duration_ms(const Windows& windows) {
  const bool includes_end = windows.kind == WindowKind::sliding || windows.kind == WindowKind::session;
  return windows.size_ms + windows.grace_ms + (includes_end ? 1 : 0);
}

/// Keeps the stream time and emits closed windows.
class WindowedAggregate : public StreamAggregate {
 public:
  WindowedAggregate(const Setup& setup, const Aggregation& aggregation)
      : StreamAggregate(setup, aggregation),
        size_ms_(node_.windows.size_ms),
        open_ms_(open_duration_ms(node_.windows)),
        emit_(aggregation.emit),
        rejects_late_(aggregation.rejects_late),
        seen_ms_(setup.graph.holds_time ? context_.add_clock(-1) : own_seen_ms_),
        stream_time_ms_(context_.add_clock(-1)) {}

  void process(const Event& event, size_t) final {
    if (event.value.is_null() && (aggregator_.needs_value || node_.windows.kind == WindowKind::sliding))
      return count_dropped();
    Event keyed = event;
    if (!prepare(keyed)) return;
    if (!std::exchange(started_, true)) find_expired();
    seen_ms_ = std::max(seen_ms_, event.timestamp_ms);
    // First, because the store can expire the closed windows when it gets a new one.
    advance(event);
    reported_late_ = false;
    add(keyed);
  }

  void advance_time() final { advance(Event{}); }

 protected:
  /// Adds the record to its windows; it may change `event.window`.
  virtual void add(Event& event) = 0;

  /// Call it before a window is written. Counts a late record if it is closed or has expired.
  bool admit(int64_t anchor_ms) {
    if (is_closed(anchor_ms) || anchor_ms <= expired_ms_) {
      ++context_.counts.late;
      if (rejects_late_ && is_closed(anchor_ms) && !std::exchange(reported_late_, true))
        context_.report(node_.name, too_late());
      return false;
    }
    next_to_close_ms_ = std::min(next_to_close_ms_, anchor_ms);
    return true;
  }

  const int64_t size_ms_;

 private:
  bool is_closed(int64_t anchor_ms) const { return anchor_ms <= stream_time_ms_ - open_ms_; }

  void advance(const Event& cause) {
    const int64_t first_open_ms = stream_time_ms_ - open_ms_ + 1;
    stream_time_ms_ = std::max(stream_time_ms_, std::min(seen_ms_, context_.time_limit));
    if (emit_ == Emit::on_close && is_closed(next_to_close_ms_)) emit_closed(first_open_ms, cause);
  }

  /// With at-least-once, the restored store can be ahead of the committed stream time, and so lack windows that
  /// look open. Their results are complete; a replay would replace them by those of single records.
  void find_expired() {
    scan_from(std::max(stream_time_ms_, seen_ms_) + 1, [&](const StoreEntry& entry) {
      expired_ms_ = std::max(expired_ms_, anchor_of(entry) - node_.windows.retention_ms);
      return true;
    });
  }

  void emit_closed(int64_t first_open_ms, const Event& cause) {
    close_rows(stream_time_ms_ - open_ms_);
    const int64_t from_ms = std::max(first_open_ms, next_to_close_ms_);
    next_to_close_ms_ = INT64_MAX;
    scan_from(from_ms, [&](const StoreEntry& entry) {
      if (!is_closed(anchor_of(entry))) {
        next_to_close_ms_ = anchor_of(entry);
        return false;
      }
      forward_entry(entry, cause);
      return true;
    });
  }

  int64_t anchor_of(const StoreEntry& entry) const { return sessions_ ? entry.end : entry.start; }

  void scan_from(int64_t from_ms, StoreVisitor visit) {
    if (sessions_) return sessions_->scan_all(from_ms, INT64_MAX, visit);
    windows_->scan_all(from_ms, INT64_MAX, visit);
  }

  const int64_t open_ms_;
  const Emit emit_;
  const bool rejects_late_;
  bool reported_late_ = false;  // the current record, which can be in many windows
  int64_t own_seen_ms_ = -1;
  int64_t& seen_ms_;  // the greatest timestamp; the stream time follows it up to the task's limit
  int64_t& stream_time_ms_;
  int64_t next_to_close_ms_ = 0;  // no open window has an earlier anchor
  int64_t expired_ms_ = -1;       // the restored store has dropped the windows up to this anchor
  bool started_ = false;
};

/// Also for tumbling windows, which advance by their size. Windows start at multiples of the advance.
class HoppingAggregate final : public WindowedAggregate {
 public:
  HoppingAggregate(const Setup& setup, const Aggregation& aggregation)
      : WindowedAggregate(setup, aggregation), task_state_(setup.state) {}

 private:
  /// The cache cannot be emptied during a record, and a restart would meet the same record again.
  static constexpr size_t kRecordStateBytesMax = 64 << 20;

  void add(Event& event) override {
    const int64_t advance_ms = node_.windows.advance_ms;
    const bool overlapping = advance_ms < size_ms_;
    // The quarter allows for the hash table of a large cache, which any record can make grow.
    const size_t cached_max = (overlapping ? task_state_.cached_bytes() / 4 * 5 : 0) + kRecordStateBytesMax;
    const int64_t earliest_ms = std::max<int64_t>(0, event.timestamp_ms - size_ms_ + advance_ms);
    if (earliest_ms < first_ms_ || earliest_ms >= first_ms_ + advance_ms)
      first_ms_ = earliest_ms / advance_ms * advance_ms;
    for (int64_t start_ms = first_ms_; start_ms <= event.timestamp_ms; start_ms += advance_ms) {
      if (overlapping && task_state_.cached_bytes() > cached_max)
        return context_.report(
            node_.name, Error(ErrorCode::limit_exceeded,
                              "the record's windows exceed 64 MiB; it is left out of the remaining ones"));
      if (!admit(start_ms)) continue;
      const Scratch scratch(*this);
      event.window = {start_ms, start_ms + size_ms_};
      add_to_row(event, event.key_bytes);
    }
  }

  const TaskState& task_state_;
  int64_t first_ms_ = 0;  // the start of the last record's first window, which saves a division
};

/// A record and all sessions within the gap become one session. The merged sessions get tombstones.
class SessionAggregate final : public WindowedAggregate {
 public:
  using WindowedAggregate::WindowedAggregate;

 private:
  void add(Event& event) override {
    const int64_t time_ms = event.timestamp_ms;
    if (OpenRow* open = find_open(event.key_bytes, {})) {
      if (extends_only(*open, event)) return extend(*open, event);
      close_row(event.key_bytes, {});
    }
    event.window = {time_ms, time_ms};
    neighbours_.clear();
    sessions_->scan(event.key_bytes, time_ms - size_ms_, time_ms + size_ms_, [&](const StoreEntry& entry) {
      neighbours_.push_back({{entry.start, entry.end}, row_of(entry).value});
      event.window = {std::min(event.window.start_ms, entry.start), std::max(event.window.end_ms, entry.end)};
      return true;
    });
    if (!admit(event.window.end_ms)) return;

    Value state = aggregator_.initial(context_);
    const int64_t known = problems();
    for (const Neighbour& session : neighbours_) {
      if (!session.state.is_null()) state = aggregator_.merge(state, session.state, context_);
    }
    state = aggregator_.add(event, state, context_);
    if (problems() != known) return;
    Value replaced;
    for (const Neighbour& session : neighbours_) {
      // As in Kafka Streams, only a session of one instant is updated without a tombstone.
      if (event.window.start_ms == event.window.end_ms) {
        replaced = session.state;
      } else {
        put_session(event.with_value({}), session.window, session.state);
      }
    }
    put_session(event.with_value(state), event.window, replaced);
    if (!neighbours_.empty()) open_if_large(event.key_bytes, event.window, {state, event.window.end_ms});
  }

  bool extends_only(const OpenRow& open, const Event& event) {
    const int64_t from_ms = event.timestamp_ms - size_ms_, to_ms = event.timestamp_ms + size_ms_;
    bool alone = open.window.end_ms >= from_ms && open.window.start_ms <= to_ms;
    sessions_->scan(event.key_bytes, from_ms, to_ms, [&](const StoreEntry& entry) {
      alone = alone && Window{entry.start, entry.end} == open.stored;
      return alone;
    });
    return alone;
  }

  void extend(OpenRow& open, const Event& event) {
    const Window grown{std::min(open.window.start_ms, event.timestamp_ms),
                       std::max(open.window.end_ms, event.timestamp_ms)};
    if (!admit(grown.end_ms)) return;
    const int64_t known = problems();
    open.state->add(event, context_);
    if (problems() != known) return;
    open.window = grown;
    open.timestamp_ms = grown.end_ms;
  }

  void put_session(const Event& event, Window window, Value old_state) {
    Event update = event;
    update.timestamp_ms = window.end_ms;
    update.window = window;
    update.old_value = old_state;
    update.headers = {};
    put(update, event);
  }

  struct Neighbour {
    Window window;
    Value state;
  };
  std::vector<Neighbour> neighbours_;
};

/// KIP-450: there is one window for each distinct set of records. A record at t defines its left window, which
/// ends at t, and its right window, which starts at t + 1 and exists only when it has a record. A new window
/// starts with the state of its neighbour, so the records themselves are not kept.
class SlidingAggregate final : public WindowedAggregate {
 public:
  using WindowedAggregate::WindowedAggregate;

 private:
  struct Pane {
    int64_t start_ms;
    TableRow row;
  };

  void add(Event& event) override {
    const int64_t time_ms = event.timestamp_ms;
    if (!admit(time_ms)) return;
    const int64_t left_ms = std::max<int64_t>(0, time_ms - size_ms_);
    inner_.clear();
    left_ = earlier_ = {};
    has_right_ = false;
    windows_->scan(event.key_bytes, std::max<int64_t>(0, left_ms - size_ms_), time_ms + 1,
                   ScanOrder::descending, [&](const StoreEntry& entry) {
                     if (entry.start > time_ms) {
                       has_right_ = true;
                     } else if (entry.start > left_ms) {
                       inner_.push_back({entry.start, row_of(entry)});
                     } else {
                       (entry.start == left_ms ? left_ : earlier_) = row_of(entry);
                     }
                     return entry.start >= left_ms;
                   });
    if (time_ms < size_ms_) return add_near_epoch(event);

    for (const Pane& pane : inner_) add_to(pane.start_ms, pane.row, event);
    if (exists(left_)) add_to(left_ms, left_, event);
    if (left_.timestamp_ms >= time_ms) return;  // a record with this timestamp has made the windows
    const int64_t previous_ms = (exists(earlier_) ? earlier_ : left_).timestamp_ms;
    const bool follows_previous = previous_ms >= 0 && previous_ms + 1 >= left_ms + (exists(left_) ? 1 : 0);
    const Value first = follows_previous ? open_after(previous_ms, event) : Value();
    if (!exists(left_)) {
      // The previous record's right window can be this same window.
      const TableRow inherited = previous_ms >= left_ms ? TableRow{earlier_.value} : TableRow{};
      write(left_ms, inherited, previous_ms + 1 == left_ms ? first : Value(), event);
    }
    if (!inner_.empty()) open_right(inner_.front().row, event);
  }

  /// No window starts before 0, so the records before the end of the first window share it as their left one.
  void add_near_epoch(Event& event) {
    for (size_t i = inner_.size(); i-- > 0;) add_to(inner_[i].start_ms, inner_[i].row, event);
    open_right(inner_.empty() ? left_ : inner_.front().row, event);
    if (exists(left_) && left_.timestamp_ms < event.timestamp_ms) open_after(left_.timestamp_ms, event);
    add_to(0, left_, event);
  }

  /// Makes the right window of the previous record, if `event` is its first record. Returns its state.
  Value open_after(int64_t previous_ms, Event& event) {
    for (const Pane& pane : inner_) {
      if (pane.start_ms == previous_ms + 1) return {};
    }
    return write(previous_ms + 1, {}, {}, event);
  }

  /// Makes the right window of a record that is out of order from the latest window that contains the record.
  void open_right(TableRow latest, const Event& event) {
    if (has_right_ || latest.timestamp_ms <= event.timestamp_ms) return;
    Event update = event.with_value(latest.value);
    update.old_value = {};
    update.window = {event.timestamp_ms + 1, event.timestamp_ms + 1 + size_ms_};
    update.timestamp_ms = latest.timestamp_ms;
    put(update, event);
  }

  void add_to(int64_t start_ms, TableRow row, Event& event) {
    const Scratch scratch(*this);
    write(start_ms, row, row.value, event);
  }

  /// Sets an open window to `base` plus the record, and returns that state.
  Value write(int64_t start_ms, TableRow base, Value old_state, Event& event) {
    if (!admit(start_ms)) return {};
    event.window = {start_ms, start_ms + size_ms_};
    const TableRow next = added_to(base, event);
    Event update = event.with_value(next.value);
    update.timestamp_ms = next.timestamp_ms;
    update.old_value = old_state;
    put(update, event);
    return update.value;
  }

  static bool exists(TableRow row) { return row.timestamp_ms >= 0; }

  // The windows around the current record, before it was added.
  std::vector<Pane> inner_;  // those that contain it and start after its left window, latest first
  TableRow left_;
  TableRow earlier_;  // the latest one that ends before it
  bool has_right_ = false;
};

/// Checks the windows, and sets their advance and retention.
Windows completed_windows(Graph& graph, Windows windows, Emit emit) {
  graph.require_durations({windows.size_ms, windows.grace_ms, windows.retention_ms});
  graph.require(windows.size_ms > 0, "the size of a window must be positive");
  if (windows.kind != WindowKind::hopping) windows.advance_ms = windows.size_ms;
  graph.require(windows.advance_ms > 0 && windows.advance_ms <= windows.size_ms,
                "a window must advance by more than 0 and at most its size");
  if (!graph.status) return windows;
  graph.require(windows.size_ms / windows.advance_ms <= kWindowsPerRecordMax,
                "a record would be in too many windows; advance by more");
  const int64_t needed_ms =
      windows.size_ms * (windows.kind == WindowKind::sliding ? 2 : 1) + windows.grace_ms;
  windows.retention_ms =
      std::max({windows.retention_ms, needed_ms, emit == Emit::on_close ? open_duration_ms(windows) : 0});
  return windows;
}

}  // namespace

Table TopologyBuilder::aggregate(Stream input, const Aggregation& aggregation) {
  const WindowKind kind = aggregation.windows.kind;
  const Stream keyed =
      partitioned_by_key(input, aggregation.store.name, {aggregation.store.formats.key, aggregation.input});
  const size_t node = graph_->add("AGGREGATE", {keyed.node},
                                  kind == WindowKind::none      ? maker<StreamAggregate>(aggregation)
                                  : kind == WindowKind::session ? maker<SessionAggregate>(aggregation)
                                  : kind == WindowKind::sliding ? maker<SlidingAggregate>(aggregation)
                                                                : maker<HoppingAggregate>(aggregation));
  if (kind == WindowKind::none) {
    graph_->require(aggregation.emit == Emit::on_update, "only windows can be emitted on close");
  } else {
    Windows& windows = graph_->nodes[node].windows;
    graph_->require(windows.kind == WindowKind::none,
                    "a windowed stream needs a new key before it gets new windows");
    graph_->require(kind != WindowKind::session || aggregation.aggregator().merge,
                    "session windows need a merge function");
    windows = completed_windows(*graph_, aggregation.windows, aggregation.emit);
    graph_->nodes[node].timed_by_end = kind == WindowKind::session;
  }
  graph_->add_table_store(node, aggregation.store, aggregation.emit == Emit::on_close);
  return {node};
}

}  // namespace millrace::streams
