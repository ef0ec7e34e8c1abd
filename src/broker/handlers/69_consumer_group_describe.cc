// ConsumerGroupDescribe (69), versions 0-1 (KIP-848): each group is described by its own coordinator.
//   1 whether a member is classic
#include "broker/groups/describe_groups.h"
#include "broker/handlers/handlers.h"
#include "group/consumer/consumer_protocol.h"

namespace millrace::broker {

void handle(Call call, wire::ConsumerGroupDescribeRequest& request) {
  describe_each_group(std::move(call), request, &wire::ConsumerGroupDescribeRequest::group_ids);
}

}  // namespace millrace::broker
