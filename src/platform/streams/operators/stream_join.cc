// The join of two streams. Each side keeps its records in a window store, where the other side finds them.
// A left or outer join also keeps the records without a partner until their window closes, in Kafka Streams' layout:
//
//   key     timestamp i64 | 1 for left, 0 for right | key
//   value   1 | count i32 | for each record: size i32 of the rest | 1 for left, 0 for right | value
//
// With Graph::holds_time that store has one mark for all records of a key and a time, so that no list grows:
//
//   key     1 for left, 0 for right | timestamp i64 | key
//   value   1 | the value of the only record          0, if there are several; they are read from the window store
#include <algorithm>

#include "platform/streams/operators/codecs.h"
#include "platform/streams/state/task_state.h"

namespace millrace::streams {
namespace {

class StreamJoin final : public Operator {
 public:
  StreamJoin(const Setup& setup, const Join& how, const JoinWindow& window)
      : Operator(setup),
        keys_(setup, how.left.key, setup.changelog()),
        sides_{{setup.state.window(setup.store(kLeft)),
                ValueCodec(setup, how.left.value, setup.changelog(kLeft)), window.after_ms,
                how.kind != JoinKind::inner},
               {setup.state.window(setup.store(kRight)),
                ValueCodec(setup, how.right.value, setup.changelog(kRight)), window.before_ms,
                how.kind == JoinKind::outer}},
        unjoined_(node_.stores.size() > 2 ? &setup.state.key_value(setup.store(2)) : nullptr),
        joiner_(how.joiner()),
        grace_ms_(window.grace_ms),
        late_ms_(window.late_ms),
        stream_time_ms_(context_.add_clock(-1)),
        trigger_ms_(context_.add_clock(kTimeMsMax)),
        marks_(setup.graph.holds_time) {
    if (!marks_) return;
    seen_ms_ = &context_.add_clock(-1);
    for (Side& side : sides_) side.first_marked_ms = &context_.add_clock(kTimeMsMax);
  }

  void advance_time() override {
    if (marks_) advance(Event{});
  }

  void process(const Event& input, size_t side) override {
    Side& own = sides_[side];
    const int64_t time_ms = input.timestamp_ms;
    *seen_ms_ = std::max(*seen_ms_, time_ms);
    if (marks_) advance(input);
    if (input.key.is_null()) {
      return own.outer && !input.value.is_null() ? send_joined(input, side, {}) : count_dropped();
    }
    Event event = input;
    OptionalBytes value;
    if (!keys_.encode(event) || !own.values.encode(event.value, value)) return;
    const ByteView key = keys_.with_window(event.key_bytes, event.window);
    if (value) {
      if (late_ms_ > 0 && is_closed(time_ms + late_ms_, side)) return context_.report(node_.name, too_late());
      if (unjoined_ && !marks_ && time_ms == stream_time_ms_ && is_closed(trigger_ms_, side))
        release_closed(event);
      const bool alone = !join_partners(event, key, side) && own.outer;
      if (alone && unjoined_ && !is_closed(time_ms, side)) {
        marks_ ? mark(key, *value, time_ms, side) : hold(key, *value, time_ms, side);
      } else if (alone) {
        send_joined(event, side, {});
      }
    } else {
      count_dropped();
    }
    own.records.put(key, time_ms, value, time_ms);  // a null value only advances the store's time
  }

 private:
  static constexpr size_t kKeyHeadBytes = 9;
  static constexpr size_t kListHeadBytes = 5;
  static constexpr size_t kItemHeadBytes = 5;

  struct Side {
    WindowStore& records;
    ValueCodec values;
    int64_t ahead_ms;                    // how much later a partner can be
    bool outer;                          // whether a record without a partner is a result
    int64_t* first_marked_ms = nullptr;  // no mark is earlier
  };

  bool is_closed(int64_t time_ms, size_t side) const {
    return time_ms < stream_time_ms_ - sides_[side].ahead_ms - grace_ms_;
  }

  void send_joined(const Event& event, size_t side, Value partner) {
    forward(event.with_value(side == kLeft ? joiner_(event, partner, context_)
                                           : joiner_(event.with_value(partner), event.value, context_)));
  }

