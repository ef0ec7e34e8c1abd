// UnregisterController (94), version 0. Millrace has no registration of a controller besides its vote, so the request succeeds for any
// node that is not a voter. Kafka's tools send it after RemoveRaftVoter.
#include <fmt/format.h>

#include "broker/handlers/security_change.h"
#include "broker/quorum/quorum_description.h"
#include "broker/request/authorization.h"
#include "wire/messages/unregister_controller.h"

namespace millrace::broker {

void handle(Call call, wire::UnregisterControllerRequest& request) {
  if (!call.may(Operation::alter, Resource::cluster()))
    return deny_cluster<wire::UnregisterControllerResponse>(call);
  const SharedCall shared = share(std::move(call));
  const auto answer = [shared, id = request.controller_id](const Result<QuorumDescription>& quorum) {
    control::Outcome outcome;
    if (!quorum) {
      outcome = {ErrorCode::not_controller, quorum.error().message};
    } else if (std::ranges::any_of(quorum->replicas,
                                   [id](const auto& r) { return r.voter && r.node.v == id; })) {
      outcome = {ErrorCode::invalid_request,
                 fmt::format("Node {} is a voter. Remove it from the quorum first.", id)};
    }
    wire::UnregisterControllerResponse response;
    put_outcome(outcome, response);
    shared->reply(response);
  };
  shared->broker().describe_quorum(shared->loop(), answer);
}

}  // namespace millrace::broker
