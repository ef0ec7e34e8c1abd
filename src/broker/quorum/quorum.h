// This node as a member of the metadata quorum, once QuorumIdentity has found which quorum that is.
// The node tracks the leader of the metadata log and sends it join requests. While this node is the leader,
// it admits and removes other nodes and changes the voters. Runs on the control loop.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "broker/quorum/discovery.h"
#include "broker/quorum/metadata_ledger.h"
#include "broker/quorum/quorum_description.h"
#include "broker/request/broker_config.h"

namespace millrace::broker {

class QuorumIdentity;

class Quorum {
 public:
  struct Events {
    std::function<void()> on_cleared;  // as in Discovery::Events
    // As in MetadataLedger::Start:
    MetadataLedger::OnCommitted on_committed;
    std::function<void(BrokerId leader)> on_leader;
    std::function<void(const Error&)> on_failure;
  };

  Quorum(const BrokerEnvironment& env, const BrokerConfig& config, QuorumIdentity& identity, Peers& peers,
         MetadataLedger& metadata, Generations& generations);

  /// Looks for the other nodes (broker/quorum/discovery.h). QuorumIdentity::record() must have stored the
  /// node's identity, at this or an earlier start.
  void discover(Events events);
  /// Starts the metadata log. Call it after Events::on_cleared.
  void start();
  /// If this node leads the metadata log, makes another voter the leader. Calls `done` after that, or after a
  /// short timeout.
  void hand_over(std::function<void()> done);
  /// Raft messages are dropped from now on, and no join request is sent.
  void begin_stop();

  /// Zero until the quorum is known.
  Uuid id() const;
  /// The same from any thread, but zero until discover(). It changes when this node moves to a recovered quorum.
  Uuid settled_id() const;
  /// The leader of the metadata log, or kNoBroker.
  BrokerId leader() const { return leader_; }
  const Discovery& discovery() const { return discovery_; }
  /// What keeps this node from following a leader of the metadata log, as text for the operator that continues
  /// "waiting for"; empty if nothing does.
  std::string waiting_for() const;
  /// Error: not_controller, unless this node is the leader.
  Result<QuorumDescription> describe() const;
  /// Promotes a follower of the metadata log to voter, or removes a voter; `done` runs when the change is
  /// committed. The change is rejected with invalid_request unless a majority of the new voters answers after the
  /// call. Errors: not_controller, duplicate_voter, voter_not_found, invalid_request,
  /// concurrent_transactions, request_timed_out.
  void change_voters(raft::ChangeKind kind, BrokerId node, const Uuid& directory,
                     const std::function<void(Status)>& done);

  /// A request that names this node.
  ledger::MemberRequest member_request() const;
  /// Sends `request` to the leader. The reply has the error not_controller if no other node answers as the leader.
  void ask_leader(wire::ApiKey api, const ledger::MemberRequest& request,
                  const std::function<void(const ledger::JoinReply&)>& done);
  /// Whether this node leads the quorum of the request's sender. Errors: not_controller, inconsistent_cluster_id.
  Status check(const ledger::MemberRequest& request) const;

  // Requests of other nodes (broker/internal_service.h).
  void on_raft_message(raft::Message message);
  ledger::HelloReply on_hello(const ledger::HelloRequest& request);
  ledger::JoinReply on_join(const ledger::JoinRequest& request);

 private:
  struct VoterChange {
    raft::ChangeKind kind;
    BrokerId node;
    Uuid directory;
    std::function<void(Status)> done;
    int64_t asked_mono_ms = 0;
    LogIndex committed{0};  // at that time
  };

  void try_change(const VoterChange& change);
  /// The directory id with which a new voter will vote; zero for a removal.
  Result<Uuid> check_change(const VoterChange& change) const;
  Status check_live_majority(const VoterChange& change) const;
  void refuse_if_behind();
  void note_leader(BrokerId leader);
  /// Whether this node leads, or gets the messages of a leader.
  bool has_leader() const;
  void step();
  void keep_joined();
  void on_join_reply(const ledger::JoinReply& reply, BrokerId from, Term term);
  void follow_recovery();
  /// Ends this node's part in the quorum, and its start if that is not over.
  void refuse(const Error& why);
  void forget_silent_learners();
  /// The directory id with which `node` votes, as far as the quorum knows.
  Uuid voting_directory(BrokerId node) const;

  const BrokerEnvironment& env_;
  const BrokerConfig& config_;
  const Trace trace_ = env_.trace.named("broker");
  QuorumIdentity& identity_;
  Peers& peers_;
  MetadataLedger& ledger_;
  Generations& generations_;
  Discovery discovery_;
  Events events_;
  std::string refusal_;                          // why the leader refused the last join request
  bool had_leader_ = false;                      // at any time since the start
  BrokerId leader_ = kNoBroker;                  // of the metadata log
  int64_t leader_heard_ms_ = 0;                  // when something last arrived from the leader
  std::optional<BrokerId> join_hint_;            // the leader according to the last join reply
  BrokerId told_leader_ = kNoBroker;             // the leader that has this node's directory id
  Term told_term_{0};                            // the term in which told_leader_ received that id
  std::map<BrokerId, Uuid> joined_directories_;  // the directory ids of the followers, while this node leads
  bool joining_ = false;
  bool stopping_ = false;
};

}  // namespace millrace::broker
