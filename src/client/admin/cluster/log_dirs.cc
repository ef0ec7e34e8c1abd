#include "client/admin/cluster/log_dirs.h"

#include "client/ask_each.h"

namespace millrace::client {
namespace {

wire::DescribeLogDirsRequest log_dirs_request(const std::optional<PartitionsByTopic>& partitions) {
  wire::DescribeLogDirsRequest request;
  request.topics.reset();
  if (partitions) {
    request.topics.emplace();
    for (const auto& [topic, ids] : *partitions) request.topics->push_back({topic, {ids.begin(), ids.end()}});
  }
  return request;
}

}  // namespace

Result<LogDirs> describe_log_dirs(Session& session, int32_t broker,
                                  const std::optional<PartitionsByTopic>& partitions) {
  TRY_ASSIGN(auto response, session.call(Target::broker(broker), log_dirs_request(partitions)));
  return std::move(response.results);
}

Result<ReplicaSizes> replica_sizes(Session& session, const ClusterView& view,
                                   const std::optional<PartitionsByTopic>& partitions) {
  std::map<int32_t, wire::DescribeLogDirsRequest> requests;
  for (const auto& [id, broker] : view.brokers()) requests[id] = log_dirs_request(partitions);
  TRY_ASSIGN(const auto responses, ask_each(session, std::move(requests)));
  ReplicaSizes sizes;
  for (const auto& [broker, response] : responses) {
    for (const auto& directory : response.results) {
      for (const auto& topic : directory.topics) {
        for (const auto& p : topic.partitions) {
          if (!p.is_future_key) sizes[{topic.name, p.partition_index}][broker] = p.partition_size;
        }
      }
    }
  }
  return sizes;
}

std::optional<int64_t> partition_size(const ReplicaSizes& sizes, const TopicPartition& partition) {
  const auto found = sizes.find(partition);
  if (found == sizes.end()) return std::nullopt;
  int64_t largest = 0;
  for (const auto& [broker, bytes] : found->second) largest = std::max(largest, bytes);
  return largest;
}

}  // namespace millrace::client
