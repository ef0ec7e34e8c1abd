// Delays the stop of a node until the other nodes keep every minimum ISR and the majority of the metadata quorum
// (controlled.shutdown.wait.ms).
//
// The leader of the metadata log decides, so that two nodes cannot each rely on the other. Its permission is a lease:
// the node renews it until it has stopped, and a new leader gives none before it could have seen these renewals.
// Nothing is stored, so no state outlives a process. Runs on the control loop.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include "broker/quorum/auto_join.h"

namespace millrace::broker {

class SafeStop {
 public:
  SafeStop(const BrokerEnvironment& env, const BrokerConfig& config, Quorum& quorum,
           const MetadataLedger& metadata, const AutoJoin& auto_join)
      : env_(env), config_(config), quorum_(quorum), ledger_(metadata), auto_join_(auto_join) {}

  /// Calls `done` when this node may stop, when the configured time is over, or when no leader has answered for ten
  /// seconds. Call it at most once.
  void await_permission(std::function<void()> done);
  /// Why this node is waiting, as text for the operator; empty if it is not.
  const std::string& obstacle() const { return obstacle_; }
  /// Call it when the metadata log gets or loses a leader.
  void on_leader();
  void begin_stop() { stopping_ = true; }

  /// Handles the request of a node that wants to stop. Errors: not_enough_replicas (the message says why it has to
  /// wait), not_controller, inconsistent_cluster_id.
  ledger::JoinReply on_request(const ledger::MemberRequest& request);

 private:
  struct Applicant {
    int64_t first_asked_ms = 0;
    int64_t last_asked_ms = 0;
    bool permitted = false;
  };

  void ask();
  void on_reply(const ledger::JoinReply& reply);
  bool ends_waiting(const ledger::JoinReply& reply);

  // On the leader. An empty text means that there is no obstacle.
  std::string find_obstacle(BrokerId node) const;
  std::string quorum_obstacle(BrokerId node, const std::set<BrokerId>& remaining) const;
  std::string partition_obstacle(BrokerId node, const std::set<BrokerId>& remaining) const;
  /// This node, and those that have answered a message which was sent at `since_ms` or later.
  std::set<BrokerId> responsive_nodes(int64_t since_ms) const;
  /// Longer than the time for which a stopped node still counts as responsive.
  int64_t lease_ms() const { return config_.election_timeout_ms + 1'000; }

  const BrokerEnvironment& env_;
  const BrokerConfig& config_;
  const Trace trace_ = env_.trace.named("broker");
  Quorum& quorum_;
  const MetadataLedger& ledger_;
  const AutoJoin& auto_join_;

  std::function<void()> done_;  // set while this node waits
  int64_t began_ms_ = 0;
  int64_t answered_ms_ = 0;
  std::string obstacle_;
  TraceLimit complaints_{1, 10'000};
  bool stopping_ = false;

  std::map<BrokerId, Applicant> applicants_;  // only members of the quorum
  int64_t leader_changed_ms_ = 0;
};

}  // namespace millrace::broker
