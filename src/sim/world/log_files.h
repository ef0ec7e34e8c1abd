// A second, simple reader of a partition's files on the simulated disk, against which recovery is checked. It
// reads only batches: no index, no checkpoint, no clean-shutdown marker.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "log/directory/tail_index.h"
#include "sim/world/disk.h"

namespace millrace::sim {

/// The pieces in the tail buffer that belong to the partition in `directory`.
std::vector<log::TailEntry> buffered_pieces(const SimDisk& disk, const std::string& directory);
/// The bytes of a segment of a running broker, with those that only the tail buffer has.
Bytes segment_content(const SimDisk& disk, const std::string& path);

struct FoundLog {
  int64_t end = 0;             // end offset of the longest valid prefix
  bool torn = false;           // there are bytes after that prefix
  bool segments_lost = false;  // there are segments after that prefix
};
/// Finds the longest valid prefix of the log. `holes`: the log is compacted, so offsets may be missing.
/// Segments wholly below `log_start` are ignored. Returns nullopt if a compacted segment has not yet replaced
/// the old ones.
std::optional<FoundLog> find_log(const SimDisk& disk, const std::string& directory, bool holes,
                                 int64_t log_start);

struct ClosedSegment {
  std::string path;
  int64_t base = 0;
  int64_t end = 0;  // where the next segment begins
};
std::vector<ClosedSegment> closed_segments(const SimDisk& disk, const std::string& directory);
/// Segment files of partitions that still have a flipped bit, except those of deleted and stray partitions.
std::vector<std::string> rotten_segments(const SimDisk& disk);

struct FoundBatch {
  std::string path;
  uint64_t position = 0;
  uint64_t size = 0;
};
/// A random batch that lies wholly in [from, below).
std::optional<FoundBatch> find_batch_below(const SimDisk& disk, const std::string& directory, int64_t from,
                                           int64_t below, Dice& dice);

}  // namespace millrace::sim
