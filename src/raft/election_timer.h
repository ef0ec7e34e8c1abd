// Decides when a Raft node that is not the leader starts its next election. Owned by Raft. Times are
// monotonic milliseconds; random numbers come from Options::seed.
#pragma once

#include <cstdint>

#include "raft/options.h"

namespace millrace::raft {

class ElectionTimer {
 public:
  explicit ElectionTimer(const Options& options)
      : self_(options.self),
        timeout_ms_(options.election_timeout_ms),
        campaign_timeout_ms_(options.campaign_timeout_ms.value_or(timeout_ms_)),
        campaign_backoff_ms_max_(options.campaign_backoff_ms_max.value_or(timeout_ms_)),
        random_(options.seed) {}

  int64_t deadline_ms() const { return deadline_ms_; }
  /// Sets the deadline to a random time between one and two election timeouts from now.
  void reset(int64_t now_ms);
  void expire(int64_t now_ms) { deadline_ms_ = now_ms; }
  /// This node starts an election: sets the deadline for the next attempt.
  void on_campaign(const VoterSet& membership, int64_t now_ms);

  /// Call when the leader's process has ended. For one election timeout, the voters use short delays, so that
  /// they start elections in the order of their ids. `may_stand`: this node may be a candidate.
  void on_leader_gone(NodeId leader, const VoterSet& membership, bool may_stand, int64_t now_ms);
  /// Ends the period of short delays that on_leader_gone() began.
  void on_leader_found() { hasty_until_ms_ = 0; }

 private:
  int64_t turn_ms(const VoterSet& membership) const;
  uint64_t next_random();

  const NodeId self_;
  const int64_t timeout_ms_;
  const int64_t campaign_timeout_ms_;
  const int64_t campaign_backoff_ms_max_;
  uint64_t random_;
  int64_t deadline_ms_ = 0;
  NodeId gone_ = kNobody;       // the former leader whose process has ended
  int64_t hasty_until_ms_ = 0;  // until then elections follow each other quickly
};

}  // namespace millrace::raft
