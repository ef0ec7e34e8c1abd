// ListPartitionReassignments (46), version 0: the moves in progress, of some partitions or of all.
#include "broker/cluster/controller_channel.h"
#include "broker/handlers/handlers.h"
#include "broker/handlers/named_partitions.h"
#include "broker/request/authorization.h"
#include "broker/request/handler_context.h"
#include "control/partitions/ongoing_reassignments.h"
#include "wire/messages/list_partition_reassignments.h"

namespace millrace::broker {

void handle(Call call, wire::ListPartitionReassignmentsRequest& request) {
  if (!call.may(Operation::describe, Resource::cluster()))
    return deny_cluster<wire::ListPartitionReassignmentsResponse>(call);
  std::optional<std::vector<control::NamedPartition>> asked;
  if (request.topics) {
    asked.emplace();
    for (auto& t : *request.topics) {
      clip_topic_name(t.name);
      for (const int32_t p : t.partition_indexes) {
        if (asked->size() < control::Limits{}.partitions_total) asked->push_back({t.name, PartitionId(p)});
      }
    }
  }
  const SharedCall shared = share(std::move(call));
  shared->broker().controller().read_from(
      shared->loop(),
      [asked = std::move(asked)](const control::Controller& c) {
        return control::list_reassignments(c.image(), c.index(), asked);
      },
      [shared](Result<std::vector<control::OngoingReassignment>> r) {
        wire::ListPartitionReassignmentsResponse response;
        response.error_message.reset();
        if (!r.ok()) {
          response.error_code = static_cast<int16_t>(wire_code(r.code()));
          response.error_message = r.error().message;
        } else {
          for (const control::OngoingReassignment& m : *r) {
            if (response.topics.empty() || response.topics.back().name != m.partition.topic)
              response.topics.push_back({m.partition.topic, {}});
            response.topics.back().partitions.push_back({m.partition.partition.v, broker_numbers(m.replicas),
                                                         broker_numbers(m.adding),
                                                         broker_numbers(m.removing)});
          }
        }
        shared->reply(response);
      });
}

}  // namespace millrace::broker
