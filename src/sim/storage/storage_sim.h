// The storage simulation: real partitions, opened by the broker's own PartitionHost, on a simulated disk,
// under a random workload with crashes and faults. The partitions are compared with a model after every step.
// One seed gives one run in one thread; the same seed gives the same run.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "sim/world/disk.h"

namespace millrace::sim {

/// Deliberate bugs in the code that uses the partitions, to test whether the simulation finds them. Bugs of
/// the disk are in DiskBugs.
struct StorageBugs {
  DiskBugs disk;
  bool checkpoint_ahead = false;         // the log end is used as the recovery point
  bool always_clean = false;             // every stop counts as a clean one
  bool ack_early = false;                // acks=all is acknowledged when the batch is written
  bool forget_retry = false;             // a retry is sent as if it were new
  bool forget_checkpoints = false;       // damage below the recovery point counts as a torn tail
  bool forget_log_start = false;         // a start uses the first segment's base as the log start
  bool forget_swaps = false;             // a start deletes compacted segments that are not in place yet
  bool heal_by_emptying = false;         // a damaged partition is recreated, empty
  bool serve_uncommitted = false;        // consumers see records beyond the high watermark
  bool serve_open_transactions = false;  // read_committed is handled as read_uncommitted
  bool cut_to_mark = false;              // a follower truncates its log to the high watermark
  bool forget_tombstones = false;        // compaction uses 0 for delete.retention.ms
  bool count_from_writing = false;       // delete.retention.ms counts from the tombstone's write
  bool halve_retention_ms = false;       // records are deleted at half of retention.ms
  bool halve_retention_bytes = false;    // records are deleted at half of retention.bytes
};
/// Turns on the bug with this name; false: no such name.
bool plant(StorageBugs& bugs, std::string_view name);
/// The names that plant() accepts.
std::vector<std::string_view> plantable_bugs();

struct StorageSimOptions {
  uint64_t seed = 0;
  StorageBugs bugs;
  /// Bits may flip when they are read from the medium, and stay wrong in the page cache. False: only in some
  /// seeds.
  bool flips_on_the_way = false;
  /// Called with a line for every step, if set.
  std::function<void(const std::string&)> narrate;
};

/// How often each rare event occurred, by name.
using Sightings = std::map<std::string, uint64_t, std::less<>>;

struct StorageSimOutcome {
  std::string failure;  // empty: none
  uint64_t hash = 0;
  uint64_t operations = 0;
  uint64_t crashes = 0;
  Sightings sightings;
};

StorageSimOutcome run_storage_sim(const StorageSimOptions& options);

/// The events that a run over many seeds must have met at least once each.
std::vector<std::string_view> expected_sightings();

}  // namespace millrace::sim
