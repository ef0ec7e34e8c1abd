#include "sim/cluster/blocked_links.h"
#include <algorithm>
#include "sim/clients/client_process.h"

namespace millrace::sim {

void add_both_ways(std::vector<HostPair>& pairs, SimHost& a, SimHost& b) {
  pairs.emplace_back(&a, &b);
  pairs.emplace_back(&b, &a);
}

// The nodes are the first hosts of the network.
bool BlockedLinks::are_nodes(const SimHost& a, const SimHost& b) const {
  return std::max(a.number(), b.number()) < static_cast<size_t>(world_.knobs.nodes);
}

void BlockedLinks::block(const std::vector<HostPair>& pairs) {
  for (const auto& [from, to] : pairs) {
    if (from == to) continue;
    if (++blocked_[{from->number(), to->number()}] > 1) continue;
    world_.network.block(*from, *to);
    if (are_nodes(*from, *to)) ++world_.blocked_links;
  }
}

void BlockedLinks::unblock(const std::vector<HostPair>& pairs) {
  for (const auto& [from, to] : pairs) {
    if (from == to) continue;
    if (--blocked_[{from->number(), to->number()}] > 0) continue;
    world_.network.unblock(*from, *to);
    if (are_nodes(*from, *to)) --world_.blocked_links;
  }
}

void BlockedLinks::clear() {
  for (const auto& [pair, count] : blocked_) {
    if (count > 0) world_.network.unblock_numbers(pair.first, pair.second);
  }
  blocked_.clear();
  world_.blocked_links = 0;
}

}  // namespace millrace::sim
