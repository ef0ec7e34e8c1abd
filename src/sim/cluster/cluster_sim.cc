#include "sim/cluster/cluster_sim.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/quorum/metadata_ledger.h"
#include "broker/request/internal_topics.h"
#include "broker/storage/partition_host.h"
#include "check/timeline.h"
#include "client/offsets.h"
#include "ledger/raft_store.h"
#include "sim/clients/admin.h"
#include "sim/clients/brancher.h"
#include "sim/clients/committer.h"
#include "sim/clients/member.h"
#include "sim/clients/observer.h"
#include "sim/clients/operator.h"
#include "sim/clients/pipeline.h"
#include "sim/clients/producer.h"
#include "sim/clients/reader.h"
#include "sim/clients/retained.h"
#include "sim/cluster/accidents.h"
#include "sim/cluster/cluster_loss.h"
#include "sim/cluster/committed_ends.h"
#include "sim/cluster/coordinated_clients.h"
#include "sim/cluster/copy_rules.h"
#include "sim/cluster/disasters.h"
#include "sim/cluster/invariants.h"
#include "sim/cluster/nemesis.h"
#include "sim/cluster/node.h"
#include "sim/cluster/node_lines.h"
#include "sim/cluster/replica_values.h"
#include "sim/cluster/state_watch.h"
#include "sim/cluster/tiered_records.h"
#include "sim/cluster/wrong_node.h"
#include "sim/world/log_files.h"
#include "sim/world/replica_files.h"

namespace millrace::sim {

namespace {

constexpr int64_t kLookUs = 50'000;
constexpr int64_t kFoundingUs = 60'000'000;
constexpr int64_t kLivenessUs = 120'000'000;
constexpr int64_t kBlockDrainUs = 160'000;  // twice what seed 821050010 needs
constexpr int64_t kPageReadUs = 42'000;     // two passes, at the store's mean delay
constexpr int64_t kCalmUs = 3'000'000;
constexpr int64_t kFinalReadUs = 60'000'000;
constexpr int64_t kOneAwayUs = 30'000'000;
constexpr uint64_t kWritesWithoutOne = 10;

class ClusterRun {
 public:
  explicit ClusterRun(const ClusterSimOptions& options)
      : options_(options), world_(options.seed % kRandomSeeds, draw_knobs(options.seed)) {
    if (options.narrate) {
      world_.narrate = [this](const std::string& line) {
        const int64_t us = world_.scheduler.now_us();
        options_.narrate(fmt::format("{:4}.{:06} {}", us / 1'000'000, us % 1'000'000, line));
      };
    }
  }
  ~ClusterRun() {
    for (const auto& c : owned_) c->kill();
    for (const auto& node : nodes_) node->kill();
    if (accidents_) accidents_->kill_processes();
    // Timers of dead processes hold streams, which must not outlive the network.
    world_.scheduler.clear();
  }

  ClusterSimOutcome run() {
    world_.say(describe(world_.knobs));
    make_nodes();
    make_clients();
    invariants_ = std::make_unique<Invariants>(world_, nodes_);
    committed_ends_ = std::make_unique<CommittedEnds>(world_, nodes_);
    watch_ = std::make_unique<StateWatch>(world_, nodes_, members_);
    for (const auto& node : nodes_)
      node->before_end = [this, &ending = *node] { watch_->look_at_tier_start(ending); };
    world_.recovered_since = [this](const std::string& topic, int32_t partition, int64_t offset,
                                    int64_t since_us) {
      return recovered_since(topic, partition, offset, since_us);
    };
    nemesis_ = std::make_unique<Nemesis>(world_, nodes_, killable_);
    wrong_node_ = std::make_unique<WrongNode>(world_, nodes_, *nemesis_);
    accidents_ = std::make_unique<Accidents>(world_, nodes_, *nemesis_, options_.narrate && options_.verbose);
    if (found() && safety() && liveness() && final_reads()) compare_replicas();
    if (final_ && !failed()) disaster();
    return outcome();
  }

 private:
  bool failed() const { return !world_.violation.empty(); }

