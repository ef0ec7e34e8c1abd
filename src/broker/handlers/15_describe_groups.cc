// DescribeGroups (15), versions 0-6: each group is described by its own coordinator.
//   3 authorized operations | 4 instance ids | 5 flexible | 6 GROUP_ID_NOT_FOUND instead of state Dead
#include "broker/groups/describe_groups.h"
#include "broker/handlers/handlers.h"

namespace millrace::broker {

void handle(Call call, wire::DescribeGroupsRequest& request) {
  describe_each_group(std::move(call), request, &wire::DescribeGroupsRequest::groups);
}

}  // namespace millrace::broker
