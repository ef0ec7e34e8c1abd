// Heartbeat (12), versions 0-4. The rules are in group/.
#include "broker/groups/group_shards.h"
#include "broker/handlers/handlers.h"
#include "wire/messages/heartbeat.h"

namespace millrace::broker {

void handle(Call call, wire::HeartbeatRequest& request) {
  const std::string group = request.group_id;
  forward_to_group(std::move(call), group, std::move(request), [](ErrorCode code) {
    wire::HeartbeatResponse r;
    // While a coordinator loads its groups, a heartbeat succeeds, as in Kafka: not every client treats the
    // error as temporary.
    if (code == ErrorCode::coordinator_load_in_progress) code = ErrorCode::none;
    r.error_code = static_cast<int16_t>(code);
    return r;
  });
}

}  // namespace millrace::broker