  void make_nodes() {
    const Knobs& k = world_.knobs;
    world_.network.usual.latency_us_max = k.latency_us_max;
    NodePlan plan;
    plan.data_loops = k.data_loops;
    plan.directories = k.directories;
    plan.seed = world_.seed;
    plan.settings = broker_settings(k);
    plan.election_timeout_ms = k.metadata.election_timeout_ms;
    plan.metadata_append_bytes = k.metadata.append_bytes;
    for (int32_t i = 1; i <= k.nodes; ++i) {
      const BrokerId id{i};
      const io::Endpoint internal{SimNode::host_name(id), SimNode::kInternalPort};
      if (i <= k.voters && k.setup == QuorumSetup::voters) plan.voters.push_back({id, internal});
      if (i <= k.voters && k.setup == QuorumSetup::bootstrap) plan.bootstrap.push_back(internal);
      if (i == 1 && k.setup == QuorumSetup::grown) plan.bootstrap.push_back(internal);
      if (i >= k.first_broker) world_.bootstrap.push_back({SimNode::host_name(id), SimNode::kClientPort});
    }
    plan.segment_bytes = k.log.segment_bytes;
    if (k.tier.enabled) plan.object_store = &world_.object_store;
    plan.tier_sizes = k.tier.sizes;
    plan.write_path = k.log.write_path;
    plan.metadata_log.snapshot_every_bytes = static_cast<size_t>(k.metadata.snapshot_every_bytes);
    plan.metadata_log.trailing_entries = k.metadata.trailing_entries;
    plan.metadata_log.snapshot_chunk_bytes = static_cast<size_t>(k.metadata.snapshot_chunk_bytes);
    for (int32_t i = 1; i <= k.nodes; ++i) {
      plan.id = BrokerId(i);
      plan.is_controller = i <= k.voters;
      plan.is_broker = i >= k.first_broker;
      if (k.racks) plan.rack = rack_name(static_cast<size_t>(i) % 2);
      lines_.push_back(std::make_unique<NodeLines>(world_, SimNode::host_name(plan.id),
                                                   options_.narrate && options_.verbose));
      nodes_.push_back(std::make_unique<SimNode>(world_.scheduler, world_.network, plan, lines_.back().get(),
                                                 TraceLevel::debug));
    }
  }

  template <class Client, class... Arguments>
  Client& add_client(bool killable, Arguments&&... arguments) {
    auto made = std::make_unique<Client>(world_, std::forward<Arguments>(arguments)...);
    Client& client = *made;
    adopt(std::move(made), killable);
    return client;
  }

  void adopt(std::unique_ptr<ClientProcess> client, bool killable) {
    if (killable) killable_.push_back(client.get());
    owned_.push_back(std::move(client));
  }

  void make_clients() {
    const Knobs& k = world_.knobs;
    Dice dice(world_.seed, "clients");
    admin_ = &add_client<SimAdmin>(false, "admin");
    operator_ = &add_client<SimOperator>(false, "operator");
    for (size_t i = 0; i < k.workload.producers; ++i) {
      const bool idempotent = i == 0 || dice.percent(k.workload.idempotent_percent);
      if (i == 1 || (i > 1 && idempotent && dice.percent(30))) {
        producers_.push_back(&add_client<SimPipeline>(true, fmt::format("p{}", i)));
        continue;
      }
      const int16_t acks = idempotent || dice.percent(70) ? int16_t{-1} : static_cast<int16_t>(dice.below(2));
      producers_.push_back(&add_client<SimProducer>(true, fmt::format("p{}", i), idempotent, acks));
    }
    for (size_t i = 0; i < k.workload.readers; ++i) add_client<SimReader>(true, fmt::format("r{}", i));
    for (size_t i = 0; i < k.workload.group_members; ++i)
      members_.push_back(&add_client<SimMember>(true, fmt::format("m{}", i), std::string("group")));
    add_client<SimObserver>(true, "observer", std::string(members_.empty() ? "" : "group"));
    if (k.workload.retained) add_client<SimRetained>(true, "retained");
    for (size_t i = 0; k.workload.committers && i < 2; ++i)
      add_client<SimCommitter>(true, fmt::format("tool{}", i));
    if (k.tier.enabled) producers_.push_back(&add_client<SimBrancher>(true, "brancher"));
    for (auto& client : coordinated_.make()) adopt(std::move(client), true);
  }

  // --- running ---

  /// Runs events until `done` returns true. False: `until_us` was reached first, or a check failed.
  template <class Done>
  bool run_until(int64_t until_us, Done done) {
    Scheduler& s = world_.scheduler;
    int64_t look_at_us = s.now_us();
    while (s.now_us() < until_us) {
      if (s.now_us() >= look_at_us) {
        look_at_us = s.now_us() + kLookUs;
        look();
        if (failed()) return false;
        if (done()) return true;
      }
      if (s.run_one(std::min(until_us, look_at_us))) ++events_;
      look_at_quorum();
      if (std::exchange(world_.look_now, false)) look();
      for (const auto& node : nodes_) {
        const std::string why = node->reap();
        if (!why.empty()) nemesis_->on_end(*node, why);
      }
      accidents_->look();
      if (failed()) return false;
    }
    return false;
  }

