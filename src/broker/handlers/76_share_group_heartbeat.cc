// ShareGroupHeartbeat (76) and ShareGroupDescribe (77), version 1 (KIP-932).
#include "broker/groups/describe_groups.h"
#include "broker/handlers/handlers.h"
#include "broker/request/authorization.h"
#include "broker/shares/share_work.h"
#include "control/features.h"

namespace millrace::broker {

void handle(Call call, wire::ShareGroupHeartbeatRequest& request) {
  const auto refusal = [](ErrorCode code) {
    wire::ShareGroupHeartbeatResponse response;
    response.error_code = group::wire_number(code);
    return response;
  };
  if (!control::is_enabled(*call.view().image, "share.version"))
    return call.reply(refusal(ErrorCode::unsupported_version));
  const Result<std::shared_ptr<GroupRunner>> runner =
      find_group_runner(call, Operation::read, request.group_id);
  if (!runner) return call.reply(refusal(runner.code()));
  if (request.subscribed_topic_names && !may_describe_topics(call, *request.subscribed_topic_names))
    return call.reply(refusal(ErrorCode::topic_authorization_failed));
  const SharedCall shared = share(std::move(call));
  ask_runner(shared, *runner, std::move(request), [shared, runner, refusal](Result<group::Response> answer) {
    if (!answer) return shared->reply(refusal(answer.code()));
    auto& reply = group::response_as<group::ShareHeartbeatReply>(*answer);
    // After a failure a later heartbeat gets the work again.
    do_share_work(shared->loop_state(), *runner, std::move(reply.work), [](ErrorCode) {});
    shared->reply(reply.response);
  });
}

void handle(Call call, wire::ShareGroupDescribeRequest& request) {
  describe_each_group(std::move(call), request, &wire::ShareGroupDescribeRequest::group_ids);
}

}  // namespace millrace::broker
