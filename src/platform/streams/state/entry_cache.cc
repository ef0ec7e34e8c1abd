#include "platform/streams/state/entry_cache.h"

#include <algorithm>

#include "base/endian.h"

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
    for (size_t i = 0; i + 8 < key.size(); i += 8) hash = folded_product(hash ^ load_be<uint64_t>(&key[i]));
    tail = load_be<uint64_t>(&key[key.size() - 8]);
  }
  return static_cast<uint32_t>(folded_product(folded_product(hash ^ tail)));
}

}  // namespace

EntryCache::Found EntryCache::find_or_add(ByteView wanted) {
  if (last_ != 0 && key(last_) == as_text(wanted)) return {last_, false};
  if (count_ * 5 >= slots_.size() * 4) grow();
  const uint32_t hash = cache_hash(wanted, seed_);
  const size_t i = slot_of(wanted, hash);
  last_ = slots_[i].id;
  if (last_ != 0) return {last_, false};
  last_ = allocate(sizeof(CacheEntry) + wanted.size());
  new (at(last_)) CacheEntry{.value = last_, .key_size = static_cast<uint32_t>(wanted.size())};
  std::copy(wanted.begin(), wanted.end(), at(last_) + sizeof(CacheEntry));
  slots_[i] = {hash, last_};
  ++count_;
  return {last_, true};
}

EntryId EntryCache::find(ByteView wanted) const {
  return slots_.empty() ? 0 : slots_[slot_of(wanted, cache_hash(wanted, seed_))].id;
}

size_t EntryCache::slot_of(ByteView wanted, uint32_t hash) const {
  const size_t mask = slots_.size() - 1;
  size_t i = hash & mask;
  while (slots_[i].id != 0 && (slots_[i].hash != hash || key(slots_[i].id) != as_text(wanted)))
    i = (i + 1) & mask;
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
  if (!bytes.empty()) std::memmove(at(entry.value), bytes.data(), bytes.size());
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
