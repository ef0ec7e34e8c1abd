// Window and session stores. Both identify an entry by its changelog key: the record's key, a time (start of
// the window, end of the session) and a suffix (sequence number, start of the session).
//
//   entries_   start of the segment (int64), size of the key (uint32), changelog key
//   by_time_   time (int64), key with each 00 as 00 ff, 00 00, suffix; the value is the key in entries_
//
// A segment is half of the retention. So the windows of a key lie in at most three ranges, and an expired
// segment is deleted as one range, without reading it.
#include <fmt/format.h>

#include <algorithm>

#include "base/binary/endian.h"
#include "base/binary/short_bytes.h"
#include "base/saturating.h"
#include "platform/streams/state/logged_store.h"

namespace millrace::streams {
namespace {

constexpr int64_t kSegmentMsMin = 60'000;
constexpr int64_t kSegmentsTriedMax = 4;
/// After a cache is emptied, scans need the backend for one StoreSpec::reach_ms. So it should last for several.
constexpr int64_t kReachesCached = 4;
constexpr size_t kSegmentHeadBytes = sizeof(int64_t) + sizeof(uint32_t);

/// Builds a key, on the stack unless it is long.
class SegmentKey {
 public:
  template <class Number>
  SegmentKey& number(Number value) {
    store_be(extend(sizeof(value)), value);
    return *this;
  }
  SegmentKey& bytes(ByteView part) {
    copy_short(extend(part.size()), part.data(), part.size());
    return *this;
  }
  ByteView view() const { return {buffer_.data(), buffer_.size()}; }
  void clear() { buffer_.clear(); }
  uint8_t* extend(size_t size) {
    buffer_.resize(buffer_.size() + size);
    return buffer_.end() - size;
  }

 private:
  fmt::basic_memory_buffer<uint8_t, 128> buffer_;
};

class SegmentedStore : public LoggedStore {
 public:
  using LoggedStore::LoggedStore;

  void restore(ByteView changelog_key, std::optional<ByteView> value, int64_t timestamp) override {
    if (changelog_key.size() < tail_bytes()) return;
    const Id id = parse(changelog_key);
    if (setting_.spec.retain_duplicates) progress_.sequence = id.suffix;
    SegmentKey key;
    prepare_write(key, id, value.has_value());
    if (id.time >= earliest_time()) entries_.put(key.view(), value, timestamp, false);
  }

  void reset(bool stored) override {
    LoggedStore::reset(stored);
    uncached_time_ = stored ? progress_.latest_time : -1;
    first_cached_time_ = INT64_MAX;
  }

  size_t reused_bytes() const override {
    const bool is_within_reach =
        (progress_.latest_time - std::min(first_cached_time_, progress_.latest_time)) / kReachesCached <
        setting_.spec.reach_ms;
    return setting_.spec.retain_duplicates && is_within_reach ? cached_bytes() : LoggedStore::reused_bytes();
  }

  bool flush() override {
    const bool flushed = LoggedStore::flush();
    for (const StoreEntry& entry : std::exchange(deleted_sessions_, {})) {
      if (setting_.backend.status().ok()) log(entry.key.subspan(kSegmentHeadBytes), entry);
    }
    return flushed;
  }

 protected:
  struct Id {
    ByteView key;
    int64_t time;
    int64_t suffix;
  };

  std::optional<StoredValue> get_entry(const Id& id) {
    if (setting_.spec.retain_duplicates || id.time < earliest_time() || id.time > progress_.latest_time)
      return std::nullopt;
    SegmentKey key;
    return entries_.get(encode(key, id));
  }

  [[gnu::flatten]] void prefetch_windows(std::span<const StateStore::Probe> probes) {
    if (setting_.spec.retain_duplicates) return;
    SegmentKey key;
    entries_.prefetch(probes, [&](const StateStore::Probe& probe) {
      key.clear();
      return encode(key, {probe.key, probe.start, 0});
    });
  }

  /// An expired entry is written, too, because it is published. Reads do not return it.
  void put_entry(const Id& id, std::optional<ByteView> value, int64_t timestamp) {
    SegmentKey key;
    prepare_write(key, id, value.has_value());
    write(key.view(), value, timestamp);
  }

  void scan_key(ByteView key, int64_t from, int64_t to, ScanOrder order, StoreVisitor visit) {
    if (!limit_to_retention(from, to)) return;
    const int64_t first = from / segment_ms_;
    const int64_t last = to / segment_ms_;
    const auto visit_decoded = [&](const StoreEntry& entry) { return visit(decode(entry)); };
    for (int64_t i = 0; i <= last - first; ++i) {
      // While the expiry is limited, the range can have millions of segments, and most are empty.
      if (order == ScanOrder::ascending && last - first - i > kSegmentsTriedMax) {
        i = std::max(i, next_filled_segment((first + i) * segment_ms_) / segment_ms_ - first);
        if (i > last - first) return;
      }
      const int64_t segment = (order == ScanOrder::ascending ? first + i : last - i) * segment_ms_;
      SegmentKey begin, end;
      add_head(begin, segment, key).number(from);
      add_head(end, segment, key).number(static_cast<uint64_t>(to) + 1);
      if (!entries_.scan(begin.view(), end.view(), order, visit_decoded, reach_from(std::max(from, segment))))
        return;
    }
  }

