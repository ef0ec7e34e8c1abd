// Gives a node its vote back without an operator (controller.quorum.auto.join.enable, KIP-853).
//
// A node that its own settings name as a voter asks the leader for a vote until it has one. The leader first removes
// the lost directory from the voters, and then adds the new one. The node drives both steps, so a new leader finishes
// what an earlier one began. Runs on the control loop.
#pragma once

#include <string>

#include "broker/quorum/quorum.h"

namespace millrace::broker {

class AutoJoin {
 public:
  AutoJoin(const BrokerEnvironment& env, const BrokerConfig& config, Quorum& quorum,
           MetadataLedger& metadata);

  /// Call it once, when the node serves.
  void start() { step(); }
  void begin_stop() { stopping_ = true; }

  /// Why this node has no vote although it should have one, as text for the operator; empty otherwise.
  std::string missing_vote() const;
  /// Handles the request of another node. The reply does not wait for the change, and has the reason why the last
  /// attempt failed. Errors: not_controller, inconsistent_cluster_id.
  ledger::JoinReply on_request(const ledger::MemberRequest& request);
  /// Whether the settings name three voters or more, which join automatically if they are missing now.
  bool expects_three_voters() const;

 private:
  void step();
  void change_voters(raft::ChangeKind kind, const QuorumDescription::Replica& replica);

  const BrokerEnvironment& env_;
  const BrokerConfig& config_;
  const Trace trace_ = env_.trace.named("broker");
  Quorum& quorum_;
  MetadataLedger& ledger_;
  const bool enabled_;
  /// Once this process has voted, it does not undo `cluster remove-voter`. It asks again only if another directory
  /// has got its vote.
  bool wants_vote_ = enabled_;
  std::string obstacle_;  // from the leader's last reply
  bool stopping_ = false;

  // On the leader:
  bool changing_ = false;
  std::string last_failure_;
};

}  // namespace millrace::broker
