// One broker: its metadata log, its partitions, its group coordinators, and the views of them that its event
// loops use. Any number of brokers can run in one process; the composition root (`server` or `sim`) gives
// each its loops and its environment.
//
// The control loop owns everything here except the shards, each of which belongs to its own loop. A committed
// metadata change takes these steps: new image -> partitions opened or removed on the disk's thread pool -> a
// new View posted to every loop -> the reply.
//
//   broker.cc             start, stop, functions that handlers call
//   broker_quorum.cc      how this node founds, finds or joins its metadata quorum
//   broker_membership.cc  requests to the controller, registration, session, reachability of other brokers
//   broker_changes.cc     turns committed metadata into partitions, roles and views
//   broker_upkeep.cc      retention, checkpoints, disks, metrics
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/metrics.h"
#include "base/trace_levels.h"
#include "broker/cleaner.h"
#include "broker/cold_read_budget.h"
#include "broker/convergence.h"
#include "broker/directory_reports.h"
#include "broker/disk_watch.h"
#include "broker/founding.h"
#include "broker/hand_over.h"
#include "broker/lifecycle.h"
#include "broker/metadata_ledger.h"
#include "broker/partition_host.h"
#include "broker/peers.h"
#include "broker/quorum_description.h"
#include "broker/replica_moves.h"
#include "broker/replication.h"
#include "broker/scrubber.h"
#include "broker/shard.h"
#include "broker/view.h"
#include "broker/write_refusals.h"
#include "control/codec.h"
#include "io/clock.h"
#include "io/disk.h"
#include "io/host.h"
#include "io/loop.h"
#include "io/network.h"
#include "io/random.h"

namespace millrace::broker {

class Call;

struct BrokerEnvironment {
  std::vector<io::Loop*> loops;  // data loops; requests run to completion here
  io::Loop* control_loop = nullptr;
  io::Disk* disk = nullptr;
  io::Network* network = nullptr;
  const io::Clock* clock = nullptr;
  io::Random* random = nullptr;
  const io::Host* host = nullptr;
  MetricsRegistry* metrics = nullptr;
  Trace trace;
  TraceLevels* trace_levels = nullptr;  // levels of the lines of `trace`; null: fixed
  /// Called once, on the control loop, when every data directory has failed. The broker then serves nothing
  /// and the process should end.
  std::function<void()> on_all_directories_failed;
};

/// Sizes that have no configuration key; tests use a small metadata log.
struct MetadataLogSizes {
  size_t snapshot_every_bytes = size_t{20} << 20;
  int64_t trailing_entries = 1000;        // entries that stay in the log behind a snapshot
  size_t snapshot_chunk_bytes = 1 << 20;  // of a snapshot, in one message
};

struct BrokerConfig {
  BrokerId node_id{1};
  std::string cluster_id;  // empty: taken from the directories, or generated
  std::vector<std::string> log_dirs;
  std::vector<meta::Endpoint> advertised;  // one per client listener
  // The metadata quorum. Without voters and bootstrap servers this node is the whole quorum.
  std::vector<ledger::NodeAddress> voters;  // controller.quorum.voters
  std::vector<io::Endpoint> bootstrap;      // controller.quorum.bootstrap.servers
  std::optional<meta::Endpoint> internal;   // where other nodes reach this one
  int64_t election_timeout_ms = 1000;
  size_t metadata_append_bytes = 1 << 20;  // metadata log entries in one message
  bool is_broker = true;                   // registers and hosts partitions
  bool is_controller = true;               // may found a metadata quorum
  std::optional<std::string> rack;
  std::shared_ptr<const meta::ConfigValues>
      settings;  // from the properties file, for DescribeConfigs and defaults
  size_t fetch_bytes_max = 55 * 1024 * 1024;
  MetadataLogSizes metadata_log;
  /// Segment size of every partition. May be below the configurable minimum: simulations use small segments.
  std::optional<int32_t> segment_bytes;
  partition::SharedSync::Options shared_sync;
};

class Broker {
 public:
  Broker(BrokerEnvironment environment, BrokerConfig config);
  ~Broker();
  Broker(const Broker&) = delete;
  Broker& operator=(const Broker&) = delete;

