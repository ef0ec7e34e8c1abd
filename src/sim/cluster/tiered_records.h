// Judges the content of the simulated object store, without the brokers' reader.
#pragma once

#include <set>

#include "sim/cluster/node.h"
#include "sim/world/object_store.h"

namespace millrace::sim {

/// What the state of one partition reaches.
struct TieredRecords {
  TieredRecords(const SimObjectStore& store, const meta::TierState& state);

  std::set<std::string> keys;
  Bytes batches;
  std::string problem;  ///< an object or an offset is missing
};

/// Empty if each tiered partition has all its objects and no garbage, and its batches lead to those of every replica. All nodes must run.
std::string tier_problem(const SimObjectStore& store, const std::vector<std::unique_ptr<SimNode>>& nodes);

}  // namespace millrace::sim
