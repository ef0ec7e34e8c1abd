// Checks what must be true of a running cluster at every moment, by reading the state of its nodes: one
// leader of the metadata log per term, terms that never fall and committed entries that never change, one
// leader of a partition per leader epoch, high watermarks that only rise, and consistent partition
// assignments. A "life" is one run of a node's process, from its start to its end.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include "sim/clients/client_process.h"
#include "sim/cluster/node.h"
#include "sim/cluster/quorum_rules.h"

namespace millrace::sim {

class Invariants {
 public:
  Invariants(World& world, std::vector<std::unique_ptr<SimNode>>& nodes) : world_(world), nodes_(nodes) {}

  /// Checks everything, on all nodes that run.
  void look();
  /// Checks the metadata quorum. Call it right after an event that committed entries of the metadata log.
  void look_at_commit();

 private:
  void look_at_quorum(SimNode& node);
  void look_at_promises();
  void look_at_image(SimNode& node);
  /// Updates World::unconfirmed_clock_us.
  void look_at_clock(SimNode& node);
  void look_at_partitions(SimNode& node);
  void look_at_memory(SimNode& node, const Uuid& topic, size_t number,
                      const partition::Partition::Usage& usage);
  void forget_memories(SimNode& node);
  void look_at_disk(SimNode& node);
  void look_at_bytes(SimNode& node);

  struct Committed {
    int64_t term = 0;
    uint64_t digest = 0;
    int32_t seen_on = 0;
  };
  struct Quorum {
    uint64_t life = 0;
    int64_t checked = 0;  // last committed index that was checked in this life
    int64_t term = 0;     // newest term seen
  };
  struct Leadership {
    int32_t leader = 0;
    uint64_t life = 0;
    int64_t high_watermark = 0;
    int64_t log_end = 0;
    int64_t first_high_watermark = 0;
    int64_t since_us = 0;  // this leadership began after this virtual time
  };
  void look_at_copies(const Leadership& leadership, const Uuid& topic, size_t number,
                      const partition::Partition& led);

  struct Memory {
    uint64_t life = 0;
    int64_t kept = 0;  // records below this offset were committed and on this node's disk
  };
  World& world_;
  std::vector<std::unique_ptr<SimNode>>& nodes_;
  /// The newest metadata image seen on any node so far. It is kept because a node may have an older image
  /// after a restart.
  std::shared_ptr<const meta::Image> newest_;
  LogIndex commit_index_{0};  // of the metadata log: the highest of any node so far
  int64_t looked_us_ = 0;     // the virtual time of the previous look()
  /// By node: when it was last seen with a clock that the others had not confirmed yet.
  std::map<int32_t, int64_t> unconfirmed_clock_us_;
  std::map<int64_t, int32_t> term_leaders_;
  std::map<int64_t, Committed> committed_;
  VoteMemory votes_;
  std::map<int32_t, Quorum> quorums_;
  std::map<int32_t, uint64_t> read_;  // by node: the life in which its logs were read
  std::map<std::tuple<int32_t, Uuid, int32_t>, Memory> memories_;  // node, topic id, partition
  /// By node: its life and applied index at the last check.
  std::map<int32_t, std::pair<uint64_t, LogIndex>> images_;
  std::map<std::tuple<std::string, int32_t, int32_t>, Leadership> leaderships_;  // topic id, partition, epoch
  std::map<std::pair<std::string, int32_t>, std::pair<int32_t, int32_t>>
      epochs_;  // newest leader epoch and partition epoch
};

}  // namespace millrace::sim
