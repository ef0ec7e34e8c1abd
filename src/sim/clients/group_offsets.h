// Recorded operations on the committed offsets of a group, for transactional producers and KIP-848 members.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "client/topic_partition.h"
#include "sim/clients/client_process.h"

namespace millrace::sim {

inline constexpr int16_t kLastOffsetsByName = 9;  // version of OffsetCommit and OffsetFetch

using Partitions = std::set<client::TopicPartition>;

/// All partitions of World::topics.
Partitions all_partitions(const World& world);
/// One item for each partition, all with the same offset.
std::vector<check::Item> items_at(World& world, const Partitions& partitions,
                                  int64_t offset = check::kUnknown);
/// Records that `client` begins to commit `offset` for all of `partitions`.
Recorder::Id invoke_commit(World& world, const std::string& client, const std::string& group,
                           const Partitions& partitions, int64_t offset);
/// Reads and records the group's offsets, except those that an open transaction may change (KIP-447). `done`
/// gets true if the offsets of all partitions were read.
void read_stable_offsets(World& world, client::Client& client, const std::string& group,
                         std::function<void(bool)> done);

/// Fills the topics of an OffsetCommit or TxnOffsetCommit request.
template <class Request>
void put_offsets(Request& request, const Partitions& partitions, int64_t offset) {
  for (const client::TopicPartition& where : partitions) {
    if (request.topics.empty() || request.topics.back().name != where.topic)
      request.topics.emplace_back().name = where.topic;
    auto& p = request.topics.back().partitions.emplace_back();
    p.partition_index = where.partition;
    p.committed_offset = offset;
  }
}

/// The error code of all partitions in the response to such a request; unknown_server_error if they differ.
template <class Response>
ErrorCode commit_error(const Response& response) {
  std::set<int16_t> codes;
  for (const auto& topic : response.topics) {
    for (const auto& p : topic.partitions) codes.insert(p.error_code);
  }
  return codes.size() == 1 ? error_from_wire(*codes.begin()) : ErrorCode::unknown_server_error;
}

}  // namespace millrace::sim
