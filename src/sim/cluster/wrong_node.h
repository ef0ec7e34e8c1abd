// One node of a simulated cluster is wrong: its clock jumps, also while it is down, or it is restarted with other
// defaults for retention, or with another object store. The other nodes are right, so nothing may be deleted early. The
// clients judge records, tombstones and offsets that have a retention by the true time; this class checks the topics that
// have none. sim/cluster/tiered_records.h and copy_rules.h look for all objects in the right store.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "sim/cluster/nemesis.h"

namespace millrace::sim {

class WrongNode {
 public:
  WrongNode(World& world, std::vector<std::unique_ptr<SimNode>>& nodes, Nemesis& nemesis)
      : world_(world),
        nodes_(nodes),
        nemesis_(nemesis),
        dice_(world.seed, "wrong node"),
        node_(*nodes[dice_.index(nodes.size())]) {}

  void begin();
  /// Corrects the node, and injects no further fault.
  void end();
  /// Checks that no replica begins above the offset that DeleteRecords has asked for.
  void look();

 private:
  void repeat(void (WrongNode::*fault)());
  void jump_clock();
  void change_defaults();
  void change_store();
  /// Only the next process gets the plan, so any later restart corrects the node.
  void restart_with(NodePlan wrong);
  void correct_plan();

  World& world_;
  std::vector<std::unique_ptr<SimNode>>& nodes_;
  Nemesis& nemesis_;
  Dice dice_;
  SimNode& node_;
  SimObjectStore other_store_{world_.scheduler, Dice(world_.seed, "other store")};
  bool active_ = false;
  int64_t skew_ms_ = 0;
  std::optional<uint64_t> wrong_life_;  // the run of the process that has a wrong plan
};

}  // namespace millrace::sim
