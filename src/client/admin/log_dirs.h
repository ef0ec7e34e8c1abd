// The data directories of a broker, and the replicas in them (KIP-113).
#pragma once

#include "client/session.h"
#include "wire/messages/describe_log_dirs.h"

namespace millrace::client {

using LogDirs = decltype(wire::DescribeLogDirsResponse::results);
using PartitionsByTopic = std::map<std::string, std::set<int32_t>>;

/// All directories, each with its own error code. They list only the replicas of `partitions`; nullopt: all.
/// Errors: those of Session::call().
Result<LogDirs> describe_log_dirs(Session& session, int32_t broker,
                                  const std::optional<PartitionsByTopic>& partitions);

}  // namespace millrace::client
