// The requests of brokers to the share coordinator (KIP-932): InitializeShareGroupState (83),
// ReadShareGroupState (84) and DeleteShareGroupState (86), version 0; WriteShareGroupState (85) and
// ReadShareGroupStateSummary (87), versions 0-1.
//   1 number of complete records (KIP-1226). The coordinator counts them itself and ignores the writer's.
//
// Clients may only ask for summaries. Even a read changes the state: its leader epoch fences the real leader.
#include "broker/groups/gather.h"
#include "broker/handlers/handlers.h"
#include "broker/request/authorization.h"
#include "broker/shares/share_coordinators.h"
#include "share/state_messages.h"

namespace millrace::broker {
namespace {

// Each partition's request holds a copy of the group id.
constexpr size_t kStateKeyBytesMax = 64u << 20;

template <class Request>
void serve_states(Call call, const Request& request, share::StateOperation operation) {
  size_t count = 0;
  for (const auto& t : request.topics) count += t.partitions.size();
  if (count * (request.group_id.size() + sizeof(share::StateRequest)) > kStateKeyBytesMax)
    return call.close_connection();
  const bool permitted = call.may(Operation::cluster_action, Resource::cluster()) &&
                         (operation == share::StateOperation::summarize || from_broker(call));
  const auto gather = std::make_shared<Gather<typename Request::Response>>(share(std::move(call)), count);
  gather->response.results.reserve(request.topics.size());
  for (const auto& t : request.topics) {
    auto& topic = gather->response.results.emplace_back();
    topic.topic_id = t.topic_id;
    topic.partitions.reserve(t.partitions.size());
    for (const auto& p : t.partitions) {
      auto* const result = &topic.partitions.emplace_back();
      result->partition = p.partition;
      if (!permitted) {
        share::to_wire(share::StateReply{ErrorCode::cluster_authorization_failed}, *result);
        continue;
      }
      share::StateRequest one{operation, {request.group_id, {t.topic_id, p.partition}}};
      share::from_wire(p, one);
      ask_local_share_coordinator(gather->call()->loop_state(), std::move(one),
                                  [gather, result](const share::StateReply& reply) {
                                    share::to_wire(reply, *result);
                                    gather->part_done();
                                  });
    }
  }
  if (count == 0 || !permitted) gather->finish();
}

}  // namespace

void handle(Call call, wire::InitializeShareGroupStateRequest& request) {
  serve_states(std::move(call), request, share::StateOperation::initialize);
}

void handle(Call call, wire::ReadShareGroupStateRequest& request) {
  serve_states(std::move(call), request, share::StateOperation::read);
}

void handle(Call call, wire::WriteShareGroupStateRequest& request) {
  serve_states(std::move(call), request, share::StateOperation::write);
}

void handle(Call call, wire::DeleteShareGroupStateRequest& request) {
  serve_states(std::move(call), request, share::StateOperation::remove);
}

void handle(Call call, wire::ReadShareGroupStateSummaryRequest& request) {
  serve_states(std::move(call), request, share::StateOperation::summarize);
}

}  // namespace millrace::broker
