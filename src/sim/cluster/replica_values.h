// The rule that all replicas of a partition give a read_committed consumer the same records or, if the topic is
// compacted, the same last value of each key. It includes the internal topics, and compares only replicas with
// each other, so it also holds after faults that lose records.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "sim/cluster/node.h"

namespace millrace::sim {

struct ReplicaComparison {
  std::string unsettled;   // why the replicas cannot be compared yet; empty: they were compared
  std::string difference;  // empty: there is none
};

/// Call it between events, when all nodes serve.
ReplicaComparison compare_replica_values(std::vector<std::unique_ptr<SimNode>>& nodes);

}  // namespace millrace::sim
