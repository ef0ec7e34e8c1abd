// Reads the state of the nodes, as Invariants does, and counts the rare states that the cluster is in. It
// compares successive metadata images, the members of the quorum, and the state of each node.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "meta/image.h"
#include "raft/raft.h"
#include "sim/clients/client_process.h"
#include "sim/clients/member.h"
#include "sim/cluster/node.h"

namespace millrace::sim {

/// Counts the rare states (rare_states.h) that a partition reached by changing from `before` to `now`.
void note_partition_change(World& world, const meta::Image& was, const meta::Image& is,
                           const meta::Partition& before, const meta::Partition& now, int32_t min_insync);
/// Counts the rare states that brokers reached between the images `was` and `is`. `fenced`: the brokers that
/// were fenced in their present broker epoch; the caller keeps this set between calls.
void note_broker_changes(World& world, const meta::Image& was, const meta::Image& is,
                         std::set<int32_t>& fenced);

class StateWatch {
 public:
  StateWatch(World& world, std::vector<std::unique_ptr<SimNode>>& nodes, std::vector<SimMember*> members)
      : world_(world), nodes_(nodes), members_(std::move(members)) {}

  void look();
  /// The part of look() that notes where the tier of the retained topic starts. Also call it before a node's process ends.
  void look_at_tier_start(SimNode& node);
  /// Whether the only replica that could lead the partition TOPIC-N registered without one of its data directories before the
  /// controller knew which of them has it, or had lost its disk before it became the only one; and whether the partition has not
  /// changed since. It waits for an unclean election.
  bool is_still_unlocated(const std::string& name) const;

 private:
  struct Quorum {
    uint64_t life = 0;
    int64_t term = 0;
    raft::Role role = raft::Role::follower;
    raft::NodeId leader = raft::kNobody;
    int64_t base = 0, last = 0;
    bool taking_snapshot = false;
  };
  using Place = std::tuple<int32_t, std::string, int32_t>;  // node, topic, partition

  bool is_left_to_lost_disk(const meta::Image& was, const meta::Partition& before,
                            const meta::Partition& now) const;
  void look_at_image();
  void look_at_quorum(SimNode& node);
  void look_at_partitions(SimNode& node);
  void note_membership(const raft::VoterSet& now, int64_t index);
  void note_drain(const meta::Image& image);
  void note_coordinator(const meta::Image& was, const meta::Image& is);

  World& world_;
  std::vector<std::unique_ptr<SimNode>>& nodes_;
  const std::vector<SimMember*> members_;
  std::shared_ptr<const meta::Image> image_;  // the newest seen
  std::set<int32_t> fenced_;
  std::map<int32_t, Quorum> quorums_;
  raft::VoterSet members_of_quorum_;
  int64_t membership_at_ = -1;
  raft::NodeId controller_ = raft::kNobody;
  int64_t controller_term_ = 0;
  std::set<Place> following_;  // replicas that were followers at the last look()
  std::set<Place> held_, zombies_;
  std::set<std::string> offline_;  // data directories that have failed
  struct Unlocated {
    Uuid topic_id;
    PartitionId partition;
    LeaderEpoch epoch;
    std::vector<BrokerId> elr;
  };
  std::map<std::string, Unlocated> unlocated_;  // by TOPIC-N
};

}  // namespace millrace::sim
