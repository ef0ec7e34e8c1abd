// A hash table of byte strings that only grows. Entries lie in large chunks and never move, so an entry costs
// no allocation and about 40 bytes besides its key and value.
#pragma once

#include <new>

#include "base/bytes.h"

namespace millrace::streams {

/// The place of an entry or a value: its chunk, and its offset in units of 8 bytes. Never 0.
using EntryId = uint32_t;

/// The key follows the struct in memory.
struct CacheEntry {
  int64_t timestamp = 0;
  EntryId value = 0;
  uint32_t key_size = 0;
  uint32_t value_size = 0;
  uint16_t spare_bytes = 0;     // free space behind the value
  bool exists : 1 = false;      // false: the key is known to have no value
  bool unstored : 1 = false;    // may differ from the backend
  bool unlogged : 1 = false;    // was written since the last flush
  bool was_absent : 1 = false;  // is known to have had no value at the last flush
  bool read_ahead : 1 = false;  // was loaded for a hint, and not read since

  ByteView key() const { return {reinterpret_cast<const uint8_t*>(this + 1), key_size}; }
};

class EntryCache {
 public:
  struct Found {
    EntryId id = 0;
    bool added = false;
  };

  Found find_or_add(ByteView key);
  /// Loading entries into the processor's cache takes two steps, so that many keys can wait for memory at once: the
  /// first returns what the second needs.
  uint32_t prefetch_slot(ByteView key) const;
  void prefetch_entry(uint32_t hash) const;
  size_t size() const { return count_; }
  /// 0 if there is no such entry.
  EntryId find(ByteView key) const;
  CacheEntry& operator[](EntryId id) const { return *std::launder(reinterpret_cast<CacheEntry*>(at(id))); }
  std::string_view key(EntryId id) const { return as_text((*this)[id].key()); }

  ByteView value(const CacheEntry& entry) const { return {at(entry.value), entry.value_size}; }
  /// `bytes` may be a part of the old value.
  void set_value(CacheEntry& entry, ByteView bytes);

  size_t bytes() const { return used_bytes_ + slots_.size() * sizeof(Slot); }

 private:
  static constexpr size_t kUnitBytes = 8;
  static constexpr uint32_t kChunkUnits = 8192;

  struct Slot {
    uint32_t hash = 0;
    EntryId id = 0;
  };

  uint8_t* at(EntryId id) const {
    return chunks_[id / kChunkUnits - 1].get() + id % kChunkUnits * kUnitBytes;
  }
  /// The slot that has the key, or the free one in which it belongs.
  size_t slot_of(ByteView key, uint32_t hash) const;
  bool has_key(EntryId id, ByteView key) const;
  EntryId allocate(size_t size);
  [[gnu::noinline]] EntryId add_chunk(size_t size);
  [[gnu::noinline]] void grow();

  std::vector<Slot> slots_;  // open addressing with linear probing; the size is a power of two
  size_t count_ = 0;
  uint64_t seed_ = 0;
  EntryId last_ = 0;  // the result of the last lookup
  std::vector<std::unique_ptr<uint8_t[]>> chunks_;
  EntryId free_ = 0;
  size_t free_units_ = 0;
  size_t used_bytes_ = 0;
};

}  // namespace millrace::streams
