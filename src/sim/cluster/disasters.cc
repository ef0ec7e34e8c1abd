#include "sim/cluster/disasters.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/quorum/metadata_ledger.h"
#include "ledger/metadata_check.h"
#include "ledger/quorum_recovery.h"
#include "sim/cluster/tiered_records.h"

namespace millrace::sim {
namespace {

class Disaster {
 public:
  Disaster(World& world, const std::vector<std::unique_ptr<SimNode>>& nodes, Drill& drill,
           const Drill::Problem& health_problem)
      : world_(world), nodes_(nodes), drill_(drill), health_problem_(health_problem) {
    for (const auto& node : nodes) all_.insert(all_.begin() + dice_.between(0, std::ssize(all_)), node.get());
    for (SimNode* node : all_) {
      if (is_voter(*node)) voters_.push_back(node);
      if (node->plan().is_broker && replicas_.size() < 3) replicas_.push_back(node);
    }
  }

  void run() {
    drill_.create_topic(replicas_);
    write();
    drill_.await([this] { return lag(); });
    if (drill_.failed()) return;
    note_ends();

    const auto voting_replicas =
        std::ranges::count_if(replicas_, [this](SimNode* node) { return is_voter(*node); });
    const uint64_t kind = dice_.below(10);
    bool has_gone_back = false;
    const bool loses_quorum = kind < 3 && all_.size() > 1;
    if (loses_quorum) {
      lose_quorum();
    } else if (kind < 5 && replicas_.size() == 3 &&
               2 * std::min<ptrdiff_t>(voting_replicas, 2) < std::ssize(voters_)) {
      elect_uncleanly();
    } else if (kind == 5 && replicas_.size() == 3 && may_stop(*replicas_[1])) {
      lower_replication_factor();
    } else if (kind == 6 && voters_.size() > 2) {
      remove_live_voter();
    } else if (kind == 7) {
      restore_by_file_copy();
      has_gone_back = true;
    } else {
      restore_snapshots();
      has_gone_back = true;
    }
    heal();
    drill_.await([this, has_gone_back, loses_quorum] {
      // Only a cluster with older metadata may take its own past for another copy.
      if (has_gone_back || loses_quorum) drill_.take_over_if_asked();
      return tier_problem(world_.object_store, nodes_, has_gone_back);
    });
    if (!drill_.failed()) judge();
  }

 private:
  using Nodes = Drill::Nodes;
  using Backups = std::vector<std::pair<SimNode*, std::vector<std::shared_ptr<Inode>>>>;

  // --- the disasters ---

  // Any node with a disk may be chosen for the recovery, also one whose metadata are old.
  void lose_quorum() {
    note("lost quorum");
    let_replicas_differ();
    used_epoch_ = state().leader_epoch;
    const size_t lost =
        std::min(voters_.size() / 2 + 1 + dice_.index(2), std::min(voters_.size(), all_.size() - 1));
    for (SimNode* node : all_) node->kill();
    for (size_t i = 0; i < lost; ++i) lose_disks(*voters_[i]);
    Nodes survivors = all_;
    std::erase_if(survivors, [this](SimNode* node) { return std::ranges::contains(emptied_, node); });
    (void)drill_.allow_loss_except_on(survivors);

    SimNode& chosen = dice_.percent(50) ? newest_of(survivors) : *survivors[dice_.index(survivors.size())];
    recover_quorum(chosen);
    for (SimNode* node : emptied_) {
      node->plan().voters.clear();
      node->plan().bootstrap = {{chosen.plan().host, SimNode::kInternalPort}};
    }
  }

