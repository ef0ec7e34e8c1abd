// Records the greatest committed offset of each partition, and checks that every ISR member has all records
// below it, because any member may be the next leader. The current leader's high watermark is not enough for
// this check: a new leader may begin with an older one, from the last checkpoint on its disk.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "sim/clients/client_process.h"
#include "sim/cluster/node.h"

namespace millrace::sim {

class CommittedEnds {
 public:
  CommittedEnds(World& world, std::vector<std::unique_ptr<SimNode>>& nodes) : world_(world), nodes_(nodes) {}

  void look();

 private:
  using Place = std::pair<Uuid, int32_t>;  // topic id, partition
  void learn(const partition::Partition& partition, const Place& place);
  void look_at_isr(const meta::Topic& topic, int32_t number);

  World& world_;
  std::vector<std::unique_ptr<SimNode>>& nodes_;
  std::shared_ptr<const meta::Image> newest_;
  std::map<Place, int64_t> committed_;
  std::map<Place, LeaderEpoch> epochs_;  // the greatest leader epoch of any replica
  std::set<Place> held_back_;  // partitions where a replica may not join the ISR yet, at the last look()
};

}  // namespace millrace::sim
