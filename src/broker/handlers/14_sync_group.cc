// SyncGroup (14), versions 0-5. The rules are in group/.
#include "broker/groups/group_shards.h"
#include "broker/handlers/handlers.h"
#include "wire/messages/sync_group.h"

namespace millrace::broker {

void handle(Call call, wire::SyncGroupRequest& request) {
  const std::string group = request.group_id;
  forward_to_group(std::move(call), group, std::move(request), [](ErrorCode code) {
    wire::SyncGroupResponse r;
    // The rebalance of this request was lost with the previous coordinator; Kafka answers the same.
    if (code == ErrorCode::coordinator_load_in_progress) code = ErrorCode::rebalance_in_progress;
    r.error_code = static_cast<int16_t>(coordinator_gone(code));
    return r;
  });
}

}  // namespace millrace::broker
