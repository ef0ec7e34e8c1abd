// The table of a source with a Placement. The records of one key can come from several partitions, and in any order.
// A second store has what the rows do not say:
//
//   0 | until i64 | key                 the versions, in the order in which they are removed
//   1 | size i32 | key | until i64      a version: 1 and the row that the key had before that time, or 0 if it had none
//   2 | key                             the partition (i32) of its last record, if that is another one or a tombstone
//   3 | number i64                      the key of one of the latest tombstones
#include "platform/streams/operators/stored_table.h"
#include "platform/streams/state/task_state.h"

namespace millrace::streams {
namespace {

class PlacedTable final : public StoredTable {
 public:
  PlacedTable(const Setup& setup, const Formats& formats, bool versioned)
      : StoredTable(setup, formats),
        notes_(setup.state.key_value(setup.store(1))),
        partition_(setup.partition),
        versioned_(versioned),
        has_guests_(context_.add_clock(0)),
        tombstones_(context_.add_clock(0)),
        latest_version_ms_(context_.add_clock(-1)),
        horizon_ms_(context_.add_clock(-1)) {}

  void process(const Event& event, size_t) override {
    Event update = event;
    if (!prepare(update) || !admit(update)) return;
    if (versioned_) keep_version(update);
    if (node_.sends_old_values) update.old_value = get(update).value;
    put(update, event);
  }

  TableRow lookup(const Event& probe) override {
    TableRow row = StoredTable::lookup(probe);
    looked_up_ms_ = std::max(looked_up_ms_, probe.timestamp_ms);
    const int64_t time_ms = std::max(probe.timestamp_ms, horizon_ms_);
    if (time_ms >= latest_version_ms_ || probe.key.is_null()) return row;
    if (!row.value.is_null() && row.timestamp_ms <= time_ms) return row;
    if (ByteView key; prepare(probe, key)) {
      scan_versions(key, time_ms, [&](const StoreEntry& version) {
        row.value = version.value.size() > 1 ? load(version.value.subspan(1)) : Value();
        return false;
      });
    }
    return row;
  }

 private:
  static constexpr std::array<uint8_t, 1> kByTime{0}, kVersion{1}, kOrigin{2}, kTombstone{3};
  /// An older record from another partition cannot bring back a key that is among so many deleted ones.
  static constexpr int64_t kTombstonesKept = 100'000;
  /// Versions stay for the records of the stream that other tasks still have to move here.
  static constexpr int64_t kVersionsKeptMs = 24 * 3'600'000;

  /// False if another partition had a later record of the key. Within a partition the offsets decide.
  bool admit(const Event& update) {
    const bool is_guest = update.partition != partition_;
    if (is_guest) has_guests_ = 1;
    if (has_guests_ == 0 && !update.value.is_null()) return true;

    const ByteView note = concatenate(context_, {kOrigin, update.key_bytes});
    int32_t last_partition = partition_;
    int64_t last_ms = -1;
    if (const auto last = notes_.get(note); last && last->value.size() == sizeof(last_partition)) {
      last_partition = load_be<int32_t>(last->value.data());
      last_ms = last->timestamp;
    }
    if (last_partition != update.partition) {
      const std::optional<StoredValue> row = rows_->get(update.key_bytes);
      if (update.timestamp_ms < (row ? row->timestamp : last_ms)) return false;
    }
    if (update.value.is_null() || last_partition != update.partition)
      notes_.put(note, big_endian(update.partition), update.timestamp_ms);
    if (update.value.is_null()) remember_tombstone(update);
    return true;
  }

  void remember_tombstone(const Event& update) {
    const ByteView place = concatenate(context_, {kTombstone, big_endian(tombstones_++ % kTombstonesKept)});
    if (const auto oldest = notes_.get(place)) {
      const int64_t deleted_ms = oldest->timestamp;
      const ByteView note = concatenate(context_, {kOrigin, oldest->value});
      const auto origin = notes_.get(note);
      if (origin && origin->timestamp == deleted_ms && !rows_->get(note.subspan(1)))
        notes_.put(note, std::nullopt, update.timestamp_ms);
    }
    notes_.put(place, update.key_bytes, update.timestamp_ms);
  }

