// The group coordinators of this broker: one runner for each partition of __consumer_offsets that it leads
// (broker/groups/coordinators.h).
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "broker/groups/coordinators.h"
#include "group/output.h"
#include "group/partition_for.h"
#include "group/shard.h"
#include "ledger/machine_runner.h"
#include "meta/image.h"

namespace millrace::broker {

using GroupRunner = ledger::MachineRunner<group::GroupShard, group::Token, group::Output,
                                          group::ClientContext, group::Response>;

// For the table in coordinators.cc.
RunnerRef make_group_runner(const CoordinatorStart& start);
void inform_group_runner(ledger::RunnerBase& runner, const CoordinatorNews& news);

/// The coordinator of `group`, or why there is none: coordinator_not_available (the topic is being created),
/// not_coordinator. Also group_authorization_failed, if the client may not perform `operation` on the group.
Result<std::shared_ptr<GroupRunner>> find_group_runner(const Call& call, Operation operation,
                                                       std::string_view group);

group::ClientContext group_context(const Call& call);

/// Replaces coordinator_not_available by not_coordinator. Some clients give up if the answer to a join, a
/// sync or a fetch of offsets is coordinator_not_available. With not_coordinator all clients look for the
/// coordinator again.
inline ErrorCode coordinator_gone(ErrorCode code) {
  return code == ErrorCode::coordinator_not_available ? ErrorCode::not_coordinator : code;
}

/// Sends a request to `runner`; `done` gets a Result<group::Response> on the call's loop.
template <class Request, class Done>
void ask_runner(const SharedCall& call, const std::shared_ptr<GroupRunner>& runner, Request request,
                Done done) {
  ask_runner(call->loop(), runner, std::move(request), group_context(*call), std::move(done));
}

/// Handles a member's request, which needs READ on the group. `refuse(code)` makes the response when that
/// is denied, there is no coordinator, or the coordinator failed.
template <class Request, class Refuse>
void forward_to_group(Call call, std::string_view group, Request request, Refuse refuse) {
  using Response = typename Request::Response;
  const Result<std::shared_ptr<GroupRunner>> runner = find_group_runner(call, Operation::read, group);
  if (!runner.ok()) {
    call.reply(Response(refuse(wire_code(runner.code()))));
    return;
  }
  const SharedCall shared = share(std::move(call));
  ask_runner(shared, *runner, std::move(request),
             [shared, refuse = std::move(refuse)](Result<group::Response> answer) {
               if (!answer.ok()) {
                 shared->reply(Response(refuse(wire_code(answer.code()))));
                 return;
               }
               shared->reply(group::response_as<Response>(*answer));
             });
}

}  // namespace millrace::broker