  /// Opens the directories, replays the metadata log, recovers and opens every partition, and publishes the
  /// first view. Call once, from any thread; `ready` runs on the control loop.
  void start(std::function<void(Status)> ready);
  /// Hands the partitions that this broker leads, and the leadership of the metadata log, to other brokers.
  /// Call it before stop(), while clients are still answered. Gives up after some seconds. From any thread,
  /// also while start() has not finished; `done` runs on the control loop.
  void leave(std::function<void()> done);
  /// Closes everything. After a success the next start needs no recovery. All connections must be closed
  /// before. From any thread; `done` runs on the control loop, and nothing of the broker runs after it.
  void stop(std::function<void(Status)> done);

  const BrokerEnvironment& environment() const { return env_; }
  const BrokerConfig& config() const { return config_; }
  Shard& shard(size_t loop_index) { return *shards_[loop_index]; }
  /// Limit of the bytes that fetches hold in memory from cold reads. Replicas have a limit of their own, so
  /// that they do not wait for slow consumers.
  const std::shared_ptr<ColdReadBudget>& cold_reads(bool of_replica) const {
    return of_replica ? replicas_cold_reads_ : cold_reads_;
  }
  /// For small reads of consumers when cold_reads() has no room left.
  const std::shared_ptr<ColdReadBudget>& last_cold_reads() const { return last_cold_reads_; }
  const std::string& cluster_id() const { return host_.data_directories().cluster_id(); }
  /// This broker's session with the controller, and which replicas fetch from it. From any loop.
  partition::Standing& standing() { return *standing_; }
  /// Limits what throttled replicas fetch from this broker. From any loop.
  partition::ReplicationThrottle& leader_throttle() { return *leader_throttle_; }

  /// The value of a broker key that `image` puts in force.
  std::optional<std::string> setting(const meta::Image& image, std::string_view key) const;
  bool setting_bool(const meta::Image& image, std::string_view key) const;
  int64_t setting_int(const meta::Image& image, std::string_view key) const;

  /// Sends a request to the active controller; `done(Result<Reply>)` runs on `home` when the change is
  /// visible there. From any loop. If another node leads the metadata log, requests of the kinds that brokers
  /// send (control::kTravels) go to that node. Other kinds are not sent on: the dispatcher has already
  /// forwarded the client's request to the controller's node. Errors: not_controller (there is no leader, or
  /// it lost the leadership), closed and timed_out (the change may or may not have been made), and the errors
  /// of recording it.
  template <class Request, class Done>
  void ask_controller(io::Loop& home, Request request, Done done) {
    env_.control_loop->post([this, &home, request = std::move(request), done = std::move(done)]() mutable {
      ask(std::move(request), [&home, done = std::move(done)](auto reply) mutable {
        home.post([done = std::move(done), reply = std::move(reply)]() mutable { done(std::move(reply)); });
      });
    });
  }
  /// As ask_controller(), but called on the control loop, where `done` runs, too.
  template <class Request, class Done>
  void ask(Request request, Done done) {
    if constexpr (control::kTravels<Request>) {
      if (!ledger_.leading()) {
        using Reply = control::ReplyTo<Request>;
        ask_remote(control::BrokerRequest(std::move(request)), kSeenTimeoutMs,
                   [done = std::move(done)](Result<control::BrokerReply> r) mutable {
                     if (!r.ok()) {
                       done(Result<Reply>(std::move(r).error()));
                     } else if (Reply* reply = std::get_if<Reply>(&*r)) {
                       done(Result<Reply>(std::move(*reply)));
                     } else {
                       done(Result<Reply>(Error(ErrorCode::corrupt, "a reply to another question")));
                     }
                   });
        return;
      }
    }
    ledger_.submit(std::move(request), std::move(done));
  }

  /// Whether there may be other nodes. If so, requests for the controller are forwarded. From any loop.
  bool has_peers() const { return config_.internal.has_value(); }
  /// Forwards `request` to the active controller's node and answers `call` with its response. If no
  /// controller answers for a while, `here` runs on the call's loop instead. From any loop.
  void pass_on(ledger::ForwardRequest request, std::shared_ptr<Call> call,
               std::function<void(const ledger::ForwardRequest&)> here);