  /// The first row of a key has no version before it, and so also counts for all earlier times.
  void keep_version(const Event& update) {
    const bool needed = context_.stream_has_records();
    const int64_t horizon_ms = needed ? looked_up_ms_ - kVersionsKeptMs : latest_version_ms_;
    if (horizon_ms > horizon_ms_) {
      horizon_ms_ = horizon_ms;
      has_expired_ = true;
    }
    if (has_expired_ && latest_version_ms_ >= 0) remove_some_expired(update.timestamp_ms);
    if (!needed || update.timestamp_ms <= horizon_ms_) return;

    ByteView version;
    if (const auto row = rows_->get(update.key_bytes)) {
      version = concatenate(context_, {big_endian<uint8_t>(1), row->value});
    } else if (latest_version_ms_ > horizon_ms_) {
      scan_versions(update.key_bytes, horizon_ms_, [&](const StoreEntry&) {
        version = concatenate(context_, {big_endian<uint8_t>(0)});
        return false;
      });
    }
    if (version.empty()) return;
    const ByteView place = version_key(update.key_bytes, update.timestamp_ms);
    if (notes_.get(place)) return;  // the row that it replaces has not lasted a millisecond
    notes_.put(place, version, update.timestamp_ms);
    notes_.put(concatenate(context_, {kByTime, big_endian(update.timestamp_ms), update.key_bytes}), kByTime,
               update.timestamp_ms);
    latest_version_ms_ = std::max(latest_version_ms_, update.timestamp_ms);
  }

  /// More than an update can add.
  void remove_some_expired(int64_t now_ms) {
    constexpr size_t kHeadBytes = kByTime.size() + sizeof(int64_t);
    int left = 4;
    notes_.scan({}, concatenate(context_, {kByTime, big_endian(horizon_ms_ + 1)}),
                [&](const StoreEntry& entry) {
                  const ByteView place = concatenate(context_, {entry.key});
                  if (place.size() >= kHeadBytes)
                    notes_.put(version_key(place.subspan(kHeadBytes), load_be<int64_t>(&place[1])),
                               std::nullopt, now_ms);
                  notes_.put(place, std::nullopt, now_ms);
                  return --left > 0;
                });
    has_expired_ = left == 0;
  }

  ByteView version_key(ByteView key, int64_t until_ms) {
    return concatenate(context_,
                       {kVersion, big_endian(static_cast<uint32_t>(key.size())), key, big_endian(until_ms)});
  }

  /// Those that have lasted beyond `time_ms`, the oldest first.
  void scan_versions(ByteView key, int64_t time_ms, StoreVisitor visit) {
    notes_.scan(version_key(key, time_ms + 1), version_key(key, INT64_MAX), visit);
  }

  KeyValueStore& notes_;
  const int32_t partition_;
  const bool versioned_;
  int64_t& has_guests_;  // 1 once a record has come from another partition
  int64_t& tombstones_;
  int64_t& latest_version_ms_;
  int64_t& horizon_ms_;  // the versions that have ended by this time do not count
  int64_t looked_up_ms_ = -1;
  bool has_expired_ = true;
};

}  // namespace

Table TopologyBuilder::table(Source source, const Materialized& store) {
  const Placement placement = source.placement;
  const bool windowed = source.windows.kind != WindowKind::none;
  const Stream input = stream(std::move(source));
  if (placement.name.empty() || windowed) return to_table(input, store);
  const size_t node = graph_->add("TABLE", {input.node}, maker<PlacedTable>(store.formats, placement.all));
  graph_->add_table_store(node, store);
  graph_->add_store(node, {.name = store.name + "-origins"}, store.formats);
  if (placement.all) graph_->versioned_topics.insert(*graph_->nodes[input.node].topic);
  return {node};
}

}  // namespace millrace::streams