  void scan_times(int64_t from, int64_t to, StoreVisitor visit, Bytes* resume) {
    if (!limit_to_retention(from, to)) return;
    const bool ordered = setting_.spec.time_ordered;
    SegmentKey begin, end;
    if (resume != nullptr && !resume->empty())
      begin.bytes(*resume).number(uint8_t{0});
    else
      begin.number(ordered ? from : segment_of(from));
    end.number(static_cast<uint64_t>(to) + 1);
    Bytes buffer;
    (ordered ? by_time_ : entries_)
        .scan(begin.view(), end.view(), ScanOrder::ascending, [&](const StoreEntry& found) {
          StoreEntry entry = found;
          if (ordered) {
            // One record can close any number of windows, and the cache cannot be emptied meanwhile.
            const std::optional<StoredValue> stored = entries_.peek(found.value, buffer);
            if (!stored) return true;  // after an error of the backend
            entry = {.key = found.value, .value = stored->value, .timestamp = stored->timestamp};
          }
          entry = decode(entry);
          const int64_t time = sessions_ ? entry.end : entry.start;
          if (time < from || time > to || visit(entry)) return true;
          if (resume != nullptr) *resume = to_bytes(found.key);
          return false;
        });
  }

 private:
  int64_t next_filled_segment(int64_t from) {
    int64_t found = INT64_MAX;
    entries_.scan(
        SegmentKey().number(from).view(), std::nullopt, ScanOrder::ascending,
        [&](const StoreEntry& entry) {
          found = load_be<int64_t>(entry.key.data());
          return false;
        },
        reach_from(from));
    return found;
  }

  CachedMap::Reach reach_from(int64_t time) const {
    return setting_.spec.retain_duplicates && time > uncached_time_ ? CachedMap::Reach::cache
                                                                    : CachedMap::Reach::backend;
  }

  int64_t earliest_time() const {
    const int64_t retention_ms = std::max<int64_t>(setting_.spec.retention_ms, 0);
    const int64_t now_ms = std::min(progress_.latest_time, expiry_limit_ms_);
    return now_ms < retention_ms ? 0 : saturating_add(now_ms - retention_ms, 1);
  }
  bool limit_to_retention(int64_t& from, int64_t& to) const {
    from = std::max(from, earliest_time());
    to = std::min(to, progress_.latest_time);
    return from <= to;
  }
  int64_t segment_of(int64_t time) const {
    if (time < 0) return 0;
    if (time < last_segment_ || time - last_segment_ >= segment_ms_)
      last_segment_ = time - time % segment_ms_;
    return last_segment_;
  }
  Bytes first_kept() const override {
    const int64_t segment = segment_of(earliest_time());
    return segment == 0 ? Bytes() : to_bytes(SegmentKey().number(segment).view());
  }

  size_t tail_bytes() const { return sizeof(int64_t) + (sessions_ ? sizeof(int64_t) : sizeof(int32_t)); }
  static SegmentKey& add_head(SegmentKey& out, int64_t segment, ByteView key) {
    return out.number(segment).number(static_cast<uint32_t>(key.size())).bytes(key);
  }
  ByteView encode(SegmentKey& out, const Id& id) const {
    uint8_t* at = out.extend(kSegmentHeadBytes + id.key.size() + tail_bytes());
    store_be(at, segment_of(id.time));
    store_be(at + sizeof(int64_t), static_cast<uint32_t>(id.key.size()));
    at = copy_short(at + kSegmentHeadBytes, id.key.data(), id.key.size());
    store_be(at, id.time);
    sessions_ ? store_be(at + sizeof(int64_t), id.suffix)
              : store_be(at + sizeof(int64_t), static_cast<int32_t>(id.suffix));
    return out.view();
  }
  Id parse(ByteView changelog_key) const {
    const ByteView tail = changelog_key.last(tail_bytes());
    return {changelog_key.first(changelog_key.size() - tail.size()), load_be<int64_t>(&tail[0]),
            sessions_ ? load_be<int64_t>(&tail[8]) : load_be<int32_t>(&tail[8])};
  }
  StoreEntry decode(StoreEntry entry) const {
    const Id id = parse(entry.key.subspan(kSegmentHeadBytes));
    entry.key = id.key;
    entry.start = sessions_ ? id.suffix : id.time;
    entry.end = sessions_ ? id.time : 0;
    return entry;
  }

