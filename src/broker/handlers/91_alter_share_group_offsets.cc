// AlterShareGroupOffsets (91) and DeleteShareGroupOffsets (92), version 0 (KIP-932). The group must have no
// members. After coordinator_not_available the change may have been made in part; clients repeat the request.
#include "broker/groups/commit_topics.h"
#include "broker/handlers/handlers.h"
#include "broker/request/authorization.h"
#include "broker/shares/share_work.h"
#include "wire/messages/alter_share_group_offsets.h"
#include "wire/messages/delete_share_group_offsets.h"

namespace millrace::broker {
namespace {

template <class Response>
void reply_share_offsets(Call& call, const std::string& id, const Status& status, Response& response) {
  if (!from_broker(call))
    call.audit("offsets of group " + id, status.code());  // a mirror sends this all the time
  if (!status) {
    response.responses.clear();
    group::set_error(response, status.error());
  }
  call.reply(response);
}

}  // namespace

void handle(Call call, wire::AlterShareGroupOffsetsRequest& request) {
  const meta::Image& image = *call.view().image;
  group::ResetShareState reset{request.group_id};
  wire::AlterShareGroupOffsetsResponse response;
  for (const auto& t : request.topics) {
    if (is_late_copy(image, t.topic_name, t.mirror_phase_revision))
      return reply_share_offsets(call, request.group_id, ErrorCode::invalid_update_version, response);
    auto& topic = response.responses.emplace_back();
    topic.topic_name = t.topic_name;
    const bool allowed = call.may(Operation::read, Resource::topic(t.topic_name));
    if (const meta::Topic* known = allowed ? image.topic(t.topic_name) : nullptr) topic.topic_id = known->id;
    for (const auto& p : t.partitions) {
      auto& result = topic.partitions.emplace_back();
      result.partition_index = p.partition_index;
      if (!allowed) {
        result.error_code = group::wire_number(ErrorCode::topic_authorization_failed);
      } else if (image.partition(topic.topic_id, PartitionId(p.partition_index)) == nullptr) {
        result.error_code = group::wire_number(ErrorCode::unknown_topic_or_partition);
      } else if (p.start_offset < -1) {
        result.error_code = group::wire_number(ErrorCode::invalid_request);
      } else {
        reset.partitions[{topic.topic_id, p.partition_index}] = p.start_offset;
      }
    }
  }
  const SharedCall shared = share(std::move(call));
  ask_share_group(shared, Operation::read, std::move(reset),
                  [shared, response, id = request.group_id](const group::ShareStateReply& reply) mutable {
                    reply_share_offsets(*shared, id, reply.status, response);
                  });
}

void handle(Call call, wire::DeleteShareGroupOffsetsRequest& request) {
  group::RemoveShareState removal{request.group_id, std::set<Uuid>()};
  wire::DeleteShareGroupOffsetsResponse response;
  for (const auto& t : request.topics) {
    auto& topic = response.responses.emplace_back();
    topic.topic_name = t.topic_name;
    if (!call.may(Operation::read, Resource::topic(t.topic_name))) {
      topic.error_code = group::wire_number(ErrorCode::topic_authorization_failed);
      continue;
    }
    if (const meta::Topic* known = call.view().image->topic(t.topic_name)) topic.topic_id = known->id;
    removal.topics->insert(topic.topic_id);
  }
  const SharedCall shared = share(std::move(call));
  ask_share_group(shared, Operation::remove, std::move(removal),
                  [shared, response, id = request.group_id](const group::ShareStateReply& reply) mutable {
                    for (auto& topic : response.responses) {
                      if (topic.error_code != 0 || reply.work.partitions.contains({topic.topic_id, 0}))
                        continue;
                      group::set_error(topic, Error(ErrorCode::unknown_topic_or_partition,
                                                    "The group has no offsets for this topic."));
                    }
                    reply_share_offsets(*shared, id, reply.status, response);
                  });
}

}  // namespace millrace::broker
