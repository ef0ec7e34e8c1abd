// The bytes of one file on a simulated disk: in the page cache, on the medium, and the changes that are not
// synced yet. disk.h describes which unsynced changes survive a power cut. Positions and sizes are in bytes.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "sim/world/byte_change.h"
#include "sim/world/dice.h"
#include "sim/world/disk_counters.h"

namespace millrace::sim {

class FileContent {
 public:
  static constexpr uint64_t kPage = 4096;
  static constexpr uint64_t kSector = 512;

  /// The bytes as reads return them.
  const Bytes& data() const { return data_; }
  /// The bytes as of the last sync.
  const Bytes& durable() const { return durable_; }
  bool is_dirty() const { return !pending_.empty(); }

  /// Writes below this position find space. A truncation ends the reservation.
  uint64_t reserved() const { return reserved_; }
  void reserve(uint64_t size) { reserved_ = std::max(reserved_, size); }

  void store(ByteChange change);
  /// How many bytes a write stores if it is interrupted after `count` bytes. This may differ from `count`,
  /// because a sector that holds durable bytes is never written in part.
  size_t whole_sectors(uint64_t position, size_t count) const;
  void sync();
  /// Like sync(), but durable() stays as it is.
  void drop_changes() { pending_ = std::vector<ByteChange>(); }
  /// A failed sync: only some pages reach the medium. The others count as clean, so no later sync writes
  /// them.
  void fail_sync(Dice& dice, DiskCounters& counters);
  /// Loses a random part of the unsynced changes. With `lossless`, all changes reach the medium.
  void cut_power(bool lossless, Dice& dice, DiskCounters& counters);

  // --- the page cache ---
  bool is_cached(uint64_t position, size_t length) const;
  /// Puts the pages of this range into the page cache.
  void cache(uint64_t position, uint64_t end);
  /// Drops the pages of this range from the page cache, as a direct write does.
  void evict(uint64_t position, uint64_t end);
  /// Drops the file from the page cache: reads now return what is on the medium, wrong bytes included.
  void evict();

  // --- damage ---
  void flip_in_cache(uint64_t position, uint8_t mask);
  void flip_on_medium(uint64_t position, uint8_t mask);
  /// Whether a wrong byte from flip_on_medium() is still on the medium or in the page cache.
  bool is_rotten() const;
  /// Makes the sector at `position` unreadable until it is written again.
  void lose_sector(uint64_t position) { lost_sectors_.insert(position / kSector); }
  bool has_lost_sector(uint64_t position, size_t length) const;
  void cut(uint64_t size);
  void fill_with(uint8_t byte);

 private:
  struct Rot {
    uint8_t right = 0;
    uint8_t wrong = 0;
  };

  bool is_there(uint64_t position, const Rot& rot) const;
  /// Writes a random part of the pending changes to the medium.
  void survive(Dice& dice, DiskCounters& counters);

  Bytes data_;
  Bytes durable_;
  uint64_t reserved_ = 0;
  std::vector<ByteChange> pending_;
  std::set<uint64_t> lost_sectors_;
  std::map<uint64_t, uint8_t> flips_;  // where the page cache differs from the medium: position to XOR mask
  std::set<uint64_t> cold_pages_;      // not in the page cache
  std::map<uint64_t, Rot> rot_;        // bytes changed by flip_on_medium(), by position
};

}  // namespace millrace::sim
