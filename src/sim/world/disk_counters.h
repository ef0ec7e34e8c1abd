// How often each fault of a simulated disk has happened.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace millrace::sim {

/// The calls that a device can refuse.
enum class DiskCall : uint8_t {
  open,
  create,
  rename,
  remove,
  list,
  make,
  sync_directory,
  write,
  truncate,
  sync,
  read
};
inline constexpr size_t kCalls = 11;

struct DiskCounters {
  uint64_t power_cuts = 0, lossless_cuts = 0, process_kills = 0;
  uint64_t pages_kept = 0, pages_dropped = 0, pages_between = 0, pages_torn = 0, pages_garbage = 0;
  uint64_t sizes_without_data = 0, names_rolled_back = 0, renames_rolled_back = 0;
  uint64_t short_writes = 0, write_errors = 0, sync_errors = 0, read_errors = 0, read_flips = 0,
           slow_syncs = 0, bits_flipped = 0, files_lost = 0, sectors_lost = 0, files_cut = 0, evictions = 0,
           dead_devices = 0;
  uint64_t direct_writes = 0, durable_writes = 0, mapped_stores = 0;  // not faults, but their preconditions
  std::array<uint64_t, kCalls> refused{};       // calls that failed with an I/O error, by Call
  std::array<uint64_t, kCalls> without_room{};  // calls that failed for lack of space, by Call
};

}  // namespace millrace::sim
