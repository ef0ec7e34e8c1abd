#include "sim/cluster/nemesis.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "broker/cluster/membership.h"
#include "broker/quorum/metadata_ledger.h"
#include "broker/storage/partition_host.h"
#include "ledger/raft_store.h"
#include "sim/world/log_files.h"

namespace millrace::sim {

namespace {

constexpr uint32_t kFaultEvent = 6;
constexpr int64_t kHourMs = 3'600'000;
constexpr int64_t kYearMs = 365 * 24 * kHourMs;

}  // namespace

void Nemesis::begin() {
  hunting_ = true;
  if (world_.knobs.faults.absence) plan_absence();
  arm();
  if (world_.knobs.faults.rot) arm_rot();
}

void Nemesis::arm() {
  const int64_t gap_us =
      dice_.skewed(world_.knobs.pace.fault_gap_ms * 100, world_.knobs.pace.fault_gap_ms * 2'000);
  world_.scheduler.at(world_.scheduler.now_us() + gap_us, kFaultEvent, [this] {
    if (over_) return;
    act();
    arm();
  });
}

void Nemesis::note(const char* kind, const std::string& what) {
  ++faults_;
  world_.count(std::string("fault: ") + kind);
  world_.say(fmt::format("fault {}: {}", kind, what));
}

// Mostly short, but sometimes long enough for timeouts to expire.
void Nemesis::in_a_while(std::function<void()> f) {
  const Knobs& k = world_.knobs;
  after(dice_.percent(35) ? dice_.between(k.metadata.election_timeout_ms, 2 * k.metadata.session_timeout_ms)
                          : dice_.skewed(20, k.pace.fault_ms_max),
        std::move(f));
}

void Nemesis::after(int64_t ms, std::function<void()> f) {
  world_.scheduler.at(world_.scheduler.now_us() + ms * 1'000, kFaultEvent, [this, f = std::move(f)] {
    if (!over_) f();
  });
}

size_t Nemesis::missing() const {
  return static_cast<size_t>(std::ranges::count_if(nodes_, [](const std::unique_ptr<SimNode>& n) {
    return !n->runs() || n->is_paused() || n->state() != SimNode::State::serving;
  }));
}

SimNode* Nemesis::pick_running(bool may_stop_it) {
  if (may_stop_it && missing() >= static_cast<size_t>(world_.knobs.pace.down_max)) return nullptr;
  std::vector<SimNode*> running;
  for (const auto& node : nodes_) {
    if (node->runs() && !node->is_paused()) running.push_back(node.get());
  }
  return running.empty() ? nullptr : running[dice_.index(running.size())];
}

void Nemesis::act() {
  const FaultKinds& f = world_.knobs.faults;
  switch (dice_.below(19)) {
    case 0:
      if (SimNode* n = f.kill ? pick_running(true) : nullptr) {
        kill(*n);
        strike_again();
      }
      break;
    case 1:
      if (SimNode* n = f.power ? pick_running(true) : nullptr) {
        cut_power(*n);
        strike_again();
      }
      break;
    case 2:
      if (SimNode* n = f.pause ? pick_running(true) : nullptr) pause(*n);
      break;
    case 3:
      if (f.partition) partition();
      break;
    case 4:
      if (f.one_way) one_way();
      break;
    case 5:
      if (SimNode* n = f.isolate ? pick_running(false) : nullptr) {
        isolate(*n);
        strike_again();
      }
      break;
    case 6:
      if (f.clog) clog();
      break;
    case 7:
      if (f.cut && world_.network.cut_one()) note("cut", "a connection");
      break;
    case 8:
      if (SimNode* n = f.disk_error ? pick_running(true) : nullptr) disk_error(*n);
      break;
    case 9:
      if (SimNode* n = f.disk_full ? pick_running(false) : nullptr) disk_full(*n);
      break;
    case 10:
      if (SimNode* n = f.clock ? pick_running(false) : nullptr) jump_clock(*n);
      break;
    case 11:
      if (SimNode* n = f.drift ? pick_running(false) : nullptr) drift(*n);
      break;
    case 12:
      if (SimNode* n = f.stop ? pick_running(true) : nullptr) stop(*n);
      break;
    case 13:
      if (SimNode* n = f.slow_disk ? pick_running(false) : nullptr) slow_disk(*n);
      break;
    case 14:
      if (f.client_kill) kill_client();
      break;
    case 15:
      if (SimNode* n = f.dead_disk ? pick_running(true) : nullptr) dead_disk(*n);
      break;
    case 16:
      if (f.client_pause) pause_client();
      break;
    case 17:
      if (f.outage) outage();
      break;
    default:
      if (SimNode* n = f.empty_disk ? pick_running(true) : nullptr; n != nullptr && may_empty(*n))
        empty_disk(*n);
      break;
  }
}

// --- processes and machines ---

void Nemesis::bring_up(SimNode& node) {
  if (world_.kept_down.contains(node.id().v) || (&node == absent_ && !over_)) return;
  if (node.state() == SimNode::State::off) node.power_on();
  if (node.state() != SimNode::State::dead) return;
  world_.say(fmt::format("node {} starts", node.id().v));
  node.start();
}

// Sometimes a second node fails while the others still handle the first failure; if power may fail, in the
// middle of a write. For a moment one more node than `down_max` may be down.
void Nemesis::strike_again() {
  if (!dice_.percent(world_.knobs.pace.second_blow_percent)) return;
  const int64_t within_us = world_.knobs.metadata.election_timeout_ms * 2'000;
  world_.scheduler.at(world_.scheduler.now_us() + dice_.skewed(1'000, within_us), kFaultEvent, [this] {
    SimNode* other = over_ ? nullptr : pick_running(false);
    if (other == nullptr) return;
    const bool dark = world_.knobs.faults.power && dice_.percent(70);
    note("second blow",
         fmt::format("node {}{}", other->id().v, dark ? ", in the midst of what it writes" : ""));
    if (dark) {
      other->disk().cut_power_after(dice_.below(12));
      world_.scheduler.at(world_.scheduler.now_us() + 500'000, kFaultEvent,
                          [other] { other->disk().cancel_cut(); });
    } else {
      other->kill();
      in_a_while([this, other] { bring_up(*other); });
    }
  });
}

void Nemesis::kill(SimNode& node) {
  note("kill", fmt::format("node {}", node.id().v));
  node.kill();
  in_a_while([this, &node] { bring_up(node); });
}

// At once, or in the middle of a later write.
void Nemesis::cut_power(SimNode& node) {
  if (dice_.percent(50)) {
    const uint64_t changes = dice_.below(100);
    note("power", fmt::format("node {}, after {} more changes on its disk", node.id().v, changes));
    node.disk().cut_power_after(changes);
    world_.scheduler.at(world_.scheduler.now_us() + 2'000'000, kFaultEvent,
                        [&node] { node.disk().cancel_cut(); });
    return;
  }
  note("power", fmt::format("node {}", node.id().v));
  node.power_off();
  in_a_while([this, &node] { bring_up(node); });
}

void Nemesis::on_end(SimNode& node, const std::string& why) {
  world_.say(fmt::format("node {} ended: {}", node.id().v, why));
  if (why == "power failed in the midst of writing") world_.meet(rare("power-mid-write"));
  if (why == "every data directory failed") {
    world_.meet(rare("all-directories-dead"));
    world_.count("node ended as its disks failed");
    reboot(node);
  } else if (why.starts_with("start: ")) {
    world_.count("start failed");
    if (has_rotten_metadata(node)) put_metadata_aside(node);
  }
  if (over_) {
    world_.scheduler.at(world_.scheduler.now_us() + 500'000, kFaultEvent, [this, &node] { bring_up(node); });
    return;
  }
  in_a_while([this, &node] { bring_up(node); });
}

// Needed after a failed sync: what it did not write is not on the medium, whatever the page cache still
// shows.
void Nemesis::reboot(SimNode& node) {
  node.power_off();
  node.disk().clear_faults();
}

void Nemesis::pause(SimNode& node) {
  note("pause", fmt::format("node {}", node.id().v));
  node.pause();
  in_a_while([this, &node, life = node.life(), since_us = world_.scheduler.now_us()] {
    if (node.life() != life || !node.is_paused()) return;
    const int64_t stood_us = world_.scheduler.now_us() - since_us;
    world_.say(fmt::format("node {} goes on", node.id().v));
    if (stood_us > world_.knobs.metadata.session_timeout_ms * 1'000) world_.meet(rare("stood-still"));
    node.resume();
  });
}

void Nemesis::stop(SimNode& node) {
  if (node.state() != SimNode::State::serving) return;
  note("stop", fmt::format("node {}", node.id().v));
  node.stop();
}

// The node usually returns before the faults end, so that they also hit the rebuilding of its replicas.
void Nemesis::plan_absence() {
  after(dice_.between(3'000, 12'000), [this] {
    absent_ = world_.losses.in_accident ? nullptr : pick_running(true);
    if (absent_ == nullptr) return plan_absence();
    note("absence", fmt::format("node {}", absent_->id().v));
    absent_->kill();
    after(dice_.between(21'000, 35'000), [this] { bring_up(*std::exchange(absent_, nullptr)); });
  });
}

// All nodes fail at once, as when a whole rack loses power; each starts again after its own delay.
void Nemesis::outage() {
  const bool dark = world_.knobs.faults.power && dice_.percent(50);
  note("outage", dark ? "all machines lose power" : "all processes die");
  for (const auto& node : nodes_) {
    if (!node->runs()) continue;
    dark ? node->power_off() : node->kill();
    in_a_while([this, &n = *node] { bring_up(n); });
  }
}

// nullptr: the client that was drawn does not run.
ClientProcess* Nemesis::draw_client() {
  if (clients_.empty()) return nullptr;
  ClientProcess* chosen = clients_[dice_.index(clients_.size())];
  return chosen->runs() ? chosen : nullptr;
}

void Nemesis::kill_client() {
  ClientProcess* chosen = draw_client();
  if (chosen == nullptr) return;
  note("client kill", chosen->name());
  chosen->kill();
  world_.scheduler.at(world_.scheduler.now_us() + dice_.between(10, 3'000) * 1'000, kFaultEvent,
                      [chosen] { chosen->start(); });
}

// The client then continues as if nothing had happened; its group may have removed it meanwhile.
void Nemesis::pause_client() {
  ClientProcess* chosen = draw_client();
  if (chosen == nullptr) return;
  note("client pause", chosen->name());
  chosen->pause();
  after(dice_.between(100, int64_t{2} * world_.knobs.workload.group_session_ms),
        [chosen] { chosen->resume(); });
}

// --- links ---

void Nemesis::block(std::vector<HostPair> pairs) {
  links_.block(pairs);
  in_a_while([this, pairs = std::move(pairs)] { links_.unblock(pairs); });
}

void Nemesis::partition() {
  std::vector<SimHost*> sides[2];
  std::string names;
  for (const auto& node : nodes_) {
    const size_t side = dice_.index(2);
    sides[side].push_back(&node->host());
    if (side == 0) names += " " + node->host().name();
  }
  if (sides[0].empty() || sides[1].empty()) return;
  if (dice_.percent(40)) {
    for (ClientProcess* c : clients_) sides[dice_.index(2)].push_back(&c->host());
  }
  std::vector<HostPair> pairs;
  for (SimHost* a : sides[0]) {
    for (SimHost* b : sides[1]) add_both_ways(pairs, *a, *b);
  }
  note("partition", "apart:" + names);
  block(std::move(pairs));
}

void Nemesis::one_way() {
  std::vector<HostPair> pairs;
  std::string names;
  for (const auto& a : nodes_) {
    for (const auto& b : nodes_) {
      if (a == b || !dice_.percent(30)) continue;
      pairs.emplace_back(&a->host(), &b->host());
      names += fmt::format(" {}>{}", a->host().name(), b->host().name());
    }
  }
  if (pairs.empty()) return;
  note("one-way", "no way:" + names);
  block(std::move(pairs));
}

void Nemesis::isolate(SimNode& node) {
  std::vector<HostPair> pairs;
  const bool from_nodes = dice_.percent(80);
  if (from_nodes) {
    for (const auto& other : nodes_) add_both_ways(pairs, node.host(), other->host());
  }
  const bool from_clients = !from_nodes || dice_.percent(40);
  if (from_clients) {
    for (ClientProcess* c : clients_) add_both_ways(pairs, node.host(), c->host());
  }
  note("isolate", fmt::format("node {} from {}{}", node.id().v, from_nodes ? "nodes " : "",
                              from_clients ? "clients" : ""));
  block(std::move(pairs));
}

// Isolates a new leader, whose newest entry then exists on no other node. The next leader is isolated, too;
// then the first one is released, so that it can be elected again while the second has another entry at the
// same index (Raft, figure 8).
void Nemesis::on_leader(SimNode& node) {
  if (over_ || !hunting_ || hunted_.size() > 1 || !dice_.percent(world_.knobs.pace.hunt_percent)) return;
  std::vector<HostPair> pairs;
  for (const auto& other : nodes_) add_both_ways(pairs, node.host(), other->host());
  note("hunt", fmt::format("node {} has just been elected", node.id().v));
  links_.block(pairs);
  const int64_t timeout_ms = world_.knobs.metadata.election_timeout_ms;
  if (!hunted_.empty()) release(hunted_.begin()->first, dice_.between(timeout_ms / 4, timeout_ms));
  const uint64_t prey = ++last_prey_;
  hunted_[prey] = std::move(pairs);
  release(prey, dice_.between(3, 6) * timeout_ms);
}

void Nemesis::release(uint64_t prey, int64_t in_ms) {
  after(in_ms, [this, prey] {
    const auto at = hunted_.find(prey);
    if (at == hunted_.end()) return;
    links_.unblock(at->second);
    hunted_.erase(at);
  });
}

void Nemesis::clog() {
  std::vector<SimHost*> hosts;
  for (const auto& node : nodes_) hosts.push_back(&node->host());
  const int64_t for_us = dice_.skewed(50, 5'000) * 1'000;
  std::string names;
  for (SimHost* a : hosts) {
    for (SimHost* b : hosts) {
      if (a == b || !dice_.percent(25)) continue;
      world_.network.clog(*a, *b, for_us);
      names += fmt::format(" {}>{}", a->name(), b->name());
    }
  }
  if (names.empty()) return;
  note("clog", fmt::format("for {} ms:{}", for_us / 1'000, names));
}

// --- disks and clocks ---

void Nemesis::disk_error(SimNode& node) {
  SimDisk::Device& d = node.disk().device(dice_.index(node.disk().devices()));
  if (dice_.percent(50)) {
    d.syncs_until_error = 1 + dice_.below(40);
    note("disk error", fmt::format("{}: the {}th sync", d.root, d.syncs_until_error));
  } else {
    d.errors[static_cast<size_t>(DiskCall::write)] = 20'000;
    note("disk error", fmt::format("{}: writes", d.root));
  }
  in_a_while([this, &node, &d] {
    d.errors[static_cast<size_t>(DiskCall::write)] = d.syncs_until_error = 0;
    const bool met = node.disk().errors_met();
    if (!met) return;
    // The machine is repaired.
    world_.say(fmt::format("node {} is mended", node.id().v));
    reboot(node);
    in_a_while([this, &node] { bring_up(node); });
  });
}

void Nemesis::disk_full(SimNode& node) {
  SimDisk::Device& d = node.disk().device(dice_.index(node.disk().devices()));
  d.capacity = d.used + dice_.below(20'000);
  note("disk full", fmt::format("{}: {} bytes are left", d.root, d.capacity - d.used));
  in_a_while([this, &node, &d, before = node.disk().counters.short_writes, life = node.life()] {
    d.capacity = UINT64_MAX;
    if (node.life() != life) restart_if_too_full_to_recover(node, d.root);
    if (node.life() != life || !node.runs()) return;
    if (node.disk().counters.short_writes != before) world_.meet(rare("disk-full"));
    const auto state = node.broker().host().data_directories().state_of(d.root);
    if (!state || !state->full()) return;
    world_.scheduler.at(world_.scheduler.now_us() + 3'000'000, kFaultEvent, [this, &node, life] {
      if (node.life() == life && node.state() == SimNode::State::serving &&
          node.broker().health_problem().empty())
        world_.meet(rare("disk-full-resumed"));
    });
  });
}

// The operator has made space, and does what the message of the broker says.
void Nemesis::restart_if_too_full_to_recover(SimNode& node, const std::string& root) {
  if (!node.runs()) return;
  const auto state = node.broker().host().data_directories().state_of(root);
  if (!state || !state->failure().ends_with(broker::kTooFullToRecover)) return;
  world_.say(fmt::format("node {} is restarted, because {} has space again", node.id().v, root));
  reboot(node);
  in_a_while([this, &node] { bring_up(node); });
}

// Nothing can be read or written there any more. Later the disk works again (a bad cable), or all disks of
// the machine are replaced.
void Nemesis::dead_disk(SimNode& node) {
  SimDisk::Device& d = node.disk().device(dice_.index(node.disk().devices()));
  d.dead = true;
  note("dead disk", d.root);
  in_a_while([this, &node] {
    if (world_.knobs.faults.empty_disk && dice_.percent(50) && may_empty(node)) return empty_disk(node);
    world_.say(fmt::format("the disks of node {} are back", node.id().v));
    reboot(node);
    in_a_while([this, &node] { bring_up(node); });
  });
}

bool Nemesis::all_others_vote(const SimNode& node) const {
  if (world_.scheduler.now_us() < world_.votes_in_doubt_until_us) return false;
  return std::ranges::all_of(nodes_, [&](const std::unique_ptr<SimNode>& n) {
    if (n.get() == &node) return true;
    if (n->state() != SimNode::State::serving || n->is_paused()) return false;
    const raft::Raft* core = n->broker().ledger().runner().core();
    return core != nullptr && core->membership().voters.size() == static_cast<size_t>(world_.knobs.voters) &&
           (n->id().v > world_.knobs.voters || core->may_vote());
  });
}

bool Nemesis::may_empty(SimNode& node) {
  note_cured();
  const std::shared_ptr<const meta::Image> image = newest_image(nodes_);
  if (!world_.losses.emptied.empty() || world_.losses.in_accident || !image || !all_others_vote(node))
    return false;
  // If a segment is damaged anywhere, the copy on this node may be needed.
  for (const auto& n : nodes_) {
    if (!rotten_segments(n->disk()).empty()) return false;
  }
  bool safe = true;
  image->topics().for_each([&](const std::string&, const meta::TopicRef& topic) {
    for (size_t i = 0; i < topic->partitions.size() && safe; ++i) {
      const meta::Partition& p = topic->partitions[i];
      if (!std::ranges::contains(p.replicas, node.id())) continue;
      if (p.isr.empty()) safe = false;
      const auto number = static_cast<int32_t>(i);
      int64_t promised = 0;
      if (node.runs()) {
        if (const broker::PartitionRef* mine = node.view().partition(topic->id, number))
          promised = (*mine)->usage().offsets.high_watermark.v;
      }
      safe = safe && std::ranges::any_of(nodes_, [&](const std::unique_ptr<SimNode>& n) {
               if (n.get() == &node || !std::ranges::contains(p.isr, n->id())) return false;
               const broker::PartitionRef* other = n->view().partition(topic->id, number);
               return other != nullptr && !(*other)->offline() && (*other)->usage().durable_end.v >= promised;
             });
    }
  });
  return safe;
}

void Nemesis::empty_disk(SimNode& node) {
  // The first one has the metadata log and is never replaced alone.
  const size_t devices = node.disk().devices();
  const size_t one = devices > 1 && !node.disk().errors_met() ? dice_.index(devices) : 0;
  note("empty disk", fmt::format("node {}{}", node.id().v, one > 0 ? ", one of them" : ""));
  world_.losses.emptied.insert(node.id().v);
  world_.losses.forgetful.insert(node.id().v);
  node.power_off();
  if (one > 0) {
    node.disk().clear_faults();
    node.disk().replace(one);
    world_.meet(rare("one-disk-replaced"));
  } else {
    world_.losses.voteless.insert(node.id().v);
    node.disk().replace_all();
  }
  in_a_while([this, &node] { bring_up(node); });
}

// A node has recovered when all its replicas are in sync again and it votes.
void Nemesis::note_cured() {
  if (world_.losses.in_accident) return;
  std::erase_if(world_.losses.emptied, [&](int32_t id) {
    SimNode& node = *nodes_[static_cast<size_t>(id - 1)];
    if (node.state() != SimNode::State::serving || has_rotten_metadata(node)) return false;
    const raft::Raft* core = node.broker().ledger().runner().core();
    if (core == nullptr) return false;
    if (id <= world_.knobs.voters && (!core->membership().is_voter(node.id()) || !core->may_vote()))
      return false;
    bool whole = !node.plan().is_broker || node.broker().membership().is_registered(*node.view().image);
    node.view().image->topics().for_each([&](const std::string&, const meta::TopicRef& topic) {
      for (const meta::Partition& p : topic->partitions) {
        if (std::ranges::contains(p.replicas, node.id()) && !std::ranges::contains(p.isr, node.id()))
          whole = false;
      }
    });
    if (!whole) return false;
    world_.losses.forgetful.erase(id);
    cured_in_term_[id] = core->term().v;
    return true;
  });
  // The vote that elected the leader of that term may have been on the lost disk.
  std::erase_if(world_.losses.voteless, [&](int32_t id) {
    SimNode& node = *nodes_[static_cast<size_t>(id - 1)];
    if (world_.losses.emptied.contains(id) || !cured_in_term_.contains(id) || !node.runs()) return false;
    const raft::Raft* core = node.broker().ledger().runner().core();
    return core != nullptr && core->term().v > cured_in_term_.at(id) && core->leader() != kNoBroker;
  });
}

void Nemesis::arm_rot() {
  const int64_t gap_us = rot_dice_.skewed(300, 6'000) * 1'000;
  world_.scheduler.at(world_.scheduler.now_us() + gap_us, kFaultEvent, [this] {
    if (over_) return;
    SimNode& node = *nodes_[rot_dice_.index(nodes_.size())];
    if (node.state() == SimNode::State::serving && !node.is_paused()) rot(node);
    arm_rot();
  });
}

// Whether enough other nodes are in sync and have the partition up to `end` on disk, and none of them has
// damage in it. Enough is min.insync.replicas, or all others.
bool Nemesis::stands_in(const Uuid& topic, const meta::Partition& state, int32_t number, int64_t end,
                        const SimNode& victim) {
  int32_t others = 0;
  for (const auto& n : nodes_) {
    if (n.get() == &victim || !std::ranges::contains(state.replicas, n->id())) continue;
    if (n->state() != SimNode::State::serving) return false;  // its log cannot be checked now
    const broker::PartitionRef* p = n->view().partition(topic, number);
    if (p == nullptr) return false;
    for (const std::string& path : rotten_segments(n->disk())) {
      if (io::parent_path(path) == io::join_path((*p)->directory(), (*p)->name().text())) return false;
    }
    if (std::ranges::contains(state.isr, n->id()) && !(*p)->offline() && (*p)->usage().durable_end.v >= end)
      ++others;
  }
  const auto all = static_cast<int32_t>(state.replicas.size()) - 1;
  return others >= std::max(std::min(world_.knobs.min_insync, all), 1);
}

// Flips bits on the medium in a closed segment, or in one of its indexes or its producer snapshot, and drops
// the file from the page cache. Only below a recovery point in a checkpoint: damage beyond it would look like
// the effect of a power cut.
void Nemesis::rot(SimNode& node) {
  note_cured();
  const std::shared_ptr<const meta::Image> image = newest_image(nodes_);
  if (!image || !world_.losses.emptied.empty() || world_.losses.in_accident) return;
  if (rot_dice_.percent(20)) return rot_epochs(node);
  if (rot_dice_.percent(10)) return rot_metadata(node);
  const SimDisk& disk = node.disk();
  std::vector<ClosedSegment> closed;
  node.view().hosted.for_each([&](const Uuid& id, const std::shared_ptr<const broker::HostedTopic>& topic) {
    int32_t number = -1;
    for (const broker::PartitionRef& p : topic->partitions) {
      const meta::Partition* state = image->partition(id, PartitionId(++number));
      if (!p || p->offline() || state == nullptr || !std::ranges::contains(state->replicas, node.id()))
        continue;
      const int64_t noted = p->usage().recovery_point.v;
      for (ClosedSegment& s : closed_segments(disk, io::join_path(p->directory(), p->name().text()))) {
        if (s.end > noted || !stands_in(id, *state, number, s.end, node)) break;
        closed.push_back(std::move(s));
      }
    }
  });
  if (closed.empty()) return;
  const ClosedSegment& chosen = closed[rot_dice_.index(closed.size())];
  std::string path = chosen.path;
  uint64_t from = 0;
  uint64_t size = 0;
  if (rot_dice_.percent(70)) {
    const std::optional<FoundBatch> batch =
        find_batch_below(disk, io::parent_path(path), chosen.base, chosen.end, rot_dice_);
    if (!batch) return;
    // Offset, length and leader epoch of a batch have no checksum in Kafka's format.
    from = batch->position + 16;
    size = batch->size - 16;
  } else {
    const char* const kinds[] = {"index", "timeindex", "txnindex", "snapshot"};
    path.replace(path.size() - 3, 3, kinds[rot_dice_.index(std::size(kinds))]);
    const Bytes* content = disk.content(path);
    if (content == nullptr || content->empty()) return;
    size = content->size();
  }
  flip_bits(node, path, from, size);
}

void Nemesis::flip_bits(SimNode& node, const std::string& path, uint64_t from, uint64_t size) {
  std::set<uint64_t> at;
  for (int64_t flips = rot_dice_.between(1, 3); flips > 0; --flips) at.insert(from + rot_dice_.below(size));
  std::string places;
  for (const uint64_t position : at) {
    node.disk().flip_bit(path, position, static_cast<uint32_t>(rot_dice_.below(8)));
    places += fmt::format(" {}", position);
  }
  node.disk().evict(path);
  note("rot", fmt::format("node {}: {}, bytes{}", node.id().v, path, places));
}

// In any partition: leader epochs can be restored from the batches.
void Nemesis::rot_epochs(SimNode& node) {
  std::vector<std::string> files;
  for (const std::string& path : node.disk().files_under("/")) {
    if (path.ends_with("/leader-epoch-checkpoint") && !node.disk().content(path)->empty())
      files.push_back(path);
  }
  if (files.empty()) return;
  const std::string& path = files[rot_dice_.index(files.size())];
  flip_bits(node, path, 0, node.disk().content(path)->size());
}

// The next start refuses such damage; the node is killed soon, so that it starts again. All others vote, so
// the cluster works without this node.
void Nemesis::rot_metadata(SimNode& node) {
  if (world_.knobs.voters < 3 || !all_others_vote(node)) return;
  std::vector<std::string> files;
  for (const std::string& path : node.disk().files_under(node.metadata_path())) {
    if (path.ends_with(".checkpoint") || path.ends_with(ledger::kHardStateFile)) files.push_back(path);
  }
  if (files.empty()) return;
  const std::string& path = files[rot_dice_.index(files.size())];
  world_.losses.emptied.insert(node.id().v);
  flip_bits(node, path, 0, node.disk().content(path)->size());
  after(rot_dice_.skewed(1, 2'000), [this, &node] {
    if (node.runs() && !node.is_paused()) kill(node);
  });
}

bool Nemesis::has_rotten_metadata(const SimNode& node) {
  const std::vector<std::string> files = node.disk().files_under(node.metadata_path());
  return std::ranges::any_of(files, [&](const std::string& path) {
    return !path.ends_with("/leader-epoch-checkpoint") && node.disk().is_rotten(path);
  });
}

// As the broker demands when it refuses to start. Later the operator adds the node as a voter again.
void Nemesis::put_metadata_aside(SimNode& node) {
  const std::string path = node.metadata_path();
  const Status done = node.disk().rename(path, fmt::format("{}.damaged-{}", path, node.life()));
  if (!done.ok() || !node.disk().sync_directory(io::parent_path(path)).ok()) return;  // tried again later
  world_.say(fmt::format("node {}: its metadata log is put aside", node.id().v));
  world_.losses.voteless.insert(node.id().v);
}

void Nemesis::slow_disk(SimNode& node) {
  SimDisk::Timing& timing = node.disk().timing;
  timing.slow_per_million = 100'000;
  timing.slow_us_max = dice_.between(50, 3'000) * 1'000;
  note("slow disk", fmt::format("node {}: up to {} ms", node.id().v, timing.slow_us_max / 1'000));
  in_a_while([&timing] { timing.slow_per_million = 0; });
}

void Nemesis::jump_clock(SimNode& node) {
  const int64_t by =
      dice_.percent(70) ? dice_.between(-kHourMs, kHourMs) : dice_.between(-10 * kYearMs, 10 * kYearMs);
  node.clock().jump_wall(by);
  note("clock", fmt::format("node {}: by {} ms", node.id().v, by));
}

void Nemesis::drift(SimNode& node) {
  const int64_t ppm = dice_.between(-50'000, 50'000);
  node.clock().set_drift(ppm);
  note("drift", fmt::format("node {}: {} ppm", node.id().v, ppm));
}

void Nemesis::heal() {
  over_ = true;
  world_.say("everything is mended");
  links_.clear();
  world_.network.unclog();
  for (ClientProcess* c : clients_) c->resume();
  for (const auto& node : nodes_) {
    node->disk().cancel_cut();
    bool damaged = node->disk().errors_met();
    for (size_t i = 0; i < node->disk().devices(); ++i) damaged = damaged || node->disk().device(i).dead;
    node->disk().clear_faults();
    node->disk().timing.slow_per_million = 0;
    node->clock().set_drift(0);
    if (node->is_paused()) node->resume();
    if (damaged && node->state() != SimNode::State::off) reboot(*node);
    // Only a start finds such damage, and the one that was planned for it may not have come yet.
    if (node->runs() && has_rotten_metadata(*node)) node->kill();
    bring_up(*node);
  }
}

}  // namespace millrace::sim
