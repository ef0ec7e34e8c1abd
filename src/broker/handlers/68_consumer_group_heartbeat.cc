// ConsumerGroupHeartbeat (68), versions 0-1 (KIP-848). The rules are in group/.
//   1 regular expressions; the client chooses its member id
#include "broker/groups/group_shards.h"
#include "broker/handlers/handlers.h"
#include "broker/request/authorization.h"
#include "control/features.h"
#include "group/consumer/consumer_protocol.h"

namespace millrace::broker {

void handle(Call call, wire::ConsumerGroupHeartbeatRequest& request) {
  const auto refuse = [](ErrorCode code) {
    wire::ConsumerGroupHeartbeatResponse response;
    response.error_code = static_cast<int16_t>(code);
    return response;
  };
  if (!control::is_enabled(*call.view().image, "group.version"))
    return call.reply(refuse(ErrorCode::unsupported_version));
  if (!call.may(Operation::read, Resource::group(request.group_id)))
    return call.reply(refuse(ErrorCode::group_authorization_failed));
  if (request.subscribed_topic_names && !may_describe_topics(call, *request.subscribed_topic_names))
    return call.reply(refuse(ErrorCode::topic_authorization_failed));
  const std::string group = request.group_id;
  forward_to_group(std::move(call), group, std::move(request), refuse);
}

}  // namespace millrace::broker