  void look() {
    invariants_->look();
    committed_ends_->look();
    watch_->look();
    wrong_node_->look();
    copies_.look();
  }

  // Checks what the event changed in the quorum. A commit is checked at once, against the logs of that
  // moment.
  void look_at_quorum() {
    int64_t committed = 0;
    for (const auto& node : nodes_) {
      const raft::Raft* core = node->runs() ? node->broker().ledger().runner().core() : nullptr;
      if (core == nullptr) continue;
      committed = std::max(committed, core->commit_index().v);
      if (!core->leads() || core->term() <= newest_led_term_) continue;
      newest_led_term_ = core->term();
      look_at_votes(*node, *core);
      nemesis_->on_leader(*node);
    }
    if (committed <= committed_) return;
    committed_ = committed;
    invariants_->look_at_commit();
  }

  // Every node that voted for a leader must have that vote on disk: otherwise it could vote for another after
  // a crash.
  void look_at_votes(const SimNode& leader, const raft::Raft& core) {
    size_t supporters = 0;
    for (const raft::NodeId id : core.membership().voters) {
      const SimNode& voter = *nodes_[static_cast<size_t>(id.v - 1)];
      const Bytes* text = voter.disk().durable_content(
          io::join_path(voter.metadata_path(), std::string(ledger::kHardStateFile)));
      const Result<raft::HardState> state = text == nullptr ? Result<raft::HardState>(ErrorCode::not_found)
                                                            : ledger::parse_hard_state(as_text(*text));
      // A vote that was lost or is damaged proves nothing.
      const bool unknown = !state.ok() || world_.losses.voteless.contains(id.v);
      if (unknown || state->term > core.term() || (state->term == core.term() && state->vote == leader.id()))
        ++supporters;
    }
    if (supporters >= core.membership().majority()) return;
    world_.fail(
        fmt::format("raft: node {} leads in term {}, and {} of {} voters have their vote for it on disk",
                    leader.id().v, core.term().v, supporters, core.membership().voters.size()));
  }

  void pass(int64_t us) {
    (void)run_until(world_.scheduler.now_us() + us, [] { return false; });
  }

  /// Runs until `missing` returns an empty text. If that takes too long, the text is the violation.
  bool await(const std::function<std::string()>& missing, int64_t limit_us = kLivenessUs) {
    if (failed() || missing().empty()) return !failed();
    if (!run_until(world_.scheduler.now_us() + limit_us, [&] { return missing().empty(); }) && !failed())
      world_.fail("liveness: " + missing());
    return !failed();
  }

  // --- the phases ---

  bool found() {
    for (const auto& node : nodes_) node->start();
    admin_->start();
    if (!run_until(world_.scheduler.now_us() + kFoundingUs, [this] { return admin_->prepared(); })) {
      if (!failed()) world_.fail("liveness: the cluster was not founded in time");
      return false;
    }
    // As the manual says. Otherwise the first node would create a new cluster if it lost its disks.
    for (int32_t i = 2; world_.knobs.setup == QuorumSetup::grown && i <= world_.knobs.voters; ++i)
      nodes_.front()->plan().bootstrap.push_back({SimNode::host_name(BrokerId(i)), SimNode::kInternalPort});
    return true;
  }

