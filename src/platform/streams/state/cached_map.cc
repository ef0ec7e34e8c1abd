#include "platform/streams/state/cached_map.h"

#include "base/binary/endian.h"

namespace millrace::streams {
namespace {

template <class Number>
ByteView with_number(Bytes& buffer, Number number, ByteView rest) {
  buffer.resize(sizeof(number) + rest.size());
  store_be(buffer.data(), number);
  std::copy(rest.begin(), rest.end(), buffer.data() + sizeof(number));
  return buffer;
}

StoredValue from_backend(ByteView value) {
  return {value.subspan(sizeof(int64_t)), load_be<int64_t>(value.data())};
}

std::optional<StoreEntry> next_from_backend(BackendCursor* cursor) {
  const std::optional<BackendCursor::Pair> pair = cursor == nullptr ? std::nullopt : cursor->next();
  if (!pair) return std::nullopt;
  const StoredValue stored = from_backend(pair->value);
  return StoreEntry{
      .key = pair->key.subspan(sizeof(uint16_t)), .value = stored.value, .timestamp = stored.timestamp};
}

}  // namespace

void CachedMap::reset(bool stored) {
  cache_ = {};
  loaded_bytes_ = 0;
  ordered_.clear();
  ordered_stored_ = 0;
  unlogged_ = std::vector<EntryId>();
  idle_cursors_.clear();
  first_key_.emplace();
  stored_ = stored;
  complete_ = !stored;
  has_misses_ = stored;
  read_ahead_credit_ = std::max(read_ahead_credit_, kFirstCredit);
}

// A miss is cached, too, as an entry that does not exist.
std::optional<StoredValue> CachedMap::get(ByteView key) {
  const EntryCache::Found found = cache_.find_or_add(key);
  CacheEntry& entry = cache_[found.id];
  if (found.added && !complete_) load(entry);
  if (entry.read_ahead) {
    entry.read_ahead = false;
    read_ahead_credit_ += kReadAheadReward;
  }
  if (!entry.exists) return std::nullopt;
  return StoredValue{cache_.value(entry), entry.timestamp};
}

void CachedMap::load(CacheEntry& entry) {
  has_misses_ = true;
  const std::optional<ByteView> bytes = backend_.get(with_number(buffers_[0], number_, entry.key()));
  if (bytes) fill(entry, *bytes);
}

size_t CachedMap::begin_read_ahead(size_t room_bytes) {
  if (!wants_read_ahead()) return 0;
  read_ahead_credit_ = std::min(read_ahead_credit_, kReadAheadKeysMax * kReadAheadCost);
  const size_t keys = std::min(static_cast<size_t>(read_ahead_credit_ / kReadAheadCost),
                               room_bytes / (cached_bytes() / cache_.size()));
  collecting_ = keys > 0;
  room_bytes_ = room_bytes;
  return keys;
}

void CachedMap::want(ByteView key) {
  if (wanted_.bytes() > room_bytes_ || cache_.find(key) != 0) return;
  if (const EntryCache::Found found = wanted_.find_or_add(key); found.added) wanted_in_order_.add(found.id);
}

void CachedMap::read_ahead() {
  if (!std::exchange(collecting_, false)) return;
  has_misses_ = wanted_.size() > 0;
  const size_t cached_max = cached_bytes() + room_bytes_;
  SortedEntries::Place place = wanted_in_order_.seek(ByteView());
  std::array<CacheEntry*, StateBackend::kKeysMax> group{};
  for (size_t left = wanted_.size(); left > 0 && cached_bytes() < cached_max;) {
    const std::span<CacheEntry*> entries(group.data(), std::min(left, group.size()));
    for (CacheEntry*& entry : entries) {
      const ByteView key = wanted_[wanted_in_order_.peek(place, ScanOrder::ascending)].key();
      SortedEntries::skip(place, ScanOrder::ascending);
      entry = &cache_[cache_.find_or_add(key).id];
    }
    load_each(entries);
    left -= entries.size();
  }
  wanted_in_order_.clear();
  wanted_ = {};
}

void CachedMap::load_each(std::span<CacheEntry* const> entries) {
  std::array<ByteView, StateBackend::kKeysMax> keys;
  for (size_t i = 0; i < entries.size(); ++i) {
    keys[i] = with_number(buffers_[i], number_, entries[i]->key());
    entries[i]->read_ahead = true;
  }
  read_ahead_credit_ -= kReadAheadCost * std::ssize(entries);
  backend_.get_each({keys.data(), entries.size()},
                    [&](size_t i, ByteView bytes) { fill(*entries[i], bytes); });
}

void CachedMap::fill(CacheEntry& entry, ByteView backend_value) {
  const StoredValue stored = from_backend(backend_value);
  cache_.set_value(entry, stored.value);
  entry.timestamp = stored.timestamp;
  entry.exists = true;
  loaded_bytes_ += sizeof(entry) + entry.key_size + entry.value_size;
}

std::optional<StoredValue> CachedMap::peek(ByteView key, Bytes& buffer) {
  if (const EntryId id = cache_.find(key)) {
    if (!cache_[id].exists) return std::nullopt;
    return StoredValue{cache_.value(cache_[id]), cache_[id].timestamp};
  }
  const std::optional<ByteView> bytes = backend_.get(with_number(buffers_[0], number_, key));
  if (!bytes) return std::nullopt;
  buffer.assign(bytes->begin(), bytes->end());
  return from_backend(buffer);
}

void CachedMap::put(ByteView key, std::optional<ByteView> value, int64_t timestamp, bool unlogged) {
  const EntryCache::Found found = cache_.find_or_add(key);
  CacheEntry& entry = cache_[found.id];
  if (unlogged && !entry.unlogged) {
    entry.unlogged = true;
    // A key that was never read may be in the backend. It then counts as present, so that its deletion is
    // logged.
    entry.was_absent = found.added ? complete_ : !entry.exists;
    unlogged_.push_back(found.id);
  }
  if (!entry.unstored) {
    entry.unstored = true;
    if (append_only_ && !found.added) {
      --ordered_stored_;  // a changelog can repeat a key
    } else {
      ordered_.add(found.id);
    }
  }
  if (value && !entry.exists) note_new_key(key);
  entry.exists = value.has_value();
  entry.timestamp = timestamp;
  cache_.set_value(entry, value.value_or(ByteView()));
}

void CachedMap::note_new_key(ByteView key) {
  if (!first_key_ || as_text(key) < *first_key_) first_key_ = as_text(key);
}

StoreEntry CachedMap::view(const CacheEntry& entry) const {
  return {.key = entry.key(),
          .value = cache_.value(entry),
          .timestamp = entry.timestamp,
          .deleted = !entry.exists};
}

// `visit` may scan this map again, so each running scan needs its own cursor.
std::unique_ptr<BackendCursor> CachedMap::take_cursor(ByteView from, std::optional<ByteView> to,
                                                      ScanOrder order) {
  const ByteView begin = with_number(buffers_[0], number_, from);
  const ByteView end = to ? with_number(buffers_[1], number_, *to)
                          : with_number(buffers_[1], static_cast<uint16_t>(number_ + 1), {});
  auto chosen = std::ranges::find_if(idle_cursors_, [&](const auto& idle) {
    return order == ScanOrder::ascending && idle->resume(begin, end);
  });
  if (chosen == idle_cursors_.end()) {
    if (idle_cursors_.size() < kCursorsKept) idle_cursors_.insert(idle_cursors_.begin(), backend_.cursor());
    chosen = idle_cursors_.begin();
    (*chosen)->start(begin, end, order);
  }
  std::unique_ptr<BackendCursor> cursor = std::move(*chosen);
  idle_cursors_.erase(chosen);
  return cursor;
}

bool CachedMap::scan(ByteView from, std::optional<ByteView> to, ScanOrder order, StoreVisitor visit,
                     Reach reach) {
  if (!first_key_ || !backend_.status().ok()) return true;
  bool before_first = order == ScanOrder::ascending && as_text(from) <= *first_key_;
  if (before_first) from = as_bytes(*first_key_);  // an ascending merge reads `from` only before it visits
  if (to && as_text(*to) <= as_text(from)) return true;

  std::unique_ptr<BackendCursor> cursor =
      stored_ && reach == Reach::backend ? take_cursor(from, to, order) : nullptr;
  const bool finished = merge(cursor.get(), from, to, order, [&](const StoreEntry& entry) {
    if (std::exchange(before_first, false)) first_key_ = as_text(entry.key);
    return visit(entry);
  });
  // The scan began at the first key and found nothing, so no key exists before its end.
  if (before_first && to) first_key_ = as_text(*to);
  if (before_first && !to) first_key_.reset();
  if (cursor) idle_cursors_.push_back(std::move(cursor));
  return finished;
}

// Merges the unstored entries with the backend's. For a key in both, the cache is newer.
bool CachedMap::merge(BackendCursor* cursor, ByteView from, std::optional<ByteView> to, ScanOrder order,
                      StoreVisitor visit) {
  const bool ascending = order == ScanOrder::ascending;
  const auto in_range = [&](std::string_view key) {
    return ascending ? !to || key < as_text(*to) : key >= as_text(from);
  };
  SortedEntries::Place place = ordered_.seek(ascending ? from : to);
  std::optional<StoreEntry> stored = next_from_backend(cursor);
  while (true) {
    const EntryId id = ordered_.peek(place, order);
    const bool cached = id != 0 && in_range(cache_.key(id));
    if (!cached && !stored) return true;
    const bool in_both = cached && stored && cache_.key(id) == as_text(stored->key);
    const bool only_cached =
        cached && !in_both && (!stored || (cache_.key(id) < as_text(stored->key)) == ascending);
    if (only_cached && !cache_[id].exists && !append_only_) {
      // The deletion hides nothing in the backend, so later scans and the checkpoint do not need it.
      cache_[id].unstored = false;
      ordered_.remove(place, order);
      continue;
    }
    const StoreEntry entry = in_both || only_cached ? view(cache_[id]) : *stored;
    if (in_both || only_cached) SortedEntries::skip(place, order);
    const uint64_t version = ordered_.version();
    if (!entry.deleted && !visit(entry)) return false;
    // `visit` has added or removed entries, which invalidates `place`.
    if (version != ordered_.version()) {
      place = ordered_.seek(entry.key);
      const EntryId next = ordered_.peek(place, order);
      if (next != 0 && cache_.key(next) == as_text(entry.key)) SortedEntries::skip(place, order);
    }
    if (!only_cached) stored = next_from_backend(cursor);
  }
}

void CachedMap::flush(StoreVisitor visit) {
  for (size_t i = 0; i < unlogged_.size(); ++i) {  // `visit` may add more
    if (i + 4 < unlogged_.size()) __builtin_prefetch(&cache_[unlogged_[i + 4]]);
    CacheEntry& entry = cache_[unlogged_[i]];
    entry.unlogged = false;
    if ((entry.exists || !entry.was_absent) && backend_.status().ok()) visit(view(entry));
  }
  unlogged_.clear();
}

void CachedMap::store(ByteView first_kept) {
  ASSERT(!has_unlogged());
  idle_cursors_.clear();
  if (stored_ && !first_kept.empty() && as_text(first_kept) != as_text(erased_before_))
    backend_.erase(with_number(buffers_[0], number_, {}), with_number(buffers_[1], number_, first_kept));
  erased_before_ = to_bytes(first_kept);

  SortedEntries::Place place = ordered_.seek(ByteView());
  while (const EntryId id = ordered_.peek(place, ScanOrder::ascending)) {
    SortedEntries::skip(place, ScanOrder::ascending);
    CacheEntry& entry = cache_[id];
    if (!entry.unstored) continue;
    entry.unstored = false;
    if (as_text(entry.key()) < as_text(first_kept)) continue;
    const ByteView key = with_number(buffers_[0], number_, entry.key());
    if (entry.exists)
      backend_.put(key, with_number(buffers_[1], entry.timestamp, cache_.value(entry)));
    else if (stored_)
      backend_.put(key, std::nullopt);
  }
  stored_ = stored_ || has_unstored();
  if (!append_only_) ordered_.clear();
  ordered_stored_ = ordered_.size();
}

}  // namespace millrace::streams
