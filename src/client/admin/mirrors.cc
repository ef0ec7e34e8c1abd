#include "client/admin/mirrors.h"

#include <fmt/format.h>

namespace millrace::client {

Result<wire::MirrorResponse> ask_mirror(Session& session, MirrorAction action, wire::MirrorRequest request) {
  request.action = static_cast<int8_t>(action);
  std::function<ErrorCode(const wire::MirrorResponse&)> error_of;
  if (action != MirrorAction::status && action != MirrorAction::describe)
    error_of = [](const auto&) { return ErrorCode::none; };
  TRY_ASSIGN(wire::MirrorResponse response, session.call(Target::any(), std::move(request), error_of));
  TRY(status_of_result(response));
  return response;
}

MirrorLag::MirrorLag(const wire::MirrorResponse::TopicStatus& topic) : problem(topic.problem) {
  int64_t unreported = 0;
  for (const auto& partition : topic.partitions) {
    unreported += partition.leader_epoch < 0 ? 1 : 0;
    unknown += partition.source_end < 0 ? 1 : 0;
    records += std::max(partition.source_end, partition.end) - partition.end;
    ms = std::max(ms, partition.lag_ms);
    aborted += partition.aborted;
  }
  if (problem.empty() && unreported > 0)
    problem = fmt::format("no leader has reported on {} of its partitions", unreported);
}

}  // namespace millrace::client
