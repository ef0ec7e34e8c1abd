// JoinGroup (11), versions 0-9. The rules are in group/.
#include "broker/groups/group_shards.h"
#include "broker/handlers/handlers.h"
#include "wire/messages/join_group.h"

namespace millrace::broker {

void handle(Call call, wire::JoinGroupRequest& request) {
  const std::string group = request.group_id;
  forward_to_group(std::move(call), group, std::move(request), [](ErrorCode code) {
    wire::JoinGroupResponse r;
    r.error_code = static_cast<int16_t>(coordinator_gone(code));
    r.generation_id = -1;
    r.protocol_name.emplace();
    return r;
  });
}

}  // namespace millrace::broker