  /// Encodes the key, advances the time, and updates `by_time_`.
  void prepare_write(SegmentKey& key, const Id& id, bool exists) {
    encode(key, id);
    first_cached_time_ = std::min(first_cached_time_, std::max<int64_t>(id.time, 0));
    if (exists || setting_.spec.retain_duplicates)
      progress_.latest_time = std::max(progress_.latest_time, id.time);
    if (setting_.spec.time_ordered && id.time >= earliest_time()) order_by_time(key, id, exists);
  }

  [[gnu::noinline]] void order_by_time(const SegmentKey& key, const Id& id, bool exists) {
    SegmentKey ordered;
    ordered.number(id.time);
    for (const uint8_t byte : id.key) byte == 0 ? ordered.number(uint16_t{0xff}) : ordered.number(byte);
    ordered.number(uint16_t{0}).number(id.suffix);
    by_time_.put(ordered.view(), exists ? std::optional(key.view()) : std::nullopt, 0, false);
  }

  void publish(const StoreEntry& entry) override {
    if (sessions_ && setting_.coalesce && entry.deleted) {
      deleted_sessions_.push_back(entry);
    } else {
      log(entry.key.subspan(kSegmentHeadBytes), entry);
    }
    notify(decode(entry));
  }

  const bool sessions_ = setting_.spec.kind == StoreKind::session;
  const int64_t segment_ms_ = std::max(setting_.spec.retention_ms / 2, kSegmentMsMin);
  mutable int64_t last_segment_ = 0;  // saves a division
  int64_t uncached_time_ = -1;        // all later entries were written since the cache was last emptied
  int64_t first_cached_time_ = INT64_MAX;
  /// A flush logs them last. Without transactions, a crash can cut it short, and a deleted session would be lost
  /// if the one into which it was merged were not logged yet.
  std::vector<StoreEntry> deleted_sessions_;
};

class SegmentedWindowStore final : public WindowStore, public SegmentedStore {
 public:
  using SegmentedStore::SegmentedStore;

  StateStore& interface() override { return *this; }
  bool on_flush(std::function<void(const StoreEntry&)> listener) override {
    return listen(std::move(listener));
  }

  [[gnu::flatten]] std::optional<StoredValue> get(ByteView key, int64_t start) override {
    return get_entry({key, start, 0});
  }
  void prefetch(std::span<const Probe> probes) override { prefetch_windows(probes); }
  [[gnu::flatten]] void put(ByteView key, int64_t start, std::optional<ByteView> value,
                            int64_t timestamp) override {
    if (setting_.spec.retain_duplicates) progress_.sequence = (progress_.sequence + 1) & INT32_MAX;
    put_entry({key, start, progress_.sequence}, value, timestamp);
  }
  void scan(ByteView key, int64_t from, int64_t to, ScanOrder order, StoreVisitor visit) override {
    scan_key(key, from, to, order, visit);
  }
  void scan_all(int64_t from, int64_t to, StoreVisitor visit, Bytes* resume) override {
    scan_times(from, to, visit, resume);
  }
};

class SegmentedSessionStore final : public SessionStore, public SegmentedStore {
 public:
  using SegmentedStore::SegmentedStore;

  StateStore& interface() override { return *this; }
  bool on_flush(std::function<void(const StoreEntry&)> listener) override {
    return listen(std::move(listener));
  }

  std::optional<StoredValue> get(ByteView key, int64_t start, int64_t end) override {
    return get_entry({key, end, start});
  }
  void put(ByteView key, int64_t start, int64_t end, std::optional<ByteView> value,
           int64_t timestamp) override {
    if (value && setting_.coalesce) {
      // Most sessions are replaced before the next flush. They are left out only if known to be new.
      progress_.latest_time = std::max(progress_.latest_time, end);
      get(key, start, end);
    }
    put_entry({key, end, start}, value, timestamp);
  }
  void scan(ByteView key, int64_t earliest_end, int64_t latest_start, StoreVisitor visit) override {
    scan_key(key, earliest_end, INT64_MAX, ScanOrder::ascending,
             [&](const StoreEntry& entry) { return entry.start > latest_start || visit(entry); });
  }
  void scan_all(int64_t from, int64_t to, StoreVisitor visit, Bytes* resume) override {
    scan_times(from, to, visit, resume);
  }
};

}  // namespace

std::unique_ptr<LoggedStore> make_window_store(const StoreSetting& setting) {
  return std::make_unique<SegmentedWindowStore>(setting);
}

std::unique_ptr<LoggedStore> make_session_store(const StoreSetting& setting) {
  return std::make_unique<SegmentedSessionStore>(setting);
}

}  // namespace millrace::streams