  bool safety() {
    for (const auto& [topic, partitions] : world_.topics)
      world_.topic_ids[topic] = newest_image(nodes_)->topic(topic)->id;
    world_.say("faults begin");
    world_.producing = world_.consuming = true;
    for (ClientProcess* c : killable_) c->start();
    operator_->start();
    wrong_node_->begin();
    nemesis_->begin();
    world_.object_store.is_faulty = true;
    accidents_->begin();
    loss_.choose_moment();
    pass(world_.knobs.pace.safety_ms * 1'000);
    return !failed();
  }

  /// What keeps the cluster from being healthy; empty: nothing.
  std::string health_problem() {
    for (const auto& node : nodes_) {
      if (node->state() != SimNode::State::serving)
        return fmt::format("node {} does not serve", node->id().v);
    }
    for (const auto& node : nodes_) {
      if (const std::vector<std::string> rotten = rotten_segments(node->disk()); !rotten.empty())
        return fmt::format("node {} still has the damaged {}", node->id().v, rotten.front());
      const meta::Image& image = *node->view().image;
      for (const auto& other : nodes_) {
        const meta::Broker* b = image.broker(other->id());
        if (other->plan().is_broker && (b == nullptr || b->fenced))
          return fmt::format("node {} knows node {} as fenced", node->id().v, other->id().v);
      }
      if (const raft::Raft* core = node->broker().ledger().runner().core();
          core == nullptr || core->membership().voters.size() != static_cast<size_t>(world_.knobs.voters) ||
          (node->id().v <= world_.knobs.voters && !core->may_vote())) {
        return fmt::format("node {} does not vote, or knows of one that does not", node->id().v);
      }
      std::string what;
      image.topics().for_each([&](const std::string& name, const meta::TopicRef& topic) {
        for (size_t i = 0; i < topic->partitions.size() && what.empty(); ++i) {
          const meta::Partition& p = topic->partitions[i];
          if (p.leader == kNoBroker) what = fmt::format("{}-{} has no leader", name, i);
          if (p.isr.size() < p.replicas.size() || !p.adding_replicas.empty() ||
              !p.removing_replicas.empty()) {
            what = fmt::format("{}-{} on node {}: {} of {} replicas in sync, {} coming, {} going", name, i,
                               node->id().v, p.isr.size(), p.replicas.size(), p.adding_replicas.size(),
                               p.removing_replicas.size());
          }
        }
      });
      if (!what.empty()) return what;
    }
    return {};
  }

  /// See World::recovered_since.
  bool recovered_since(const std::string& topic, int32_t partition, int64_t offset, int64_t since_us) {
    const std::shared_ptr<const meta::Image> image = newest_image(nodes_);
    const meta::Topic* t = image ? image->topic(topic) : nullptr;
    if (t == nullptr || static_cast<size_t>(partition) >= t->partitions.size()) return false;
    const BrokerId leader = t->partitions[static_cast<size_t>(partition)].leader;
    if (leader == kNoBroker) return false;
    SimNode& node = *nodes_[static_cast<size_t>(leader.v) - 1];
    if (!node.runs() || node.started_us() <= since_us) return false;
    const broker::PartitionRef* p = node.view().partition(t->id, partition);
    if (p == nullptr) return false;
    const std::vector<ClosedSegment> closed =
        closed_segments(node.disk(), io::join_path((*p)->directory(), (*p)->name().text()));
    return !closed.empty() && offset < closed.back().end;
  }

  static std::string quorum_of(SimNode& node) {
    const raft::Raft* core = node.runs() ? node.broker().ledger().runner().core() : nullptr;
    if (core == nullptr) return fmt::format("node {}: in no quorum", node.id().v);
    std::string voters;
    for (const raft::NodeId v : core->membership().voters) voters += fmt::format(" {}", v.v);
    return fmt::format(
        "node {}: {} term {}, vote {}, leader {}, log {}..{} of term {}, committed {}, voters{}{}",
        node.id().v, core->leads() ? "leads" : "follows", core->term().v, core->vote().v, core->leader().v,
        core->log().base_index().v, core->log().last_index().v, core->log().last_term().v,
        core->commit_index().v, voters, core->may_vote() ? "" : ", may not vote");
  }

  /// Whether every checked partition that existed from the beginning has one owner, and all members are in
  /// one generation.
  bool group_settled() const {
    if (members_.empty()) return true;
    std::map<client::TopicPartition, int> owners;
    for (const SimMember* m : members_) {
      if (!m->settled() || m->generation() != members_.front()->generation()) return false;
      for (const client::TopicPartition& where : m->owned()) ++owners[where];
    }
    for (const auto& [topic, partitions] : world_.topics) {
      for (int32_t i = 0; i < world_.knobs.partitions; ++i) {
        if (owners[{topic, i}] != 1) return false;
      }
    }
    return true;
  }

  /// A node without which all partitions can still be written; nullptr: there is none.
  SimNode* dispensable_node() {
    const std::shared_ptr<const meta::Image> image = newest_image(nodes_);
    if (world_.knobs.voters < 3) return nullptr;
    Dice dice(world_.seed, "one away");
    const size_t first = dice.index(nodes_.size());
    for (size_t n = 0; n < nodes_.size(); ++n) {
      SimNode& node = *nodes_[(first + n) % nodes_.size()];
      bool needed = false;
      image->topics().for_each([&](const std::string&, const meta::TopicRef& topic) {
        for (int32_t number = 0; const meta::Partition& p : topic->partitions) {
          const size_t wanted = std::min(p.replicas.size(), static_cast<size_t>(world_.knobs.min_insync));
          size_t in_sync = p.isr.size();
          // A smaller ISR that it has proposed can be applied after its death.
          if (const broker::PartitionRef* hosted = node.view().partition(topic->id, number++))
            in_sync = std::min(in_sync, (*hosted)->as_leader().proposed_isr_size().value_or(in_sync));
          if (std::ranges::contains(p.replicas, node.id()) && in_sync <= std::max<size_t>(wanted, 1))
            needed = true;
        }
      });
      if (!needed) return &node;
    }
    return nullptr;
  }

  /// Whether the other nodes keep working when one dies and does not come back.
  bool goes_on_without_one() {
    SimNode* gone = dispensable_node();
    if (gone == nullptr) return true;
    world_.say(fmt::format("node {} dies for a while", gone->id().v));
    world_.count("one away");
    world_.kept_down.insert(gone->id().v);
    gone->kill();
    const uint64_t written = world_.recorder.acknowledged_writes();
    std::string ill;
    const bool well = run_until(world_.scheduler.now_us() + kOneAwayUs, [&] {
      ill = world_.recorder.acknowledged_writes() < written + kWritesWithoutOne ? "hardly anything is written"
                                                                                : std::string();
      const std::shared_ptr<const meta::Image> image = newest_image(nodes_);
      image->topics().for_each([&](const std::string& name, const meta::TopicRef& topic) {
        for (size_t i = 0; i < topic->partitions.size(); ++i) {
          const BrokerId leader = topic->partitions[i].leader;
          if (leader == kNoBroker || leader == gone->id()) ill = fmt::format("{}-{} has no leader", name, i);
          if (std::ranges::contains(topic->partitions[i].isr, gone->id()))
            ill = fmt::format("{}-{} counts on it", name, i);
        }
      });
      return ill.empty();
    });
    if (!well && !failed())
      world_.fail(fmt::format("liveness: 30 s after the death of node {} {}", gone->id().v, ill));
    world_.kept_down.clear();
    gone->start();
    return !failed();
  }

  /// Whether the cluster is whole again after a mistake of the operator that meets no other fault.
  bool survives_a_mistake() {
    if (!world_.knobs.faults.accidents) return true;
    pass(kCalmUs);  // processes that were restarted reach each other again
    for (int tries = 0; tries < 10 && !accidents_->in_progress(); ++tries) accidents_->make_one();
    return await([this, until = world_.scheduler.now_us() + kLivenessUs] {
      if (accidents_->in_progress()) return std::string("a mistake does not end");
      const bool in_doubt = world_.scheduler.now_us() < world_.votes_in_doubt_until_us;
      return in_doubt ? std::string("the voters still change") : health_problem_until(until);
    });
  }

  /// For a wait that ends at `until_us`. With one entry in each message, slow followers of the metadata log can stay behind
  /// the uploads. There is then always a new copy of a topic that they have not heard of, so copies end after half the time.
  std::string health_problem_until(int64_t until_us) {
    std::string ill = health_problem();
    world_.is_metadata_saturated = world_.knobs.metadata.append_bytes == 1 && ill.starts_with("copy") &&
                                   until_us - world_.scheduler.now_us() < kLivenessUs / 2;
    return ill;
  }

  bool clients_idle() const {
    return std::ranges::all_of(producers_, [](const ClientProcess* p) { return p->idle(); }) &&
           admin_->idle();
  }

  /// With min.insync.replicas=1 a replica with flipped bits can become the only member of the ISR. No other
  /// replica may then be elected, so the partition has to wait for an operator.
  bool only_copy_is_damaged() {
    const std::shared_ptr<const meta::Image> image = newest_image(nodes_);
    if (world_.knobs.min_insync > 1 || !image) return false;
    for (const auto& node : nodes_) {
      if (!node->runs() || rotten_segments(node->disk()).empty()) continue;
      for (const log::CommitKey& key : node->broker().host().damaged()) {
        const meta::Partition* p = image->partition(key.topic_id, key.partition);
        if (p != nullptr && p->isr.empty() && p->elr.empty()) return true;
      }
    }
    return false;
  }

  bool liveness() {
    admin_->rest();
    operator_->rest();
    wrong_node_->end();
    accidents_->end();
    nemesis_->heal();
    world_.object_store.is_faulty = false;
    world_.healed = true;
    int64_t until = world_.scheduler.now_us() + kLivenessUs;
    std::string ill;
    const bool whole = run_until(until, [&] {
      ill = health_problem();
      if (ill.empty() && (!admin_->idle() || world_.scheduler.now_us() < world_.votes_in_doubt_until_us))
        ill = "what was asked for before may still come";
      return ill.empty();
    });
    if (failed()) return false;
    if (!whole && only_copy_is_damaged()) {
      world_.count("run ended early: the only complete replica is damaged");
      return false;
    }
    if (!whole && watch_->is_still_unlocated(ill.substr(0, ill.find(' ')))) {
      world_.count("run ended early: the directory of an only replica is not known, or lost");
      return false;
    }
    if (!whole) {
      for (const auto& node : nodes_) world_.say(quorum_of(*node));
      world_.fail("liveness: " + ill);
      return false;
    }
    world_.say("the cluster is whole");
    if (!survives_a_mistake() || !goes_on_without_one()) return false;
    until = world_.scheduler.now_us() + kLivenessUs;
    if (!run_until(until,
                   [&] {
                     ill = health_problem_until(until);
                     return ill.empty() && group_settled();
                   }) &&
        !failed())
      world_.fail("liveness: " + (ill.empty() ? std::string("the group does not settle") : ill));
    if (!await([this] { return coordinated_.unsettled(); })) return false;
    pass(kCalmUs);
    world_.producing = false;
    if (!run_until(until, [this] { return clients_idle(); }) && !failed())
      world_.fail("liveness: a client's call does not end");
    if (!await([this] { return coordinated_.open_transaction(); })) return false;
    if (!run_until(until, [this] { return is_quiet(); }) && !failed())
      world_.fail("liveness: the replicas do not come to the same end: " + unequal_);
    if (!await([this, since_us = world_.scheduler.now_us()] { return coordinated_.undrained(since_us); },
               kLivenessUs + kBlockDrainUs * share_blocks()))
      return false;
    coordinated_.record_drained();
    return true;
  }

  /// A share fetch ends with its block in the object store, which can have as few as 512 bytes here.
  int64_t share_blocks() {
    if (!world_.knobs.tier.tiers_topics || !world_.knobs.coordinated.share_group) return 0;
    const std::shared_ptr<const meta::Image> image = newest_image(nodes_);
    const meta::Topic* topic = image->topic(SimShareConsumer::kTopic);
    int64_t blocks = 0;
    image->tiers().for_each([&](const meta::TierKey& key, const meta::TierRef& state) {
      if (key.topic_id == topic->id) blocks += TieredRecords(world_.object_store, *state).blocks;
    });
    world_.say(fmt::format("the share group's topic has {} blocks in the object store", blocks));
    return blocks;
  }

  /// Whether all written records are committed on every replica. Also stores the end offsets of the
  /// partitions.
  bool is_quiet() {
    unequal_.clear();
    ends_.clear();
    for (const auto& [topic, partitions] : world_.topics) {
      for (int32_t i = 0; i < partitions; ++i) {
        int64_t end = -1;
        for (const auto& node : nodes_) {
          const broker::View& view = node->view();
          const meta::Topic* t = view.image->topic(topic);
          if (t == nullptr || static_cast<size_t>(i) >= t->partitions.size()) return false;
          if (!std::ranges::contains(t->partitions[static_cast<size_t>(i)].replicas, node->id())) continue;
          const broker::PartitionRef* p = view.partition(t->id, i);
          if (p == nullptr) {
            unequal_ = fmt::format("{}-{} is not there on node {}", topic, i, node->id().v);
            return false;
          }
          const partition::Offsets o = (*p)->usage().offsets;
          if (end < 0) end = o.log_end.v;
          if (o.log_end.v != end || o.high_watermark.v != end) {
            unequal_ = fmt::format("{}-{} on node {}: end {}, high watermark {}; elsewhere {}", topic, i,
                                   node->id().v, o.log_end.v, o.high_watermark.v, end);
            return false;
          }
        }
        ends_[{topic, i}] = std::max<int64_t>(end, 0);
      }
    }
    return true;
  }

  bool final_reads() {
    world_.consuming = false;
    SimReader& last = add_client<SimReader>(false, "final");
    last.read_up_to(ends_);
    last.start();
    if (!members_.empty()) read_commits(last);
    std::string progress = last.progress_text();
    while (!run_until(world_.scheduler.now_us() + kFinalReadUs,
                      [&] { return last.idle() && (members_.empty() || commits_read_); })) {
      // A fetch ends with its block in the object store, so a topic of tiny blocks takes thousands of them.
      if (!failed() && world_.knobs.tier.tiers_topics &&
          std::exchange(progress, last.progress_text()) != last.progress_text())
        continue;
      if (!failed())
        world_.fail(last.idle() ? "liveness: the group's offsets cannot be read"
                                : "liveness: not everything can be read:" + last.progress_text());
      return false;
    }
    return true;
  }

  void read_commits(SimReader& by) {
    by.with_client([this](client::Client& client) {
      check::Operation o;
      o.kind = check::Kind::fetch_commit;
      o.client = world_.recorder.client("final-commits");
      o.group = world_.recorder.group("group");
      const Recorder::Id operation = world_.recorder.invoke(o);
      std::set<client::TopicPartition> all;
      for (const auto& [place, end] : ends_) all.insert({place.first, place.second});
      client::fetch_committed(
          client, "group", all, 30'000,
          [this, operation](Result<std::map<client::TopicPartition, client::CommittedOffset>> r) {
            if (!r.ok()) return;
            std::vector<check::Item> items;
            for (const auto& [where, committed] : *r) {
              if (committed.error != ErrorCode::none) return;
              check::Item item;
              item.partition = world_.recorder.partition(where.topic, where.partition);
              item.offset = committed.offset;
              items.push_back(item);
            }
            world_.recorder.finish(operation, check::Outcome::ok, std::move(items));
            commits_read_ = true;
          });
    });
  }

  void compare_replicas() {
    final_ = true;
    if (const std::string lost = admin_->lost_setting(*newest_image(nodes_)); !lost.empty())
      return world_.fail("metadata: " + lost);
    ReplicaComparison values;
    const auto unsettled = [&] { return (values = compare_replica_values(nodes_)).unsettled; };
    if (!await(unsettled)) return;
    if (!values.difference.empty()) return world_.fail("values: " + values.difference);
    for (const auto& [place, end] : ends_) {
      if (world_.compacted.names.contains(place.first)) continue;  // each replica is compacted separately
      std::string first_holder;
      std::optional<Bytes> first;
      int64_t begin = 0;
      for (const auto& node : nodes_) {
        const meta::Topic* t = node->view().image->topic(place.first);
        if (const broker::PartitionRef* p = node->view().partition(t->id, place.second))
          begin = std::max(begin, (*p)->usage().offsets.local_start.v);
      }
      for (const auto& node : nodes_) {
        const meta::Topic* t = node->view().image->topic(place.first);
        if (!std::ranges::contains(t->partitions[static_cast<size_t>(place.second)].replicas, node->id()))
          continue;
        const broker::PartitionRef* p = node->view().partition(t->id, place.second);
        ASSERT(p != nullptr);
        if (const int64_t start = (*p)->usage().offsets.log_start.v; start < world_.offsets.gone_to[place]) {
          return world_.fail(
              fmt::format("deleted: {}-{} begins at {} on node {}, and all below {} was deleted", place.first,
                          place.second, start, node->id().v, world_.offsets.gone_to[place]));
        }
        const std::string directory = (*p)->directory() + "/" + (*p)->name().text();
        Bytes found = replica_bytes(node->disk(), directory, begin, end);
        if (!first) {
          first = std::move(found);
          first_holder = node->host().name();
        } else if (found != *first) {
          return world_.fail(fmt::format("replicas: {}-{} differs between {} ({} bytes) and {} ({} bytes)",
                                         place.first, place.second, first_holder, first->size(),
                                         node->host().name(), found.size()));
        }
      }
    }
  }

  // A collector reads the pages of its partitions one by one, and a page can have as few as two blocks here.
  bool await_collection() {
    const auto count_pages = [this] {
      return std::ranges::count_if(world_.object_store.objects(),
                                   [](const auto& object) { return object.first.ends_with(".page"); });
    };
    const auto problem = [this] { return tier_problem(world_.object_store, nodes_); };
    auto pages = count_pages();
    if (problem().empty() ||
        run_until(world_.scheduler.now_us() + kLivenessUs, [&] { return problem().empty(); }))
      return !failed();
    pages = std::max(pages, count_pages());  // the uploads may have been far behind
    world_.say(fmt::format("the object store has {} pages", pages));
    return await(problem, kPageReadUs * pages);
  }

  void disaster() {
    for (const auto& client : owned_) client->kill();
    if (!await([this] { return copies_.problem(); })) return;
    if (!await_collection()) return;
    Drill& drill = add_client<Drill>(false, nodes_);
    run_disaster(world_, nodes_, drill, [this] { return health_problem(); });
    ReplicaComparison values;
    drill.await([&] { return (values = compare_replica_values(nodes_)).unsettled; });
    if (!values.difference.empty()) world_.fail("values: after a disaster: " + values.difference);
    loss_.restore(drill, [this] { return health_problem(); });
  }

  ClusterSimOutcome outcome() {
    ClusterSimOutcome out;
    out.knobs = describe(world_.knobs);
    out.hash = world_.scheduler.hash();
    out.faults = nemesis_->faults();
    out.acknowledged = world_.recorder.acknowledged_writes();
    out.operations = world_.recorder.operations();
    out.events = events_;
    out.simulated_ms = world_.scheduler.now_us() / 1'000;
    note_compacted();
    const check::History history = world_.recorder.take(final_);
    const check::Verdict verdict = check::check(history);
    if (!verdict.ok()) {
      const check::Violation& v = verdict.violations.front();
      out.found_by = check::rule_name(v.rule);
      out.failure = fmt::format("{}: {}", out.found_by, v.what);
      out.timeline = check::timeline(history, v);
      if (failed()) out.failure += "; also " + world_.violation;
    } else if (failed()) {
      out.failure = world_.violation;
      out.found_by = world_.violation.substr(0, world_.violation.find(':'));
    }
    count_network();
    out.counts = std::move(world_.counts);
    out.met = world_.met;
    return out;
  }

  void note_compacted() {
    const Knobs& k = world_.knobs;
    for (const std::string& topic : world_.compacted.names) {
      for (int32_t i = 0; i < world_.topics[topic]; ++i) {
        const bool judged = k.clocks_agree();
        world_.count(judged ? "compacted partitions"
                            : "compacted partitions whose tombstones are not judged");
        // Brokers count in whole milliseconds.
        world_.recorder.set_compacted(topic, i,
                                      judged ? (k.log.delete_retention_ms - 1) * 1'000 : check::kUnknown);
      }
    }
  }

  void count_network() {
    const NetworkCounters& n = world_.network.counters;
    world_.count("object store: gets", world_.object_store.gets);
    world_.count("object store: objects removed", world_.object_store.removals);
    world_.count("net: connections", n.connections);
    world_.count("net: refused", n.refused);
    world_.count("net: connect timed out", n.connects_timed_out);
    world_.count("net: resets", n.resets);
    world_.count("net: cut inside what was sent", n.cuts_inside);
    world_.count("net: waited for a partition to heal", n.held);
    world_.count("net: window full", n.windows_full);
    world_.count("net: half-open found", n.half_open_found);
    for (const auto& node : nodes_) {
      const DiskCounters& d = node->disk().counters;
      // A failed sync loses pages, too.
      if (d.pages_dropped + d.pages_between > 0 && d.sync_errors == 0) world_.meet(rare("power-took-pages"));
      if (d.names_rolled_back > 0) world_.meet(rare("power-took-names"));
      world_.count("disk: power cuts", d.power_cuts);
      world_.count("disk: pages dropped", d.pages_dropped);
      world_.count("disk: pages torn", d.pages_torn);
      world_.count("disk: pages garbage", d.pages_garbage);
      world_.count("disk: names rolled back", d.names_rolled_back);
      world_.count("disk: short writes", d.short_writes);
      world_.count("disk: write errors", d.write_errors);
      world_.count("disk: sync errors", d.sync_errors);
      world_.count("disk: slow jobs", d.slow_syncs);
    }
  }

  const ClusterSimOptions& options_;
  World world_;
  std::vector<std::unique_ptr<NodeLines>> lines_;
  std::vector<std::unique_ptr<SimNode>> nodes_;
  CoordinatedClients coordinated_{world_, nodes_};
  std::vector<std::unique_ptr<ClientProcess>> owned_;
  std::vector<ClientProcess*> killable_;
  SimAdmin* admin_ = nullptr;
  SimOperator* operator_ = nullptr;
  std::vector<ClientProcess*> producers_;
  std::vector<SimMember*> members_;
  std::unique_ptr<Invariants> invariants_;
  std::unique_ptr<CommittedEnds> committed_ends_;
  std::unique_ptr<StateWatch> watch_;
  ClusterLoss loss_{world_, nodes_};
  CopyRules copies_{world_, nodes_};
  std::unique_ptr<Nemesis> nemesis_;
  std::unique_ptr<WrongNode> wrong_node_;
  std::unique_ptr<Accidents> accidents_;
  std::map<SimReader::Place, int64_t> ends_;
  std::string unequal_;
  bool commits_read_ = false;
  bool final_ = false;
  uint64_t events_ = 0;
  int64_t committed_ = 0;    // of the metadata log, the highest on any node
  Term newest_led_term_{0};  // the newest term in which a leader was seen
};

}  // namespace

ClusterSimOutcome run_cluster_sim(const ClusterSimOptions& options) {
  ClusterRun run(options);
  return run.run();
}

}  // namespace millrace::sim
