// LeaveGroup (13), versions 0-5. The rules are in group/.
#include "broker/groups/group_shards.h"
#include "broker/handlers/handlers.h"
#include "wire/messages/leave_group.h"

namespace millrace::broker {

void handle(Call call, wire::LeaveGroupRequest& request) {
  const std::string group = request.group_id;
  forward_to_group(std::move(call), group, std::move(request), [](ErrorCode code) {
    wire::LeaveGroupResponse r;
    r.error_code = static_cast<int16_t>(code);
    return r;
  });
}

}  // namespace millrace::broker