  /// Passes `read(controller)` to `done` on `home`; not_controller if another node is the controller. From
  /// any loop.
  template <class Read, class Done>
  void read_controller(io::Loop& home, Read read, Done done) {
    env_.control_loop->post([this, &home, read = std::move(read), done = std::move(done)]() mutable {
      using Value = decltype(read(*ledger_.controller()));
      Result<Value> r = Error(ErrorCode::not_controller, "this node does not lead the metadata log");
      if (ledger_.leading()) r = read(*ledger_.controller());
      home.post([done = std::move(done), r = std::move(r)]() mutable { done(std::move(r)); });
    });
  }
  /// The metadata quorum as its leader sees it; not_controller on other nodes. From any loop.
  void describe_quorum(io::Loop& home, std::function<void(Result<QuorumDescription>)> done);
  /// Promotes a follower of the metadata log to voter, or removes a voter; `done` runs when the change is
  /// committed. Errors: not_controller, duplicate_voter, voter_not_found, invalid_request,
  /// concurrent_transactions, request_timed_out. From any loop.
  void change_voters(io::Loop& home, raft::ChangeKind kind, BrokerId node, const Uuid& directory,
                     std::function<void(Status)> done);

  /// Creates __consumer_offsets if it does not exist. From any loop; returns at once.
  void ensure_offsets_topic();
  /// Creates `topic` with the default settings, for auto.create.topics.enable. From any loop; returns at
  /// once.
  void create_automatically(const std::string& topic);
  /// The leader of `partition` has an ISR change to propose to the controller. From any loop.
  void on_isr_proposal(const PartitionRef& partition) {
    env_.control_loop->post([this, partition] { replication_.propose(partition); });
  }
  /// max.incremental.fetch.session.cache.slots. From any loop.
  int64_t fetch_session_slots() const { return fetch_session_slots_; }
  /// Asks for the checkpoints to be written soon. From any loop.
  void request_checkpoint();

  // Requests of other nodes (internal_service.h); on the control loop.
  void on_raft_message(raft::Message message);
  /// Zero until the quorum is known. On the control loop.
  Uuid quorum_id() const { return seat_ ? seat_->founding.quorum_id() : Uuid(); }
  ledger::HelloReply on_hello(const ledger::HelloRequest& request);
  ledger::JoinReply on_join(const ledger::JoinRequest& request);
  /// `done` is called once, on the control loop.
  void on_broker_request(control::BrokerRequest request, std::function<void(control::BrokerAnswer)> done);
  void on_forward(ledger::ForwardRequest request, std::function<void(const ledger::ForwardReply&)> done);
  /// Calls `done(true)` once entry `index` of the metadata log is published here, `done(false)` if that takes
  /// too long.
  void on_published_request(LogIndex index, std::function<void(bool)> done);

  /// Returns a producer id that was never used before; `done` runs on `home`.
  void next_producer_id(io::Loop& home, std::function<void(Result<ProducerId>)> done);

  // On the control loop.
  const PartitionHost& host() const { return host_; }
  const ReplicaMoves& moves() const { return moves_; }
  /// Moves the replica on this broker to the data directory `path`, while it serves. Errors:
  /// log_dir_not_found, kafka_storage_error (one of the two directories is offline), invalid_topic_exception
  /// (the topic name is too long for the directory name of the copy), replica_not_available (this broker has
  /// no such replica; if it gets one later, the replica is created in `path`).
  ErrorCode change_directory(const log::TopicPartition& partition, const std::string& path);
  /// For the simulation, which checks the quorum.
  const MetadataLedger& ledger() const { return ledger_; }
  /// What an unfinished start is waiting for, as text for the operator; empty once the broker serves.
  std::string waiting_for() const;
  /// Whether `image` has the registration of this process. Only then does this broker lead what `image` says
  /// it leads.
  bool is_registered(const meta::Image& image) const;
  /// What is wrong with the storage, as text for the operator; empty if nothing is.
  std::string ailment() const;
  /// Which topics refuse writes on this broker, as text for the operator; empty if none does.
  std::string refused_writes() const { return write_refusals_.text(); }

 private:
  struct Change;
  struct Closing;

