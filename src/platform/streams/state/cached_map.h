// An ordered map that consists of a part of the backend and a write-back cache above it.
//
// In the backend a key is preceded by the number of the map (uint16), and a value by its timestamp (int64).
#pragma once

#include <array>

#include "platform/streams/state/sorted_entries.h"
#include "platform/streams/state/state_backend.h"

namespace millrace::streams {

class CachedMap {
 public:
  /// `append_only`: no key is written twice. Entries then stay in order when they are stored, for Reach::cache.
  CachedMap(StateBackend& backend, uint16_t number, bool append_only = false)
      : backend_(backend), number_(number), append_only_(append_only) {}
  CachedMap(const CachedMap&) = delete;

  /// Drops the cache, including unstored writes. `stored`: whether the backend may have keys of this map.
  void reset(bool stored);

  std::optional<StoredValue> get(ByteView key);
  /// Like get(), but adds nothing to the cache. The value may be a view of `buffer`.
  std::optional<StoredValue> peek(ByteView key, Bytes& buffer);
  /// See StateStore::prefetch(). `key_of` returns the key of a probe, valid until its next call.
  template <class KeyOf>
  void prefetch(std::span<const StateStore::Probe> probes, const KeyOf& key_of) {
    if (collecting_) {
      for (const StateStore::Probe& probe : probes) want(key_of(probe));
      return;
    }
    if (cache_.size() <= kHotEntriesMax) return;
    for (size_t i = 0; i < prefetched_count_; ++i) cache_.prefetch_entry(prefetched_[i]);
    prefetched_count_ = 0;
    for (const StateStore::Probe& probe : probes)
      prefetched_[prefetched_count_++] = cache_.prefetch_slot(key_of(probe));
  }
  bool wants_read_ahead() const {
    return has_misses_ && read_ahead_credit_ >= kReadAheadCost && cache_.size() > kHotEntriesMax;
  }
  /// Returns the number of keys that are worth reading ahead into `room_bytes` of the cache. Unless that is 0,
  /// prefetch() collects the keys that are not cached, until read_ahead().
  size_t begin_read_ahead(size_t room_bytes);
  /// Loads the collected keys in their order, so that neighbours share the blocks of index, filter and data.
  void read_ahead();
  /// With `unlogged`, the next flush() reports the entry.
  void put(ByteView key, std::optional<ByteView> value, int64_t timestamp, bool unlogged);
  /// `cache`: the map is append-only, and all keys of the range were put since the last reset().
  enum class Reach : uint8_t { backend, cache };
  /// Visits from <= key < to. The bounds must stay valid. Returns false if `visit` has ended the scan.
  bool scan(ByteView from, std::optional<ByteView> to, ScanOrder order, StoreVisitor visit,
            Reach reach = Reach::backend);

  /// Visits the unlogged entries in the order of their first write, except those that were added and deleted.
  void flush(StoreVisitor visit);
  bool has_unlogged() const { return !unlogged_.empty(); }

  /// Adds the unstored entries to the backend's batch, and the deletion of all keys before `first_kept`.
  void store(ByteView first_kept);
  bool has_unstored() const { return ordered_.size() > ordered_stored_; }

  size_t cached_bytes() const {
    return cache_.bytes() + (ordered_.size() + unlogged_.size()) * sizeof(EntryId);
  }
  /// The part of cached_bytes() that was read from the backend.
  size_t loaded_bytes() const { return loaded_bytes_; }

 private:
  /// So few stay in the processor's cache.
  static constexpr size_t kHotEntriesMax = 500;
  /// Each can stay at the head of a queue. A full join has two queues.
  static constexpr size_t kCursorsKept = 2;
  /// The backend finds many keys at once faster than each alone, but a hint is wrong if a filter drops the record. So
  /// a key that is read ahead costs credit, and its use earns more. Reading ahead ends until the next reset() unless
  /// three of four keys are used.
  static constexpr int64_t kReadAheadCost = 3;
  static constexpr int64_t kReadAheadReward = 4;
  static constexpr int64_t kFirstCredit = 8 * kExpectedMax * kReadAheadCost;
  static constexpr int64_t kReadAheadKeysMax = 16'384;

  [[gnu::noinline]] void load(CacheEntry& entry);
  [[gnu::noinline]] void want(ByteView key);
  void load_each(std::span<CacheEntry* const> entries);
  void fill(CacheEntry& entry, ByteView backend_value);
  [[gnu::noinline]] void note_new_key(ByteView key);
  StoreEntry view(const CacheEntry& entry) const;
  std::unique_ptr<BackendCursor> take_cursor(ByteView from, std::optional<ByteView> to, ScanOrder order);
  bool merge(BackendCursor* cursor, ByteView from, std::optional<ByteView> to, ScanOrder order,
             StoreVisitor visit);

  StateBackend& backend_;
  uint16_t number_;
  const bool append_only_;
  EntryCache cache_;

  SortedEntries ordered_{cache_};  // the unstored entries; if append-only, also the stored ones
  size_t ordered_stored_ = 0;
  std::vector<EntryId> unlogged_;
  size_t loaded_bytes_ = 0;
  bool stored_ = false;   // the backend may have keys
  bool complete_ = true;  // the cache has all keys
  /// No key before this one exists; no value: none at all. A map that is used as a queue is scanned from its
  /// start again and again, and would otherwise pass all deleted keys each time.
  std::optional<std::string> first_key_ = std::string();
  Bytes erased_before_;
  std::vector<std::unique_ptr<BackendCursor>> idle_cursors_;
  std::array<Bytes, StateBackend::kKeysMax> buffers_;
  std::array<uint32_t, kExpectedMax> prefetched_{};  // hashes whose slots are being loaded
  size_t prefetched_count_ = 0;
  EntryCache wanted_;  // only keys
  SortedEntries wanted_in_order_{wanted_};
  size_t room_bytes_ = 0;  // for the wanted entries
  bool collecting_ = false;
  bool has_misses_ = false;  // since the last read_ahead() whose keys were all cached
  int64_t read_ahead_credit_ = kFirstCredit;
};

}  // namespace millrace::streams
