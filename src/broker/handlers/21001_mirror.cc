// Mirror (21001), version 0: Millrace's own request for mirrors. Any broker answers it.
#include "broker/groups/gather.h"
#include "broker/handlers/security_change.h"
#include "broker/mirror/mirrors.h"
#include "broker/request/authorization.h"
#include "broker/transactions/txn_shards.h"
#include "wire/mirror_action.h"

namespace millrace::broker {
namespace {

// For the audit log; empty for the actions that change nothing.
constexpr std::string_view kMirrorVerbs[] = {"",       "",        "create",   "alter",  "delete",  "pause",
                                             "resume", "promote", "failover", "resync", "reverse", "",
                                             "",       "",        "",         ""};
static_assert(std::size(kMirrorVerbs) == static_cast<size_t>(MirrorAction::compare_users) + 1);

Status admit_mirror_request(const Call& call, const wire::MirrorRequest& request) {
  const size_t number = static_cast<uint8_t>(request.action);
  if (number >= std::size(kMirrorVerbs))
    return Error(ErrorCode::invalid_request, "This action is not known.");
  const auto action = static_cast<MirrorAction>(request.action);
  if (action == MirrorAction::adopt_transactions && !from_broker(call))
    return Error(ErrorCode::cluster_authorization_failed, "Only brokers may send this request.");
  const bool alters = !kMirrorVerbs[number].empty() || action == MirrorAction::try_create;
  TRY(check_cluster_permission(call, alters ? Operation::alter : Operation::describe));
  if (action == MirrorAction::read_source && !call.may(Operation::read, Resource::topic(request.topics)))
    return Error(ErrorCode::topic_authorization_failed,
                 "The comparison needs the permission READ on the topics.");
  return {};
}

void adopt_transactions(Call call, const wire::MirrorRequest& request) {
  const auto gather =
      std::make_shared<Gather<wire::MirrorResponse>>(share(std::move(call)), request.transactions.size());
  if (request.transactions.empty()) gather->finish();
  for (const auto& t : request.transactions) {
    const txn::Adopt adopt{{ProducerId(t.producer_id), ProducerEpoch(t.producer_epoch)},
                           txn::state_named(t.state).value_or(txn::State::dead),
                           t.timeout_ms,
                           request.replaces_before_ms};
    ask_txn_coordinator(gather->call(), {t.id, adopt}, [gather](const txn::Response& answer) {
      if (answer.error != ErrorCode::none) gather->response = mirror_response_of(Error(answer.error, ""));
      gather->part_done();
    });
  }
}

}  // namespace

void handle(Call call, wire::MirrorRequest& request) {
  if (const Status admitted = admit_mirror_request(call, request); !admitted)
    return call.reply(mirror_response_of(admitted));
  if (static_cast<MirrorAction>(request.action) == MirrorAction::adopt_transactions)
    return adopt_transactions(std::move(call), request);
  const std::string_view verb = kMirrorVerbs[static_cast<uint8_t>(request.action)];
  const std::string changed = verb.empty() ? "" : fmt::format("mirror {}: {}", request.name, verb);
  Mirrors& mirrors = *call.loop_state().mirrors;
  mirrors.loop().post([&mirrors, request = std::move(request),
                       reply = reply_from_any_loop<wire::MirrorResponse>(std::move(call), changed)] {
    mirrors.serve(request, reply);
  });
}

}  // namespace millrace::broker