  // start, in order
  void run_at_start(std::function<void()> job, std::function<void()> then);
  Result<std::optional<ledger::QuorumSeat>> read_seat() const;
  Status open_metadata_log(const std::optional<ledger::QuorumSeat>& seat);
  void on_directories_open(const Status& status);
  Status leave_lost_seat();
  void find_quorum();
  void take_part();
  bool knows_others() const;
  void find_others();
  void start_quorum();
  void keep_joined();
  void forget_silent_learners();
  void note_others_vote();
  void on_leader(BrokerId leader);
  bool is_whole_cluster() const;
  void register_alone();
  void started(Status status);

  static constexpr int64_t kNoWait = 0;
  static constexpr int64_t kSeenTimeoutMs = 5'000;
  static constexpr int64_t kWaitForEver = INT64_MAX;
  /// Waits up to `seen_timeout_ms` until the metadata that the answer is based on are published here.
  void ask_remote(const control::BrokerRequest& request, int64_t seen_timeout_ms,
                  std::function<void(Result<control::BrokerReply>)> done);
  Result<QuorumDescription> describe_quorum() const;
  /// The directory id with which this node votes and follows.
  Uuid quorum_directory() const;
  /// The directory id with which `node` votes, as far as the quorum knows.
  Uuid voting_directory(BrokerId node) const;
  struct Passing;
  void try_passing(std::shared_ptr<Passing> passing);
  /// All other brokers that are not fenced.
  std::vector<BrokerId> living_others() const;
  Lifecycle::Links lifecycle_links();
  control::RegisterBroker registration() const;
  void on_registered(BrokerEpoch epoch);
  void on_heard(int64_t asked_mono_ms);
  void watch_standing();
  void report_directories(const Change& change);
  /// Completes start() if this broker serves now.
  void check_serving();
  void on_peer_news(BrokerId node, link::PeerNews news);
  void mark_gone(BrokerId node, BrokerEpoch epoch);
  void unmark_gone(BrokerId node);
  void arm_unmark(BrokerId node);
  void report_refusals();
  void hand_over_quorum(std::function<void()> done);

  // applying committed metadata
  void on_committed(std::shared_ptr<const meta::Image> image, meta::Delta delta,
                    std::function<void()> published);
  void next_change();
  void plan_topic(Change& change, const Uuid& id);
  partition::Partition::Leadership leadership_of(const meta::Image& image,
                                                 const meta::Partition& state) const;
  void retry_role_of(const partition::Partition& partition);
  void settle_role(const PartitionRef& partition, const meta::Partition& state);
  /// Another broker leads the partition, and the replica here is neither in the ISR nor in the ELR.
  bool is_expendable(const meta::Partition& state) const;
  bool may_put_aside(const partition::Partition& partition, const meta::Partition& state) const;
  std::vector<control::DamagedReplica> damaged_replicas() const;
  void put_aside(Change& change, PartitionRef& partition);
  void tell_leaders_of_brokers(const meta::Image& image);
  Replication::Environment replication_environment();
  partition::ReplicaFetcher::Settings fetcher_settings() const;
  void run_change(std::shared_ptr<Change> change);
  void open_and_lead(const std::shared_ptr<Change>& change);
  void run_jobs(const std::shared_ptr<Change>& change, size_t jobs, std::function<void(size_t)> one,
                std::function<void()> done);
  void finish_change(const std::shared_ptr<Change>& change);
  void finish_stop(const std::shared_ptr<Closing>& closing);
  void note_departures(const Change& change, View& next) const;
  void note_addresses(const Change& change);
  void publish(std::shared_ptr<const View> view);
  void update_groups(const Change& change, View& view);
  partition::PartitionConfig partition_config(const meta::Image& image, std::string_view topic) const;

  // housekeeping
  void arm_housekeeping();
  void run_retention();
  void run_checkpoint(std::function<void()> done);
  std::vector<PartitionRef> hosted_partitions() const;
  size_t offline_partitions() const;
  void watch_disks();
  void note_full_directories();
  /// A file operation at `path` failed for good. From any thread, possibly with locks held.
  void on_storage_failure(const std::string& path, const Error& error);
  void take_offline(const std::string& directory);
  void make_room(const std::string& directory);
  void retry_unopened();
  void register_metrics();
  Cleaner::Environment cleaner_environment();
  ReplicaMoves::Environment moves_environment();
  PartitionRef hosted(const log::TopicPartition& partition) const;
  void resume_moves();
  void on_moved(const partition::Partition& partition);
  void stop_all(std::function<void(Status)> done);
  void close_partitions(std::function<void(Status)> done);

