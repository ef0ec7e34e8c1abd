// StreamsGroupHeartbeat (88) and StreamsGroupDescribe (89), versions 0-1 (KIP-1071), and StreamsGroupTopologyDescriptionUpdate (93), version 0.
//   1 the description of the topology (KIP-1331), the assignor's name, the status for missing tags
// If the coordinator finds that internal topics of the application are missing, the heartbeat's response waits until the controller has created them. If that fails, the response's status gives the reason.
#include <fmt/format.h>

#include "base/strings/topic_name.h"
#include "broker/cluster/controller_channel.h"
#include "broker/groups/describe_groups.h"
#include "broker/handlers/handlers.h"
#include "broker/request/authorization.h"
#include "broker/request/handler_context.h"
#include "broker/request/internal_topics.h"
#include "broker/request/throttling.h"
#include "control/features.h"
#include "group/streams/streams_protocol.h"
#include "wire/messages/streams_group_describe.h"
#include "wire/messages/streams_group_topology_description_update.h"

namespace millrace::broker {
namespace {

Status check_names_to_create(const wire::StreamsGroupHeartbeatRequest& request) {
  if (!request.topology) return {};
  for (const auto& sub : request.topology->subtopologies) {
    for (const auto* topics : {&sub.repartition_source_topics, &sub.state_changelog_topics}) {
      for (const auto& t : *topics) {
        if (meta::is_coordinator_topic(t.name) || !is_topic_name(t.name))
          return Error(ErrorCode::streams_invalid_topology,
                       fmt::format("A topology cannot use the topic name '{}'.", t.name.substr(0, 255)));
      }
    }
  }
  return {};
}

// Empty if all topics exist now.
std::string creation_failure(const Result<control::CreateTopicsReply>& created) {
  if (!created.ok()) return " The controller does not answer.";
  for (const control::CreatedTopic& t : created->topics) {
    if (!t.outcome.ok() && t.outcome.error != ErrorCode::topic_already_exists)
      return fmt::format(" {} could not be created: {}", t.name, t.outcome.message.substr(0, 1'000));
  }
  return {};
}

void explain_missing_topics(wire::StreamsGroupHeartbeatResponse& response, const std::string& reason) {
  for (auto& status : *response.status) {
    if (status.status_code == static_cast<int8_t>(group::StreamsStatus::missing_internal_topics))
      status.status_detail += reason;
  }
}

void create_topics_and_reply(const SharedCall& call, group::StreamsHeartbeatReply& reply) {
  control::CreateTopics request;
  int64_t partitions = 0;
  for (const auto& t : reply.topics_to_create) {
    if (!may_create_topic(*call, t.name)) {
      explain_missing_topics(reply.response, " The client is not authorized to CREATE " + t.name + ".");
      return call->reply(reply.response);
    }
    control::NewTopic& topic = request.topics.emplace_back();
    topic.name = t.name;
    topic.partitions = t.partitions;
    partitions += t.partitions;
    if (t.replication_factor != 0) topic.replication_factor = t.replication_factor;
    for (const auto& c : t.topic_configs) topic.configs.push_back({c.key, c.value});
  }
  if (const Status charged = charge_mutation(*call, partitions); !charged.ok()) {
    explain_missing_topics(reply.response, " " + charged.error().message);
    return call->reply(reply.response);
  }
  auto response = std::make_shared<wire::StreamsGroupHeartbeatResponse>(std::move(reply.response));
  call->broker().controller().ask_from(call->loop(), std::move(request),
                                       [call, response](Result<control::CreateTopicsReply> created) {
                                         explain_missing_topics(*response, creation_failure(created));
                                         if (created.ok()) {
                                           for (const control::CreatedTopic& t : created->topics)
                                             call->audit("topic " + t.name, t.outcome.error);
                                         }
                                         call->reply(*response);
                                       });
}

void refuse_streams_heartbeat(Call& call, const Error& error) {
  wire::StreamsGroupHeartbeatResponse response;
  group::set_error(response, error);
  call.reply(response);
}

}  // namespace

void handle(Call call, wire::StreamsGroupHeartbeatRequest& request) {
  if (!control::is_enabled(*call.view().image, "streams.version"))
    return refuse_streams_heartbeat(
        call, Error(ErrorCode::unsupported_version, "The feature streams.version is 0."));
  if (const Status names = check_names_to_create(request); !names.ok())
    return refuse_streams_heartbeat(call, names.error());
  const Result<std::shared_ptr<GroupRunner>> runner =
      find_group_runner(call, Operation::read, request.group_id);
  if (!runner.ok()) return refuse_streams_heartbeat(call, runner.error());
  if (request.topology && !may_describe_topology(call, request.topology->subtopologies))
    return refuse_streams_heartbeat(call, Error(ErrorCode::topic_authorization_failed));
  const SharedCall shared = share(std::move(call));
  ask_runner(shared, *runner, std::move(request), [shared](Result<group::Response> answer) {
    if (!answer.ok()) return refuse_streams_heartbeat(*shared, answer.error());
    auto& reply = group::response_as<group::StreamsHeartbeatReply>(*answer);
    if (reply.topics_to_create.empty()) return shared->reply(reply.response);
    create_topics_and_reply(shared, reply);
  });
}

void handle(Call call, wire::StreamsGroupTopologyDescriptionUpdateRequest& request) {
  using Response = wire::StreamsGroupTopologyDescriptionUpdateResponse;
  const Result<std::shared_ptr<GroupRunner>> runner =
      find_group_runner(call, Operation::read, request.group_id);
  const auto reply = [](Call& to, Result<group::Response> answer) {
    Response refusal;
    if (!answer.ok()) group::set_error(refusal, answer.error());
    to.reply(answer.ok() ? group::response_as<Response>(*answer) : refusal);
  };
  if (!runner.ok()) return reply(call, runner.error());
  const SharedCall shared = share(std::move(call));
  ask_runner(shared, *runner, std::move(request),
             [shared, reply](Result<group::Response> answer) { reply(*shared, std::move(answer)); });
}

void handle(Call call, wire::StreamsGroupDescribeRequest& request) {
  describe_each_group(std::move(call), request, &wire::StreamsGroupDescribeRequest::group_ids);
}

}  // namespace millrace::broker
