#include "platform/streams/state/entry_cache.h"

#include <algorithm>

#include "base/binary/short_bytes.h"

namespace millrace::streams {
namespace {

uint64_t folded_product(uint64_t a) {
  const __uint128_t product = static_cast<__uint128_t>(a) * 0x9e3779b97f4a7c15;
  return static_cast<uint64_t>(product) ^ static_cast<uint64_t>(product >> 64);
}

uint32_t cache_hash(ByteView key, uint64_t seed) {
  uint64_t hash = folded_product(seed + key.size());
  uint64_t tail = 0;
  if (key.size() < 8) {
    for (const uint8_t byte : key) tail = tail << 8 | byte;
  } else {
    for (size_t i = 0; i + 8 < key.size(); i += 8)
      hash = folded_product(hash ^ load_native<uint64_t>(key.data() + i));
    tail = load_native<uint64_t>(key.data() + key.size() - 8);
  }
  return static_cast<uint32_t>(folded_product(folded_product(hash ^ tail)));
}

}  // namespace

[[gnu::flatten]] EntryCache::Found EntryCache::find_or_add(ByteView wanted) {
  if (last_ != 0 && has_key(last_, wanted)) return {last_, false};
  if (count_ * 5 >= slots_.size() * 4) grow();
  const uint32_t hash = cache_hash(wanted, seed_);
  const size_t i = slot_of(wanted, hash);
  last_ = slots_[i].id;
  if (last_ != 0) return {last_, false};
  last_ = allocate(sizeof(CacheEntry) + wanted.size());
  new (at(last_)) CacheEntry{.value = last_, .key_size = static_cast<uint32_t>(wanted.size())};
  copy_short(at(last_) + sizeof(CacheEntry), wanted.data(), wanted.size());
  slots_[i] = {hash, last_};
  ++count_;
  return {last_, true};
}

EntryId EntryCache::find(ByteView wanted) const {
  return slots_.empty() ? 0 : slots_[slot_of(wanted, cache_hash(wanted, seed_))].id;
}

uint32_t EntryCache::prefetch_slot(ByteView key) const {
  const uint32_t hash = cache_hash(key, seed_);
  __builtin_prefetch(slots_.data() + (hash & (slots_.size() - 1)));
  return hash;
}

void EntryCache::prefetch_entry(uint32_t hash) const {
  const size_t mask = slots_.size() - 1;
  size_t i = hash & mask;
  while (slots_[i].id != 0 && slots_[i].hash != hash) i = (i + 1) & mask;
  if (slots_[i].id == 0) return;
  const uint8_t* entry = at(slots_[i].id);
  __builtin_prefetch(entry);
  __builtin_prefetch(entry + 56);  // the value usually follows the key
}

bool EntryCache::has_key(EntryId id, ByteView wanted) const {
  const ByteView key = (*this)[id].key();
  return key.size() == wanted.size() && equal_short(key.data(), wanted.data(), key.size());
}

size_t EntryCache::slot_of(ByteView wanted, uint32_t hash) const {
  const size_t mask = slots_.size() - 1;
  size_t i = hash & mask;
  while (slots_[i].id != 0 && (slots_[i].hash != hash || !has_key(slots_[i].id, wanted))) i = (i + 1) & mask;
  return i;
}

void EntryCache::set_value(CacheEntry& entry, ByteView bytes) {
  size_t capacity = size_t{entry.value_size} + entry.spare_bytes;
  if (bytes.size() > capacity) {
    // A value that has grown once will probably grow again. Its old space is not used again.
    capacity = bytes.size() + std::min<size_t>(capacity / 2, UINT16_MAX);
    capacity = (capacity + kUnitBytes - 1) / kUnitBytes * kUnitBytes;
    entry.value = allocate(capacity);
  }
  uint8_t* place = at(entry.value);
  if (reinterpret_cast<uintptr_t>(bytes.data()) - reinterpret_cast<uintptr_t>(place) < capacity) {
    std::memmove(place, bytes.data(), bytes.size());
  } else {
    copy_short(place, bytes.data(), bytes.size());
  }
  entry.value_size = static_cast<uint32_t>(bytes.size());
  entry.spare_bytes = static_cast<uint16_t>(std::min<size_t>(capacity - bytes.size(), UINT16_MAX));
}

EntryId EntryCache::allocate(size_t size) {
  const size_t units = (size + kUnitBytes - 1) / kUnitBytes;
  used_bytes_ += units * kUnitBytes;
  if (units > free_units_) {
    if (units > kChunkUnits / 4) return add_chunk(size);
    used_bytes_ += free_units_ * kUnitBytes;
    free_ = add_chunk(kChunkUnits * kUnitBytes);
    free_units_ = kChunkUnits;
  }
  free_units_ -= units;
  return std::exchange(free_, static_cast<EntryId>(free_ + units));
}

EntryId EntryCache::add_chunk(size_t size) {
  ASSERT(chunks_.size() < UINT32_MAX / kChunkUnits);  // at least 8 GiB; TaskState::full() is true long before
  chunks_.push_back(std::make_unique_for_overwrite<uint8_t[]>(size));
  return static_cast<EntryId>(chunks_.size() * kChunkUnits);
}

void EntryCache::grow() {
  std::vector<Slot> larger(std::max<size_t>(slots_.size() * 2, 16));
  // Addresses are randomized, so a producer cannot prepare keys that collide. No order depends on the seed.
  if (slots_.empty()) seed_ = reinterpret_cast<uintptr_t>(larger.data());
  const size_t mask = larger.size() - 1;
  for (const Slot& slot : slots_) {
    if (slot.id == 0) continue;
    size_t i = slot.hash & mask;
    while (larger[i].id != 0) i = (i + 1) & mask;
    larger[i] = slot;
  }
  slots_ = std::move(larger);
}

}  // namespace millrace::streams
