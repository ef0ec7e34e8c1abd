// Limits the network traffic of replicas that are being moved (KIP-73): sets a rate on the brokers that take
// part, and lists the throttled replicas in the configuration of their topics.
#pragma once

#include <cstdint>
#include <vector>

#include "client/admin/cluster/cluster_state.h"

namespace millrace::client {

/// Limits the traffic of each broker that receives new replicas, or has the old ones, to `bytes_per_second`.
Status set_throttle(Session& session, const ClusterState& state, const std::vector<PartitionMove>& moves,
                    int64_t bytes_per_second);
/// The lowest limit of the brokers of `view` that answer; nullopt unless they have one and a topic has throttled replicas.
Result<std::optional<int64_t>> read_throttle(Session& session, const ClusterView& view);
/// Removes the limit from the topics of `partitions`, and from the brokers once no topic has throttled
/// replicas. With `and_idle`, the limit is also removed from every topic that has no running moves.
Status lift_throttle(Session& session, const std::vector<TopicPartition>& partitions, bool and_idle = false);

}  // namespace millrace::client
