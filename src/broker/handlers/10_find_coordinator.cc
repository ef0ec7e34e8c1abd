// FindCoordinator (10), versions 0-6: the coordinator of a group (key type 0), a transactional id (1) or a
// share partition (2).
//   1 key type | 3 flexible | 4 a batch of keys in another shape | 5 TRANSACTION_ABORTABLE | 6 key type 2
#include <algorithm>
#include <set>

#include "broker/groups/coordinators.h"
#include "broker/handlers/handlers.h"
#include "broker/request/authorization.h"
#include "wire/messages/find_coordinator.h"

namespace millrace::broker {
namespace {

using CoordinatorAnswer = wire::FindCoordinatorResponse::Coordinator;

constexpr int8_t kGroupKey = 0;
constexpr int8_t kTransactionKey = 1;
constexpr int8_t kShareKey = 2;

CoordinatorAnswer coordinator_of(Call& call, const std::string& key, int8_t type) {
  CoordinatorAnswer a;
  a.key = key;
  a.node_id = -1;
  a.port = -1;
  const auto refuse = [&](ErrorCode code, std::string message) {
    a.error_code = static_cast<int16_t>(code);
    a.error_message = std::move(message);
    return a;
  };
  if (type < kGroupKey || type > kShareKey || (type == kShareKey && call.version() < 6))
    return refuse(ErrorCode::invalid_request, "unknown key type");
  if (type == kGroupKey && !call.may(Operation::describe, Resource::group(key)))
    return refuse(ErrorCode::group_authorization_failed, kNotAuthorized);
  if (type == kTransactionKey && !call.may(Operation::describe, Resource::transactional_id(key)))
    return refuse(ErrorCode::transactional_id_authorization_failed, kNotAuthorized);
  if (type == kShareKey && !call.may(Operation::cluster_action, Resource::cluster()))
    return refuse(ErrorCode::cluster_authorization_failed, kNotAuthorized);
  if (type == kShareKey && std::count(key.begin(), key.end(), ':') < 2)
    return refuse(ErrorCode::invalid_request, "the key of a share partition is GROUP:TOPIC_ID:PARTITION");
  const Result<BrokerId> leader =
      find_coordinator(call.loop_state(), static_cast<CoordinatorType>(type), key);
  if (!leader.ok() && call.lacks_controller()) call.close_after_reply();
  if (!leader.ok()) return refuse(leader.code(), leader.error().message);
  const meta::Endpoint* at = endpoint_of(*call.view().image, *leader, call.connection().listener);
  if (at == nullptr)
    return refuse(ErrorCode::coordinator_not_available, "the coordinator has no such listener");
  a.node_id = leader->v;
  a.host = at->host;
  a.port = at->port;
  a.error_message.reset();
  return a;
}

}  // namespace

void handle(Call call, wire::FindCoordinatorRequest& request) {
  wire::FindCoordinatorResponse r;
  const int8_t type = call.version() == 0 ? kGroupKey : request.key_type;
  if (call.version() >= 4) {
    std::set<std::string_view> seen;
    for (const std::string& key : request.coordinator_keys) {
      if (seen.insert(key).second) r.coordinators.push_back(coordinator_of(call, key, type));
    }
  } else {
    CoordinatorAnswer a = coordinator_of(call, request.key, type);
    r.error_code = a.error_code;
    r.error_message = std::move(a.error_message);
    r.node_id = a.node_id;
    r.host = std::move(a.host);
    r.port = a.port;
  }
  call.reply(r);
}

}  // namespace millrace::broker