  // The replica that stops last has the most records, and stays down during the election.
  void elect_uncleanly() {
    note("unclean election");
    SimNode& complete = *replicas_[dice_.index(3)];
    Nodes behind = replicas_;
    std::erase(behind, &complete);
    if (dice_.percent(50)) std::ranges::reverse(behind);
    for (SimNode* node : behind) {
      stop(*node);
      write();
    }
    complete.kill();
    if (!is_voter(*behind[0]) && dice_.percent(50)) lose_disks(*behind[0]);
    const std::set<int64_t> lost = drill_.allow_loss_except_on(behind, /*keeps_metadata=*/true);
    for (SimNode* node : behind) node->start();
    drill_.await([&] { return not_serving(behind); });
    drill_.await([&] {
      (void)drill_.elect(Drill::kTopic, 0, wire::ElectionType::unclean);
      return state().leader == kNoBroker || state().leader == complete.id() ? "no leader is elected" : "";
    });
    if (dice_.percent(50)) write();
    heal();
    std::set<int64_t> kept = Drill::records_on(complete, /*set_aside=*/true);
    kept.merge(drill_.records_in_both_tiers(complete));  // a last upload may have been committed
    if (!std::ranges::includes(kept, lost))
      world_.fail(
          fmt::format("lost-write: node {} has removed committed records without a copy", complete.id().v));
    world_.meet(rare("records-set-aside"));
  }

