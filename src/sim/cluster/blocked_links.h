// The network links that faults have blocked. If several faults block a link, the link opens when the last
// fault ends.
#pragma once

#include <cstddef>
#include <map>
#include <utility>
#include <vector>

namespace millrace::sim {

class SimHost;
struct World;

/// One direction of a link: from, to.
using HostPair = std::pair<SimHost*, SimHost*>;
void add_both_ways(std::vector<HostPair>& pairs, SimHost& a, SimHost& b);

class BlockedLinks {
 public:
  explicit BlockedLinks(World& world) : world_(world) {}

  void block(const std::vector<HostPair>& pairs);
  /// Undoes one block() of the same pairs.
  void unblock(const std::vector<HostPair>& pairs);
  /// Opens all links.
  void clear();

 private:
  bool are_nodes(const SimHost& a, const SimHost& b) const;

  World& world_;
  std::map<std::pair<size_t, size_t>, int> blocked_;  // by host numbers: how many faults block the link
};

}  // namespace millrace::sim