  /// Returns whether there was a partner.
  bool join_partners(const Event& event, ByteView key, size_t side) {
    Side& other = sides_[1 - side];
    bool found = false;
    const auto visit = [&](const StoreEntry& entry) {
      const Scratch scratch(*this);
      const Value partner = other.values.load(entry.value);
      if (partner.is_null()) return true;
      found = true;
      if (unjoined_ && other.outer && (!marks_ || entry.start >= *other.first_marked_ms)) {
        const ByteView held = unjoined_key(key, entry.start, 1 - side);
        if (unjoined_->get(held)) unjoined_->put(held, std::nullopt, event.timestamp_ms);
      }
      Event pair = event;
      pair.timestamp_ms = std::max(event.timestamp_ms, entry.start);
      send_joined(pair, side, partner);
      return true;
    };
    other.records.scan(key, std::max<int64_t>(0, event.timestamp_ms - other.ahead_ms),
                       event.timestamp_ms + sides_[side].ahead_ms, ScanOrder::ascending, visit);
    return found;
  }

  static std::array<uint8_t, 1> flag_of(size_t side) { return big_endian<uint8_t>(side == kLeft); }

  static uint32_t count_in(ByteView list) {
    return list.size() < kListHeadBytes ? 0 : load_be<uint32_t>(&list[1]);
  }

  ByteView unjoined_key(ByteView key, int64_t time_ms, size_t side) {
    if (marks_) return concatenate(context_, {flag_of(side), big_endian(time_ms), key});
    return concatenate(context_, {big_endian(time_ms), flag_of(side), key});
  }

  /// Call it before the record is in its window store.
  void mark(ByteView key, ByteView value, int64_t time_ms, size_t side) {
    bool is_first = true;
    sides_[side].records.scan(key, time_ms, time_ms, ScanOrder::ascending, [&](const StoreEntry&) {
      is_first = false;
      return false;
    });
    unjoined_->put(unjoined_key(key, time_ms, side),
                   concatenate(context_, {big_endian<uint8_t>(is_first), is_first ? value : ByteView()}),
                   time_ms);
    *sides_[side].first_marked_ms = std::min(*sides_[side].first_marked_ms, time_ms);
  }

  void advance(const Event& cause) {
    stream_time_ms_ = std::max(stream_time_ms_, std::min(*seen_ms_, context_.time_limit));
    for (const size_t side : {kLeft, kRight}) {
      if (is_closed(*sides_[side].first_marked_ms, side)) release_marked(side, cause);
    }
  }

  void release_marked(size_t side, const Event& cause) {
    int64_t& first_ms = *sides_[side].first_marked_ms;
    std::array<uint8_t, kKeyHeadBytes> from{flag_of(side)[0]};
    store_be(&from[1], std::exchange(first_ms, kTimeMsMax));
    const auto to = big_endian<uint8_t>(from[0] + 1);
    unjoined_->scan(from, to, [&](const StoreEntry& entry) {
      const int64_t time_ms = entry.key.size() < kKeyHeadBytes ? -1 : load_be<int64_t>(&entry.key[1]);
      if (!is_valid_time(time_ms)) return true;
      if (!is_closed(time_ms, side)) {
        first_ms = time_ms;
        return false;
      }
      const Scratch scratch(*this);
      const ByteView held = concatenate(context_, {entry.key});
      const ByteView content = concatenate(context_, {entry.value});
      unjoined_->put(held, std::nullopt, stream_time_ms_);
      Event event = cause;
      event.timestamp_ms = time_ms;
      ByteView key = held.subspan(kKeyHeadBytes);
      if (!keys_.take_window(key, event.window) || !keys_.load(key, event)) return true;
      const auto send = [&](const StoreEntry& alone) {
        event.value = sides_[side].values.load(alone.value);
        if (!event.value.is_null()) send_joined(event, side, {});
        return true;
      };
      if (!content.empty() && content[0] == 1) return send({.value = content.subspan(1)});
      sides_[side].records.scan(held.subspan(kKeyHeadBytes), time_ms, time_ms, ScanOrder::ascending, send);
      return true;
    });
  }

  void hold(ByteView key, ByteView value, int64_t time_ms, size_t side) {
    const ByteView held = unjoined_key(key, time_ms, side);
    uint32_t count = 1;
    ByteView items;
    if (const auto list = unjoined_->get(held); list && count_in(list->value) > 0) {
      count += count_in(list->value);
      items = list->value.subspan(kListHeadBytes);
    }
    const auto size = static_cast<uint32_t>(value.size() + 1);
    unjoined_->put(held,
                   concatenate(context_, {big_endian<uint8_t>(1), big_endian(count), items, big_endian(size),
                                          flag_of(side), value}),
                   time_ms);
    trigger_ms_ = std::min(trigger_ms_, time_ms);
  }

