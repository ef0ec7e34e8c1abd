// Chooses a leader for a partition of which no replica is known to be complete, by comparing the logs that the
// brokers report in their heartbeats (KIP-966, "unclean recovery").
#pragma once

#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "control/broker_requests.h"
#include "control/partitions/partition_change.h"

namespace millrace::control {

class Draft;

/// The log reports that one broker has sent to this controller.
struct ReportedLogs {
  bool supported = true;  // false: the broker's release sends none
  std::map<PartitionKey, LogReport> by_partition;

  /// Adds the reports of a heartbeat, and forgets those that are outdated in `image`.
  void update(const BrokerHeartbeat& heartbeat, const meta::Image& image);
};

/// One decision about one partition. Call at most one of elect() and reset().
class UncleanRecovery {
 public:
  /// The partition must exist in the draft. `draft` and `reported` must outlive this object.
  UncleanRecovery(Draft& draft, const PartitionKey& key, const PartitionRules& rules,
                  const std::map<BrokerId, ReportedLogs>& reported);

  /// Whether the controller elects without an operator. A partition that awaits a comparison needs every log that
  /// may still exist, because its brokers start in any order. Any other needs its last known leader, or
  /// unclean.leader.election.enable.
  bool is_automatic() const;

  // On success the outcome's message describes the choice and the loss. Errors of both: election_not_needed,
  // eligible_leaders_not_available, request_timed_out (a live replica has not reported yet).

  /// Elects the live replica whose log ends in the highest leader epoch, and in it at the highest offset.
  Outcome elect();
  /// Starts the partition with an empty log, on another broker if none of its replicas can. Further error:
  /// invalid_request (a live replica has records).
  Outcome reset();

 private:
  struct Replica {
    BrokerId broker;
    bool live = false;
    bool reports = true;
    const LogReport* log = nullptr;  // null: there is no report for the current leader epoch

    bool is(LogReport::State state) const { return log != nullptr && log->state == state; }
    bool has_records() const { return is(LogReport::State::open) && log->log_start < log->log_end; }
    /// Of two logs with the same end, a complete one is better, and then the one that has carried out more deletions.
    auto rank() const {
      const LeaderEpoch epoch = log->log_end > Offset(0) ? log->last_epoch : kNoLeaderEpoch;
      return std::tuple(epoch, log->log_end, !log->incomplete, log->log_start);
    }
    std::string text() const;
  };

  Outcome check_needed() const;
  /// The brokers that are down and have no replica, but may still have a better log.
  std::vector<BrokerId> possible_holders() const;
  /// The last known leader, if it is back from a crash and no replica is eligible any more; otherwise null.
  const Replica* last_leader() const;
  const Replica* longest_continuation(const Replica& leader) const;
  /// Whether only `by` is known to have continued after an unclean election.
  bool is_superseded(const Replica& replica, const Replica& by) const;
  bool contradicts_committed(const Replica& replica) const;
  const Replica* best() const;
  std::string text() const;
  void make_leader(BrokerId broker);

  Draft& draft_;
  const PartitionKey key_;
  const PartitionRules rules_;
  meta::Partition state_;
  std::vector<Replica> replicas_;
};

}  // namespace millrace::control
