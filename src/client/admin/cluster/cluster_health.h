// Everything that is wrong with a cluster, for `millrace cluster status` and the console: what the metadata show, and what
// each broker lists at /health. Works with Apache Kafka, whose brokers have no list of their own.
#pragma once

#include "client/admin/cluster/log_dirs.h"
#include "client/admin/cluster/partition_health.h"

namespace millrace::client {

struct Problem {
  std::string kind;   ///< as the statuses of /health
  int32_t node = -1;  ///< -1: the whole cluster, or several nodes
  std::string what;   ///< a headline
  std::string why;    ///< the cause or the remedy
};

struct ClusterHealth {
  PartitionHealth partitions;
  std::map<int32_t, LogDirs>
      directories;              ///< of each broker that has answered; empty without Describe on the cluster
  std::optional<size_t> moves;  ///< the partitions that are being moved
  std::vector<Problem> problems;
  std::vector<std::string> unchecked;  ///< sentences: what could not be looked at, and why

  bool is_drained(int32_t broker) const;
};

/// Uses the brokers and the view of `state`. Waits only some seconds for nodes that do not answer. Errors: those of
/// partition_health().
Result<ClusterHealth> check_cluster(Session& session, const ClusterState& state);
/// Only what the brokers report themselves, with one request to each.
Result<std::vector<Problem>> problems_of_brokers(Session& session, const ClusterState& state);

}  // namespace millrace::client
