#include "sim/cluster/accidents.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/quorum/metadata_ledger.h"
#include "sim/cluster/known_generations.h"

namespace millrace::sim {

namespace {

constexpr uint32_t kAccidentEvent = 7;
constexpr int64_t kGenerationWaitUs = 30'000'000;
constexpr uint16_t kOtherPort = 9192;

}  // namespace

void Accidents::begin() {
  armed_ = world_.knobs.faults.accidents;
  if (armed_) arm();
}

void Accidents::end() {
  armed_ = false;
  finish();
}

void Accidents::arm() {
  world_.scheduler.at(world_.scheduler.now_us() + dice_.between(500, 5'000) * 1'000, kAccidentEvent, [this] {
    if (!armed_) return;
    make_one();
    arm();
  });
}

void Accidents::make_one() {
  SimNode& node = *nodes_[dice_.index(nodes_.size())];
  if (in_progress() || !node.runs() || node.disk().errors_met()) return;
  const bool several = nodes_.size() > 1;
  switch (dice_.below(10)) {
    case 0:
    case 1:
      if (world_.knobs.survives_loss_of_a_disk() && nemesis_.may_empty(node)) unmounted(node);
      break;
    case 2:
      if (world_.knobs.voters > 2 && nemesis_.all_others_vote(node)) old_copy(node);
      break;
    case 3:
      if (several) swapped(node);
      break;
    case 4:
      reordered(node);
      break;
    case 5:
    case 6:
      // A process that cannot reach the node cannot know that it runs.
      if (several && world_.healed) duplicate(node);
      break;
    case 7:
      // An empty node that reaches only the other cluster cannot know that it is the wrong one.
      if (node.id().v <= world_.knobs.voters && world_.knobs.voters > 2 && nemesis_.all_others_vote(node))
        foreign(node);
      break;
    case 8:
      if (several && nemesis_.all_others_vote(node)) moved(node);
      break;
    default:
      restart_all();
      break;
  }
}

void Accidents::look() {
  if (!in_progress()) return;
  for (const SimNode* node : must_not_serve_) {
    if (node->state() == SimNode::State::serving)
      world_.fail(fmt::format("accident: {}: a process serves as node {}", kind_, node->id().v));
  }
  if (const std::string wrong = rule_ ? rule_() : std::string(); !wrong.empty())
    world_.fail(fmt::format("accident: {}: {}", kind_, wrong));
  if (strangers_.empty()) return;
  if (const std::string why = strangers_.back()->reap(); !why.empty())
    world_.say("the other process ended: " + why);
}

void Accidents::kill_processes() {
  if (!strangers_.empty()) strangers_.back()->kill();
}

void Accidents::open(const char* kind, const std::string& what, std::function<void()> undo) {
  nemesis_.note(kind, what);
  kind_ = kind;
  undo_ = std::move(undo);
  world_.losses.in_accident = true;
}

void Accidents::after(int64_t ms, std::function<void()> f) {
  world_.scheduler.at(world_.scheduler.now_us() + ms * 1'000, kAccidentEvent,
                      [this, number = number_, f = std::move(f)] {
                        if (number == number_) f();
                      });
}

void Accidents::finish_in_a_while() {
  after(dice_.between(300, 2 * session_ms() + 2'000), [this] { finish(); });
}

void Accidents::finish() {
  if (!in_progress()) return;
  world_.say("the mistake is undone: " + kind_);
  ++number_;
  must_not_serve_.clear();
  rule_ = nullptr;
  world_.losses.in_accident = world_.operator_waits = false;
  world_.kept_down.clear();
  kill_processes();
  if (replaced_ != nullptr)
    world_.network.redirect(std::exchange(replaced_, nullptr)->host().name(), nullptr);
  std::exchange(undo_, nullptr)();
}

// --- disks ---

// In half of the cases the operator does not notice, and so does not give the vote to the empty directory.
void Accidents::unmounted(SimNode& node) {
  const size_t devices = node.disk().devices();
  const size_t first = dice_.index(devices);
  const size_t end = first == 0 && dice_.percent(60) ? devices : first + 1;
  open("not mounted", fmt::format("node {}, devices {} to {}", node.id().v, first, end - 1),
       unmount(node, first, end));
  world_.operator_waits = dice_.percent(50);
  const bool votes = first == 0 && node.id().v <= world_.knobs.voters;
  if (!votes || world_.knobs.voters != 3 || !world_.operator_waits) return finish_in_a_while();
  after(dice_.between(1'000, 4'000), [this, &node] { lose_majority(node); });
}

// The leader of the metadata log is left with the empty directory alone. Then the two others go on without
// the leader: whatever it has committed meanwhile would be lost.
void Accidents::lose_majority(SimNode& empty) {
  SimNode* leader = nullptr;
  SimNode* follower = nullptr;
  for (size_t i = 0; i < 3; ++i) {
    SimNode& node = *nodes_[i];
    if (&node != &empty && node.runs()) (node.broker().ledger().leading() ? leader : follower) = &node;
  }
  if (leader == nullptr || follower == nullptr) return finish();
  world_.meet(rare("empty-voter-needed"));
  world_.kept_down.insert(follower->id().v);
  follower->kill();
  undo_ = [this, mount = std::move(undo_), leader, follower] {
    leader->kill();
    mount();
    nemesis_.bring_up(*follower);
    const int64_t in_ms = dice_.between(2, 5) * world_.knobs.metadata.election_timeout_ms;
    world_.scheduler.at(world_.scheduler.now_us() + in_ms * 1'000, kAccidentEvent,
                        [this, leader] { nemesis_.bring_up(*leader); });
  };
  finish_in_a_while();
}

std::function<void()> Accidents::unmount(SimNode& node, size_t first, size_t end) {
  world_.losses.emptied.insert(node.id().v);
  world_.losses.forgetful.insert(node.id().v);
  if (first == 0) world_.losses.voteless.insert(node.id().v);
  node.kill();
  Disks aside;
  for (size_t i = first; i < end; ++i) {
    aside.push_back(node.disk().copy(i));
    node.disk().replace(i);
  }
  restart(node);
  return [this, &node, first, aside] {
    node.kill();
    for (size_t i = 0; i < aside.size(); ++i) node.disk().restore(first + i, *aside[i]);
    restart(node);
  };
}

// The copy is a snapshot of the running node.
void Accidents::old_copy(SimNode& node) {
  open("copy", fmt::format("of node {}", node.id().v), [this, &node] { nemesis_.bring_up(node); });
  Disks copy = copy_of(node);
  if (dice_.percent(50)) restart(node);
  await_later_generation(node, std::move(copy), world_.scheduler.now_us() + kGenerationWaitUs);
}

// Nothing can show that a copy is old until the other voters have recorded a later state of the node.
void Accidents::await_later_generation(SimNode& node, Disks copy, int64_t until_us) {
  if (world_.scheduler.now_us() >= until_us) return finish();
  if (node.disk().errors_met() || !is_known_as_old(node, copy, nodes_, world_.knobs.voters))
    return after(500, [this, &node, copy, until_us] { await_later_generation(node, copy, until_us); });
  // Of two devices, one may be the current one.
  if (const size_t current = dice_.index(3); copy.size() > 1 && current < copy.size())
    copy[current] = node.disk().copy(current);
  nemesis_.note("old copy", fmt::format("node {} is started from it", node.id().v));
  world_.meet(rare("old-copy"));
  must_not_serve_ = {&start_stranger(node.plan(), copy)};
  replace(node, *must_not_serve_.front());
  finish_in_a_while();
}

void Accidents::swapped(SimNode& node) {
  SimNode& other =
      *nodes_[(static_cast<size_t>(node.id().v) + dice_.index(nodes_.size() - 1)) % nodes_.size()];
  if (other.state() != SimNode::State::serving) return;  // its devices may be empty
  open("swapped disks", fmt::format("node {} gets a device of node {}", node.id().v, other.id().v),
       [this, &node] { nemesis_.bring_up(node); });
  Disks disks = copy_of(node);
  const size_t wrong = dice_.index(disks.size());
  disks[wrong] = other.disk().copy(wrong);
  must_not_serve_ = {&start_stranger(node.plan(), disks)};
  replace(node, *must_not_serve_.front());
  finish_in_a_while();
}

// On one node or on all: the two directories change places, or a new one comes first.
void Accidents::reordered(SimNode& node) {
  std::vector<SimNode*> changed;
  const bool all = dice_.percent(30);
  for (const auto& n : nodes_) {
    if ((all || n.get() == &node) && n->state() == SimNode::State::serving) changed.push_back(n.get());
  }
  if (changed.empty()) return;
  const bool reversed = world_.knobs.directories > 1 && dice_.percent(60);
  std::vector<std::vector<std::string>> before;
  for (SimNode* n : changed) {
    std::vector<std::string>& directories = n->plan().log_dirs;
    before.push_back(directories);
    if (reversed) {
      std::ranges::reverse(directories);
    } else {
      directories.insert(directories.begin(), directories.back() + "/new");
    }
    restart(*n);
  }
  open("order of log.dirs", fmt::format("{} nodes", changed.size()), [this, changed, before] {
    for (size_t i = 0; i < changed.size(); ++i) {
      changed[i]->plan().log_dirs = before[i];
      restart(*changed[i]);
    }
  });
  must_not_serve_ = std::move(changed);
  after(dice_.between(300, 4'000), [this] { finish(); });
}

// --- processes and addresses ---

// With empty devices, or as a clone of the machine.
void Accidents::duplicate(SimNode& node) {
  const bool clone = dice_.percent(40);
  open("duplicate id", fmt::format("node {}, {}", node.id().v, clone ? "a clone" : "empty"), [] {});
  NodePlan plan = node.plan();
  plan.advertised_host.clear();
  must_not_serve_ = {&start_stranger(std::move(plan), clone ? copy_of(node) : Disks())};
  rule_ = [this, &node] {
    const meta::Broker* known = newest_image(nodes_)->broker(node.id());
    return known != nullptr && known->fenced ? fmt::format("node {} is fenced", node.id().v) : std::string();
  };
  after(2 * session_ms() + 2'000, [this] { finish(); });
}

// The only node of another cluster takes the address of a voter. Sometimes another voter starts with empty
// devices meanwhile; it can tell the two clusters apart only if it reaches both.
void Accidents::foreign(SimNode& node) {
  const bool asks_all = world_.healed && world_.knobs.setup != QuorumSetup::grown;
  SimNode* empty = asks_all && world_.knobs.survives_loss_of_a_disk() ? other_voter(node) : nullptr;
  if (empty != nullptr && !nemesis_.may_empty(*empty)) empty = nullptr;
  open("foreign cluster", fmt::format("at the address of node {}", node.id().v),
       [this, &node] { nemesis_.bring_up(node); });
  NodePlan plan = node.plan();
  plan.voters.clear();
  plan.bootstrap.clear();
  plan.client_port = kOtherPort;
  SimNode& stranger = start_stranger(std::move(plan), {});
  replace(node, stranger);
  if (empty == nullptr) return finish_in_a_while();
  after(2'000, [this, empty, &stranger] {
    world_.meet(rare("empty-among-clusters"));
    undo_ = [mount = unmount(*empty, 0, empty->disk().devices()), undo = std::move(undo_)] {
      undo();
      mount();
    };
    rule_ = [empty, &stranger] {
      const bool adopted = empty->runs() && stranger.runs() && !stranger.broker().cluster_id().empty() &&
                           empty->broker().cluster_id() == stranger.broker().cluster_id();
      return adopted ? fmt::format("node {} has joined it", empty->id().v) : std::string();
    };
    finish_in_a_while();
  });
}

// The settings of the other nodes keep the old address.
void Accidents::moved(SimNode& node) {
  open("changed address", fmt::format("node {}", node.id().v), [this, &node] {
    node.plan().internal_port = SimNode::kInternalPort;
    restart(node);
  });
  node.plan().internal_port = kOtherPort;
  restart(node);
  if (!world_.healed) return finish_in_a_while();
  after(4 * session_ms() + 10'000, [this, &node] {
    if (node.state() != SimNode::State::serving)
      world_.fail(fmt::format("accident: node {} does not serve at its new address", node.id().v));
    finish();
  });
}

// A clean stop; Nemesis::on_end() starts each node again.
void Accidents::restart_all() {
  open("restart of all", "", [] {});
  for (const auto& node : nodes_) {
    if (node->state() == SimNode::State::serving && !node->is_paused()) node->stop();
  }
  after(5'000, [this] { finish(); });
}

// --- the means ---

Accidents::Disks Accidents::copy_of(const SimNode& node) {
  Disks disks;
  for (size_t i = 0; i < node.disk().devices(); ++i) disks.push_back(node.disk().copy(i));
  return disks;
}

void Accidents::restart(SimNode& node) {
  node.kill();
  nemesis_.bring_up(node);
}

SimNode& Accidents::start_stranger(NodePlan plan, const Disks& disks) {
  plan.host = fmt::format("x{}", strangers_.size() + 1);
  lines_.push_back(std::make_unique<NodeLines>(world_, plan.host, verbose_));
  SimNode& stranger = *strangers_.emplace_back(std::make_unique<SimNode>(
      world_.scheduler, world_.network, std::move(plan), lines_.back().get(), TraceLevel::debug));
  for (size_t i = 0; i < disks.size(); ++i) stranger.disk().restore(i, *disks[i]);
  stranger.start();
  return stranger;
}

void Accidents::replace(SimNode& node, SimNode& stranger) {
  replaced_ = &node;
  world_.kept_down.insert(node.id().v);
  node.kill();
  world_.network.redirect(node.host().name(), &stranger.host());
}

SimNode* Accidents::other_voter(const SimNode& node) {
  SimNode& other = *nodes_[dice_.index(static_cast<size_t>(world_.knobs.voters))];
  return &other == &node ? nullptr : &other;
}

}  // namespace millrace::sim