  BrokerEnvironment env_;
  BrokerConfig config_;
  Trace trace_;
  std::vector<std::unique_ptr<Shard>> shards_;
  const std::shared_ptr<ColdReadBudget> cold_reads_ = std::make_shared<ColdReadBudget>(kColdReadBytesMax);
  const std::shared_ptr<ColdReadBudget> last_cold_reads_ =
      std::make_shared<ColdReadBudget>(kColdReadBytesMax);
  const std::shared_ptr<ColdReadBudget> replicas_cold_reads_ =
      std::make_shared<ColdReadBudget>(kColdReadBytesMax);
  const std::shared_ptr<partition::ReplicationThrottle> leader_throttle_ =
      std::make_shared<partition::ReplicationThrottle>();
  const std::shared_ptr<partition::ReplicationThrottle> follower_throttle_ =
      std::make_shared<partition::ReplicationThrottle>();
  const std::shared_ptr<partition::Standing> standing_ = std::make_shared<partition::Standing>();
  bool session_over_ = false;  // the state that was logged last
  LogIndex answered_at_{0};    // what the controller had committed at its latest answer
  PartitionHost host_;
  Peers peers_;
  MetadataLedger ledger_;
  Convergence convergence_;
  std::optional<ledger::QuorumSeat> seat_;  // this node's seat in the metadata quorum, once known
  // The directory id to follow with, if the file with the seat is lost: the directory's own id may still have
  // a vote.
  Uuid new_directory_;
  std::unique_ptr<QuorumFounding> finding_;
  std::function<void(Status)> ready_;
  BrokerId leader_ = kNoBroker;                  // of the metadata log
  int64_t leader_heard_ms_ = 0;                  // when something last arrived from the leader
  std::optional<BrokerId> join_hint_;            // the leader as another node named it
  BrokerId told_leader_ = kNoBroker;             // the leader that has this node's directory id
  Term told_term_{0};                            // the term in which it was told
  std::map<BrokerId, Uuid> joined_directories_;  // of the nodes that joined while this one led
  bool joining_ = false;
  bool noting_voters_ = false;
  TraceLimit not_noted_;
  Replication replication_;
  int64_t fetch_session_slots_ = 0;
  std::set<Uuid> withheld_;  // topics whose roles wait for the registration
  Cleaner cleaner_;
  ReplicaMoves moves_;
  std::unique_ptr<Scrubber> scrubber_;
  DiskWatch disk_watch_;
  WriteRefusals write_refusals_;
  HandOver hand_over_;
  bool strays_reported_ = false;
  // Partitions that could not be opened for lack of space, or were put aside; tried again.
  std::map<Uuid, std::set<int32_t>> unopened_;
  std::shared_ptr<const View> view_;  // the newest
  std::deque<std::shared_ptr<Change>> changes_;
  bool changing_ = false;
  std::unique_ptr<Lifecycle> lifecycle_;
  DirectoryReports directory_reports_;
  struct Refusal {
    BrokerEpoch epoch;  // of the registration in force then
    int64_t at_ms;
  };
  std::map<BrokerId, Refusal> refusals_;
  std::map<BrokerId, int64_t> gone_until_;  // View::gone
  size_t next_forward_loop_ = 0;
  Uuid incarnation_;  // of this process
  BrokerEpoch broker_epoch_{-1};
  std::map<std::string, bool> being_created_;
  TraceLimit not_created_;
  ProducerId next_id_{0};
  ProducerId ids_end_{0};
  std::vector<std::function<void(Result<ProducerId>)>> id_waiters_;
  bool checkpointing_ = false;
  std::function<void()> after_checkpoint_;  // continues stop()
  bool checkpoint_wanted_ = false;
  bool partitions_gone_ = false;  // since the last checkpoint
  bool making_room_ = false;
  bool starting_job_ = false;  // a job of start() runs on the pool
  std::function<void()> stop_wanted_;
  bool stopping_ = false;
  bool closing_ = false;  // the partitions have stopped: no more metadata are applied
};

}  // namespace millrace::broker
