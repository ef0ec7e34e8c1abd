// The data directories of a broker, and the replicas in them (KIP-113).
#pragma once

#include "client/session.h"
#include "client/topic_partition.h"
#include "wire/messages/describe_log_dirs.h"

namespace millrace::client {

using LogDirs = decltype(wire::DescribeLogDirsResponse::results);
using PartitionsByTopic = std::map<std::string, std::set<int32_t>>;

/// All directories, each with its own error code. They list only the replicas of `partitions`; nullopt: all.
/// Errors: those of Session::call().
Result<LogDirs> describe_log_dirs(Session& session, int32_t broker,
                                  const std::optional<PartitionsByTopic>& partitions);

/// Bytes by broker. The copy that a move between directories builds does not count.
using ReplicaSizes = std::map<TopicPartition, std::map<int32_t, int64_t>>;

/// Asks all brokers of `view` at once about `partitions` (nullopt: all). Leaves out the brokers that refuse, or do not
/// answer within 3 s. Error: cancelled.
Result<ReplicaSizes> replica_sizes(Session& session, const ClusterView& view,
                                   const std::optional<PartitionsByTopic>& partitions);
/// The largest replica of the partition; nullopt if none is known.
std::optional<int64_t> partition_size(const ReplicaSizes& sizes, const TopicPartition& partition);

}  // namespace millrace::client
