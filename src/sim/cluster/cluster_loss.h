// The loss of a whole cluster at any moment of the faults. The object store of that moment is kept. At the end of the run, all nodes get
// empty disks, the store goes back to that moment, and the new cluster is restored from its newest point, under further faults.
#pragma once

#include "sim/cluster/drill.h"

namespace millrace::sim {

class ClusterLoss {
 public:
  ClusterLoss(World& world, const std::vector<std::unique_ptr<SimNode>>& nodes)
      : world_(world), nodes_(nodes) {}

  /// Call it when the faults begin.
  void choose_moment();
  /// Does nothing if the store had no restore point. The new cluster must have the point's records (copy_rules.h), leave the folder
  /// of the lost one as it is, and end up without need of it.
  void restore(Drill& drill, const Drill::Problem& health_problem);

 private:
  std::optional<meta::RestorePoint> newest_point() const;
  void found_new_cluster(Drill& drill, const Drill::Problem& health_problem);
  void disturb(Drill& drill);
  std::string dependence() const;

  World& world_;
  const std::vector<std::unique_ptr<SimNode>>& nodes_;
  Dice dice_{world_.seed, "cluster loss"};
  Uuid lost_id_{};
  SimObjectStore::Objects left_;  // what the lost cluster has left in the store
};

}  // namespace millrace::sim
