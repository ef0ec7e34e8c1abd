// Judges the content of the simulated object store, without the brokers' reader.
#pragma once

#include <set>

#include "sim/cluster/node.h"
#include "sim/world/object_store.h"

namespace millrace::sim {

/// What the state of one partition reaches; with a cut, up to that.
struct TieredRecords {
  TieredRecords(const SimObjectStore& store, const meta::TierState& state);

  std::set<std::string> keys;
  int64_t blocks = 0;
  Bytes batches;
  std::string problem;  ///< an object or an offset is missing
};

/// Whether this high watermark only shows where the log of a new branch or restored partition begins. No replica needs a record
/// for that, because every leader can begin its log there.
bool is_start_of_copy(const meta::Image& image, const partition::Partition& replica, Offset high_watermark);

/// The replica's log start. But a follower takes its leader's local start, and shows that until its metadata have the first upload. It sends
/// consumers of earlier offsets to the leader, so the start of the tier in `image` counts then.
Offset deleted_end(const partition::Partition& replica, const meta::Image& image);

/// nullopt if its object is missing.
std::optional<meta::Image> image_of_point(const SimObjectStore& store, const meta::RestorePoint& point);

/// Empty if each uploaded partition has all its objects and no garbage, and its batches lead to those of every replica. All nodes must run.
/// `has_gone_back`: a disaster may have restored older metadata.
std::string tier_problem(const SimObjectStore& store, const std::vector<std::unique_ptr<SimNode>>& nodes,
                         bool has_gone_back = false);

}  // namespace millrace::sim
