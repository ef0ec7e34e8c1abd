// The last phase of a cluster simulation: one accident of docs/operating/recovery.md that may cost records, or one
// administrative command while a node is down. The rules of the earlier phases allow no loss at all, so this phase
// has its own judge (sim/cluster/drill.h), which says before each recovery exactly which records may be lost.
#pragma once

#include "sim/cluster/drill.h"

namespace millrace::sim {

/// The cluster must be healthy, and no other client may be running. `health_problem` says why the cluster is not
/// healthy. Returns when it is healthy again, or after World::fail().
void run_disaster(World& world, const std::vector<std::unique_ptr<SimNode>>& nodes, Drill& drill,
                  const Drill::Problem& health_problem);

}  // namespace millrace::sim
