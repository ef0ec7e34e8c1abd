// Injects faults into the nodes, disks, clocks and links of a simulated cluster, as drawn from the seed, and
// repairs them again.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "sim/clients/client_process.h"
#include "sim/cluster/blocked_links.h"
#include "sim/cluster/node.h"

namespace millrace::sim {

class Nemesis {
 public:
  Nemesis(World& world, std::vector<std::unique_ptr<SimNode>>& nodes, std::vector<ClientProcess*> clients)
      : world_(world),
        nodes_(nodes),
        clients_(std::move(clients)),
        dice_(world.seed, "nemesis"),
        rot_dice_(world.seed, "rot") {}

  void begin();
  /// Stops injecting faults, repairs everything and starts the nodes that are down.
  void heal();
  /// Called between events when a node has ended by itself: starts it again after a while.
  void on_end(SimNode& node, const std::string& why);
  /// Called between events when a node was elected to lead the metadata log.
  void on_leader(SimNode& node);
  uint64_t faults() const { return faults_; }

  // For sim/cluster/accidents.h.
  /// Counts and prints a fault.
  void note(const char* kind, const std::string& what);
  /// Starts the node unless it runs, or is in World::kept_down.
  void bring_up(SimNode& node);
  /// Whether all voters vote, as far as is known, and all nodes except this one are serving.
  bool all_others_vote(const SimNode& node) const;
  /// Whether other nodes have everything that this one has acknowledged, and no other node's disks are missing.
  bool may_empty(SimNode& node);

 private:
  void arm();
  void act();
  void in_a_while(std::function<void()> f);
  void after(int64_t ms, std::function<void()> f);
  SimNode* pick_running(bool may_stop_it);
  size_t missing() const;
  void reboot(SimNode& node);
  void strike_again();

  void kill(SimNode& node);
  void cut_power(SimNode& node);
  void pause(SimNode& node);
  void stop(SimNode& node);
  void plan_absence();
  void outage();
  void partition();
  void one_way();
  void isolate(SimNode& node);
  void clog();
  void disk_error(SimNode& node);
  void disk_full(SimNode& node);
  void restart_if_too_full_to_recover(SimNode& node, const std::string& root);
  void slow_disk(SimNode& node);
  void jump_clock(SimNode& node);
  void drift(SimNode& node);
  ClientProcess* draw_client();
  void kill_client();
  void pause_client();
  void dead_disk(SimNode& node);
  void empty_disk(SimNode& node);
  void note_cured();
  void arm_rot();
  bool stands_in(const Uuid& topic, const meta::Partition& state, int32_t number, int64_t end,
                 const SimNode& victim);
  void rot(SimNode& node);
  void rot_epochs(SimNode& node);
  void rot_metadata(SimNode& node);
  void flip_bits(SimNode& node, const std::string& path, uint64_t from, uint64_t size);
  static bool has_rotten_metadata(const SimNode& node);
  void put_metadata_aside(SimNode& node);

  void block(std::vector<HostPair> pairs);
  void release(uint64_t prey, int64_t in_ms);

  World& world_;
  std::vector<std::unique_ptr<SimNode>>& nodes_;
  const std::vector<ClientProcess*> clients_;
  Dice dice_;
  Dice rot_dice_;
  SimNode* absent_ = nullptr;  // it is not started before its long absence is over
  bool hunting_ = false;
  std::map<uint64_t, std::vector<HostPair>> hunted_;  // leaders that are isolated, the oldest first
  uint64_t last_prey_ = 0;
  std::map<int32_t, int64_t> cured_in_term_;  // by node: when it last recovered from a loss
  bool over_ = false;
  uint64_t faults_ = 0;
  BlockedLinks links_{world_};
};

}  // namespace millrace::sim