  void lower_replication_factor() {
    note("lower replication factor");
    stop(*replicas_[1]);
    write();
    drill_.await([this] {
      return drill_.reassign({replicas_[0], replicas_[1]}) == ErrorCode::none ? "" : "no move starts";
    });
    drill_.pass(1'000);
    if (!std::ranges::contains(state().replicas, replicas_[2]->id()))
      world_.fail("redundancy: a move has deleted a complete replica while one of its targets is behind");
    replicas_.pop_back();
  }

  void remove_live_voter() {
    note("removal of a voter while others are down");
    for (size_t i = 1; may_stop(*voters_[i]); ++i) voters_[i]->kill();
    drill_.pass(dice_.skewed(0, 5'000));
    (void)drill_.remove_voter(voters_[0]->id());
    drill_.await([this] {
      const raft::Raft* core = controller();
      const bool commits = core != nullptr && core->commit_index() >= core->log().membership_index();
      return commits ? "" : "the removal of a voter has stopped the quorum";
    });
  }

  void restore_by_file_copy() {
    note("restore by file copy");
    Backups backups;
    for (SimNode* node : all_) stop(*node);
    for (SimNode* node : all_) back_up(*node, backups);
    heal();
    let_replicas_differ();
    for (SimNode* node : all_) node->kill();
    restore(backups);
  }

  // Snapshots of running nodes, of different ages, are restored on some or all nodes.
  void restore_snapshots() {
    note("restore of snapshots");
    Backups backups;
    const size_t count = dice_.percent(40) ? all_.size() : 1 + dice_.index(all_.size());
    for (size_t i = 0; i < count; ++i) {
      back_up(*all_[i], backups);
      write();
    }
    let_replicas_differ();
    const auto voters = static_cast<size_t>(
        std::ranges::count_if(backups, [this](const auto& b) { return is_voter(*b.first); }));
    const bool quorum_lost = 2 * voters >= voters_.size();
    for (size_t i = 0; i < (quorum_lost ? all_.size() : count); ++i) all_[i]->kill();
    restore(backups);
    for (const auto& [node, disks] : backups)
      expect_ok(ledger::accept_backup(node->disk(), node->clock(), node->plan().log_dirs[0], node->id(),
                                      random_.uuid()));
    if (quorum_lost && voters_.size() > 1) recover_quorum(newest_of(all_));
  }

  // --- the steps ---

  void note(const std::string& kind) {
    world_.say("disaster: " + kind);
    world_.count("disaster: " + kind);
  }

  void expect_ok(const Status& status) {
    if (!status.ok()) world_.fail("disaster: " + status.error().message);
  }

  void write() {
    drill_.await([this] { return drill_.write() == ErrorCode::none ? "" : "nothing can be written"; });
  }

  void stop(SimNode& node) {
    world_.say(fmt::format("drill: node {} stops", node.id().v));
    if (node.state() != SimNode::State::serving || dice_.percent(50)) return node.kill();
    node.stop();
    drill_.await([&] { return node.runs() ? "a node does not stop" : ""; });
  }

  // Leaves replicas and copies of the metadata of different lengths and epochs. Some nodes stay down.
  void let_replicas_differ() {
    for (int64_t rounds = dice_.between(1, 6); rounds > 0 && !drill_.failed(); --rounds) {
      SimNode& node = *all_[dice_.index(all_.size())];
      if (!node.runs()) {
        node.start();
      } else if (may_stop(node)) {
        stop(node);
      }
      drill_.pass(dice_.skewed(0, 3'000));
      (void)drill_.write();  // the partition may have no leader
    }
  }

  void lose_disks(SimNode& node) {
    world_.say(fmt::format("drill: node {} loses its disks", node.id().v));
    node.disk().replace_all();
    emptied_.push_back(&node);
    // It has forgotten the addresses of the voters, and its only bootstrap server may be down.
    if (node.plan().bootstrap.size() != 1) return;
    node.plan().bootstrap.clear();
    for (SimNode* voter : voters_)
      node.plan().bootstrap.push_back({voter->plan().host, SimNode::kInternalPort});
  }

  static void back_up(SimNode& node, Backups& backups) {
    backups.emplace_back().first = &node;
    for (size_t i = 0; i < node.disk().devices(); ++i) backups.back().second.push_back(node.disk().copy(i));
  }

  void restore(const Backups& backups) {
    for (const auto& [node, disks] : backups) {
      world_.say(fmt::format("drill: node {} is restored", node->id().v));
      for (size_t i = 0; i < disks.size(); ++i) node->disk().restore(i, *disks[i]);
    }
    (void)drill_.allow_loss_except_on(all_);
  }

  void recover_quorum(SimNode& node) {
    world_.say(fmt::format("drill: the quorum is recovered on node {}", node.id().v));
    expect_ok(ledger::recover_quorum(node.disk(), node.clock(), node.plan().log_dirs[0], node.id(),
                                     random_.uuid()));
    node.start();
  }

  // The nodes return one by one, so that a replica which is behind may be alone for a while.
  void heal() {
    for (SimNode* node : all_) {
      if (node->runs()) continue;
      node->start();
      drill_.pass(dice_.skewed(0, 4'000));
    }
    drill_.await([this] { return not_serving(all_); });
    drill_.await([this] {
      restore_a_vote();
      give_up_lost_disks();
      return health_problem_();
    });
    for (size_t i = 0; i < all_.size(); ++i) write();
    drill_.await([this] {
      restore_a_vote();  // a removal that has timed out can take effect when the other voters are back
      return lag();
    });
  }

  void restore_a_vote() {
    if (controller() == nullptr) return;
    const raft::VoterSet members = controller()->membership();
    for (SimNode* node : voters_) {
      if (!members.is_voter(node->id())) return void(drill_.add_voter(node->id()));
      if (!node->runs() || node->broker().ledger().runner().membership() != members) return;
      if (!node->broker().ledger().runner().may_vote()) return void(drill_.remove_voter(node->id()));
    }
    for (SimNode* node : all_) {
      if (!is_voter(*node) && members.is_voter(node->id())) return void(drill_.remove_voter(node->id()));
    }
  }

  // Every other partition has to get its leader without the operator.
  void give_up_lost_disks() {
    const std::shared_ptr<const meta::Image> image = newest_image(nodes_);
    image->topics().for_each([&](const std::string& name, const meta::TopicRef& topic) {
      for (size_t i = 0; i < topic->partitions.size(); ++i) {
        const meta::Partition& p = topic->partitions[i];
        const auto elect = [&](wire::ElectionType type) {
          return drill_.elect(name, static_cast<int32_t>(i), type);
        };
        if (p.leader != kNoBroker) continue;
        if (is_lost(p)) {
          if (elect(wire::ElectionType::reset) == ErrorCode::none) world_.meet(rare("partition-reset"));
        } else if (!p.elr.empty() && were_emptied(p.elr) && !were_emptied(p.last_known_elr)) {
          // The last leader has its disk, but is not eligible after its crash. The controller waits for the lost disk.
          (void)elect(wire::ElectionType::unclean);
        }
      }
    });
  }

  // --- what is known ---

  bool is_voter(const SimNode& node) const { return node.id().v <= world_.knobs.voters; }
  SimNode& node_of(BrokerId id) const { return *nodes_[static_cast<size_t>(id.v) - 1]; }
  meta::Partition state() const { return newest_image(nodes_)->topic(Drill::kTopic)->partitions[0]; }

  bool is_lost(const meta::Partition& p) const { return were_emptied(p.replicas); }
  bool were_emptied(const std::vector<BrokerId>& brokers) const {
    return std::ranges::all_of(brokers,
                               [this](BrokerId id) { return std::ranges::contains(emptied_, &node_of(id)); });
  }

  /// Whether the quorum keeps its majority without the node.
  bool may_stop(const SimNode& node) const {
    const auto stays = [&](const SimNode* voter) { return voter != &node && voter->runs(); };
    return 2 * std::ranges::count_if(voters_, stays) > std::ssize(voters_);
  }

  const raft::Raft* controller() const {
    for (SimNode* node : all_) {
      if (node->runs() && node->broker().ledger().leading()) return node->broker().ledger().runner().core();
    }
    return nullptr;
  }

  static SimNode& newest_of(const Nodes& stopped) {
    return *std::ranges::max(stopped, {}, [](SimNode* node) {
      const auto log = ledger::verify_metadata_log(node->disk(), node->metadata_path());
      return std::pair(log->term, log->index);
    });
  }

  static std::string not_serving(const Nodes& nodes) {
    for (SimNode* node : nodes) {
      if (node->state() == SimNode::State::serving) continue;
      return fmt::format("node {} waits for {}", node->id().v,
                         node->runs() ? node->broker().waiting_for() : "its start");
    }
    return {};
  }

  std::string lag() const {
    for (SimNode* node : all_) {
      if (node->view().image->topic(Drill::kTopic) == nullptr) return "a node does not know the topic";
    }
    for (SimNode* node : replicas_) {
      if (drill_.records_in_both_tiers(*node) != drill_.records_in_both_tiers(*replicas_[0]))
        return "the replicas have different records";
    }
    return health_problem_();
  }

  // --- the judge ---

  template <class Visit>
  void for_each_earlier_replica(Visit visit) const {
    const std::shared_ptr<const meta::Image> image = newest_image(nodes_);
    for (const auto& [name, count] : world_.topics) {
      const meta::Topic& topic = *image->topic(name);
      for (int32_t i = 0; i < count; ++i) {
        const meta::Partition& p = topic.partitions[static_cast<size_t>(i)];
        for (const BrokerId id : p.replicas) {
          const broker::PartitionRef* replica = node_of(id).view().partition(topic.id, i);
          if (!is_lost(p))
            visit(fmt::format("{}-{} on node {}", name, i, id.v),
                  replica ? (*replica)->usage().offsets.log_end : kNoOffset);
        }
      }
    }
  }

  void note_ends() {
    for_each_earlier_replica([this](const std::string& replica, Offset end) { ends_[replica] = end; });
  }

  // The topics of the earlier phases were complete on all their replicas, so one remaining disk is enough.
  void judge() {
    for (SimNode* node : replicas_) drill_.check_records(*node);
    if (used_epoch_ && state().unclean_epoch <= *used_epoch_)
      world_.fail(fmt::format("epoch: the recovery has used leader epoch {} again", state().unclean_epoch.v));
    for_each_earlier_replica([this](const std::string& replica, Offset end) {
      if (end < ends_[replica])
        world_.fail(fmt::format("lost-write: {} ended at {} before a disaster, and at {} after it", replica,
                                ends_[replica].v, end.v));
    });
  }

  World& world_;
  const std::vector<std::unique_ptr<SimNode>>& nodes_;
  Drill& drill_;
  const Drill::Problem& health_problem_;
  Dice dice_{world_.seed, "disaster"};
  NodeRandom random_{Dice(world_.seed, "disaster ids")};
  Nodes all_;  // in a random order
  Nodes voters_;
  Nodes replicas_;  // of Drill::kTopic
  Nodes emptied_;
  std::optional<LeaderEpoch> used_epoch_;  // of Drill::kTopic, before the quorum was lost
  std::map<std::string, Offset> ends_;
};

}  // namespace

void run_disaster(World& world, const std::vector<std::unique_ptr<SimNode>>& nodes, Drill& drill,
                  const Drill::Problem& health_problem) {
  Disaster(world, nodes, drill, health_problem).run();
}

}  // namespace millrace::sim