  /// Sends the held records whose window has closed, in the order of time. The scan ends one record after both sides have
  /// shown an open window. As in Kafka Streams, the next one is due when the last record that it saw is closed.
  void release_closed(const Event& cause) {
    trigger_ms_ = kTimeMsMax;
    bool seen_open[2] = {false, false};
    unjoined_->scan({}, std::nullopt, [&](const StoreEntry& entry) {
      if (entry.key.size() < kKeyHeadBytes) return true;
      const auto time_ms = load_be<int64_t>(entry.key.data());
      if (!is_valid_time(time_ms)) return false;
      trigger_ms_ = time_ms;
      if (seen_open[kLeft] && seen_open[kRight]) return false;
      const size_t side = entry.key[kKeyHeadBytes - 1] == 1 ? kLeft : kRight;
      if (is_closed(time_ms, side)) {
        release(entry, time_ms, side, cause);
        return true;
      }
      seen_open[side] = true;
      return !seen_open[1 - side] || count_in(entry.value) == 1;
    });
  }

  void release(const StoreEntry& entry, int64_t time_ms, size_t side, const Event& cause) {
    const Scratch scratch(*this);
    const ByteView held = concatenate(context_, {entry.key});
    ByteView items =
        concatenate(context_, {entry.value.subspan(std::min(kListHeadBytes, entry.value.size()))});
    unjoined_->put(held, std::nullopt, cause.timestamp_ms);
    Event event = cause;
    event.timestamp_ms = time_ms;
    ByteView key = held.subspan(kKeyHeadBytes);
    if (!keys_.take_window(key, event.window) || !keys_.load(key, event)) return;
    while (items.size() >= kItemHeadBytes) {
      const size_t size = size_t{load_be<uint32_t>(items.data())} - 1;
      items = items.subspan(kItemHeadBytes);
      if (size > items.size()) return report_malformed();
      if (sides_[side].values.decode(items.first(size), event.value)) send_joined(event, side, {});
      items = items.subspan(size);
    }
  }

  KeyCodec keys_;
  Side sides_[2];
  KeyValueStore* unjoined_;  // null for an inner or eager join
  Joiner joiner_;
  const int64_t grace_ms_;
  const int64_t late_ms_;
  int64_t& stream_time_ms_;
  int64_t& trigger_ms_;  // release_closed() runs when a record of this time is closed
  const bool marks_;
  int64_t* seen_ms_ =
      &stream_time_ms_;  // the greatest timestamp; the stream time follows it up to the task's limit
};

}  // namespace

Stream TopologyBuilder::join(Stream left, Stream right, const Join& how, JoinWindow window) {
  graph_->require_durations({window.before_ms, window.after_ms, window.grace_ms, window.late_ms});
  if (!graph_->status) return left;
  left = partitioned_by_key(left, how.name + "-left", how.left);
  right = partitioned_by_key(right, how.name + "-right", how.right);
  graph_->join_keys(left.node, right.node);
  const size_t node = graph_->add("STREAM-JOIN", {left.node, right.node}, maker<StreamJoin>(how, window));
  const bool inner = how.kind == JoinKind::inner;
  const bool outer = how.kind == JoinKind::outer;
  graph_->nodes[node].needs_null_keys = !inner;
  // A marked record is still needed when its window has just closed.
  const int64_t longer_ms = std::max<int64_t>(window.late_ms, graph_->holds_time ? 1 : 0);
  const auto add_side = [&](const char* suffix, const Formats& formats) {
    graph_->add_store(node,
                      {.name = how.name + suffix,
                       .kind = StoreKind::window,
                       .retention_ms = window.before_ms + window.after_ms + window.grace_ms + longer_ms,
                       .retain_duplicates = true,
                       .reach_ms = window.before_ms + window.after_ms + 1},
                      formats);
  };
  add_side(outer ? "-outer-this-join-store" : "-this-join-store", how.left);
  add_side(inner ? "-other-join-store" : "-outer-other-join-store", how.right);
  if (!inner && !window.eager) {
    graph_->add_store(node,
                      {.name = how.name + (outer ? "-outer-shared-join-store" : "-left-shared-join-store")},
                      how.left);
  }
  return {node};
}

}  // namespace millrace::streams
