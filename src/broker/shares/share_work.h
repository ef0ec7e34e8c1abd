// Carries the work of a share group's coordinator (group/share/share_protocol.h) to the share coordinators.
// Everything runs on the loop of the request that the work came from.
#pragma once

#include <functional>

#include "broker/groups/group_shards.h"
#include "group/share/share_protocol.h"

namespace millrace::broker {

/// Does `work`, with retries for a few seconds, and reports the result to `runner`. `done` gets none, or a
/// retriable error of a coordinator; the work may then be done in part.
void do_share_work(LoopState& state, std::shared_ptr<GroupRunner> runner, group::ShareWork work,
                   std::function<void(ErrorCode)> done);

/// Sends ResetShareState, RemoveShareState or ListShareState to the group's coordinator, which must be this
/// broker, and does the resulting work. The reply's status covers both. The client needs `operation` on the group.
template <class Request>
void ask_share_group(const SharedCall& call, Operation operation, Request request,
                     std::function<void(const group::ShareStateReply&)> done) {
  const Result<std::shared_ptr<GroupRunner>> runner = find_group_runner(*call, operation, request.group_id);
  if (!runner) return done({runner.error()});
  ask_runner(call, *runner, std::move(request), [call, runner, done](Result<group::Response> answer) {
    if (!answer) return done({answer.error()});
    group::ShareStateReply reply = std::move(group::response_as<group::ShareStateReply>(*answer));
    do_share_work(call->loop_state(), *runner, reply.work, [reply, done](ErrorCode code) mutable {
      if (reply.status) reply.status = code;
      done(reply);
    });
  });
}

}  // namespace millrace::broker
