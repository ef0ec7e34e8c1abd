// Counts the partitions of a cluster that need attention.
#pragma once

#include "client/admin/cluster/cluster_state.h"

namespace millrace::client {

struct PartitionHealth {
  int64_t partitions = 0;
  int64_t under_replicated = 0;
  int64_t under_min_isr = 0;
  int64_t at_min_isr = 0;
  int64_t offline = 0;     // all replicas are offline
  int64_t leaderless = 0;  // includes the offline ones
  int64_t not_preferred = 0;
  std::vector<std::string> damaged;  // replicas that a living broker cannot serve
  std::set<std::string> refusing;    // topics with partitions that refuse acks=all
};

/// Asks for min.insync.replicas of the topics that lack a replica. Errors: those of Session::call().
Result<PartitionHealth> partition_health(Session& session, const ClusterState& state);

}  // namespace millrace::client
