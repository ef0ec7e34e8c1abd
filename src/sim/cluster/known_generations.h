// What the disks of a simulated cluster say about the generations of a node (broker/quorum/generations.h).
#pragma once

#include <memory>
#include <vector>

#include "sim/cluster/node.h"

namespace millrace::sim {

/// Whether `copy`, the devices of `node` at an earlier time, is older than what is durable elsewhere: in each of
/// the node's own devices, and on every other one of the first `voters` nodes.
bool is_known_as_old(const SimNode& node, const std::vector<std::shared_ptr<Inode>>& copy,
                     const std::vector<std::unique_ptr<SimNode>>& nodes, int32_t voters);

}  // namespace millrace::sim
