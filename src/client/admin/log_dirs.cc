#include "client/admin/log_dirs.h"

namespace millrace::client {

Result<LogDirs> describe_log_dirs(Session& session, int32_t broker,
                                  const std::optional<PartitionsByTopic>& partitions) {
  wire::DescribeLogDirsRequest request;
  request.topics.reset();
  if (partitions) {
    request.topics.emplace();
    for (const auto& [topic, ids] : *partitions) {
      request.topics->emplace_back().topic = topic;
      request.topics->back().partitions.assign(ids.begin(), ids.end());
    }
  }
  TRY_ASSIGN(auto response, session.call(Target::broker(broker), std::move(request)));
  return std::move(response.results);
}

}  // namespace millrace::client
