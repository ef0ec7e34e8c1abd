// The operator of a simulated cluster who makes mistakes: a disk that is not mounted, an old copy, the disks
// of another node, another order of log.dirs, a second process with a node's id, another cluster at a node's
// address, a changed address, a restart of everything. One mistake lasts at a time, and each is undone after
// a while.
//
// A mistake may cost no acknowledged record; the rules of the run check that. This class checks in addition
// that a process which must be refused never serves.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/cluster/nemesis.h"
#include "sim/cluster/node_lines.h"

namespace millrace::sim {

class Accidents {
 public:
  Accidents(World& world, std::vector<std::unique_ptr<SimNode>>& nodes, Nemesis& nemesis, bool verbose)
      : world_(world), nodes_(nodes), nemesis_(nemesis), verbose_(verbose), dice_(world.seed, "accidents") {}

  /// Makes mistakes from now on, between the faults of the Nemesis.
  void begin();
  /// Undoes the current mistake, and makes no further one.
  void end();
  /// Makes one mistake, if the cluster is in a state that must survive it. After World::healed this includes
  /// the mistakes that are harmless only while all nodes reach each other.
  void make_one();
  bool in_progress() const { return static_cast<bool>(undo_); }
  /// Call it between events.
  void look();
  /// Kills the processes that a mistake has started.
  void kill_processes();

 private:
  using Disks = std::vector<std::shared_ptr<Inode>>;  // the contents of a node's devices

  void arm();
  /// Begins a mistake. `undo` runs at finish().
  void open(const char* kind, const std::string& what, std::function<void()> undo);
  /// Calls `f` unless the current mistake is over by then.
  void after(int64_t ms, std::function<void()> f);
  void finish();
  void finish_in_a_while();
  int64_t session_ms() const { return world_.knobs.metadata.session_timeout_ms; }

  void unmounted(SimNode& node);
  void lose_majority(SimNode& empty);
  void old_copy(SimNode& node);
  void await_later_generation(SimNode& node, Disks copy, int64_t until_us);
  void swapped(SimNode& node);
  void reordered(SimNode& node);
  void duplicate(SimNode& node);
  void foreign(SimNode& node);
  void moved(SimNode& node);
  void restart_all();

  static Disks copy_of(const SimNode& node);
  /// Kills the node, gives it empty devices and starts it. The result puts the devices back.
  std::function<void()> unmount(SimNode& node, size_t first, size_t end);
  void restart(SimNode& node);
  /// Starts a process that the rules of the run do not see, on a machine of its own.
  SimNode& start_stranger(NodePlan plan, const Disks& disks);
  /// Keeps `node` down until finish(), and gives its host name to `stranger`.
  void replace(SimNode& node, SimNode& stranger);
  SimNode* other_voter(const SimNode& node);

  World& world_;
  std::vector<std::unique_ptr<SimNode>>& nodes_;
  Nemesis& nemesis_;
  const bool verbose_;
  Dice dice_;
  bool armed_ = false;
  uint64_t number_ = 0;  // of the current mistake
  std::string kind_;
  std::function<void()> undo_;
  std::vector<SimNode*> must_not_serve_;
  std::function<std::string()> rule_;  // a further rule of this mistake; returns the violation
  SimNode* replaced_ = nullptr;
  std::vector<std::unique_ptr<NodeLines>> lines_;
  std::vector<std::unique_ptr<SimNode>> strangers_;  // kept to the end: the network refers to their hosts
};

}  // namespace millrace::sim
