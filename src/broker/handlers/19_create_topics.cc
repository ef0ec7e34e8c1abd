// CreateTopics (19), versions 2-7: the controller decides; the answer is sent when this broker can describe
// the topic.
//   4 -1 asks for the broker's default partitions and replication factor
//   5 flexible, configs in the response | 7 topic id
#include "broker/cluster/controller_channel.h"
#include "broker/handlers/handlers.h"
#include "broker/request/authorization.h"
#include "broker/request/handler_context.h"
#include "broker/request/throttling.h"
#include "broker/storage/partition_host.h"
#include "wire/messages/create_topics.h"

namespace millrace::broker {
namespace {

using CreateResponse = wire::CreateTopicsResponse;

control::NewTopic new_topic(wire::CreateTopicsRequest::CreatableTopic& t) {
  control::NewTopic out;
  out.name = std::move(t.name);
  out.partitions = t.num_partitions;
  out.replication_factor = t.replication_factor;
  for (auto& a : t.assignments) {
    control::Assignment& assignment = out.assignments.emplace_back();
    assignment.partition = a.partition_index;
    for (const int32_t id : a.broker_ids) assignment.replicas.emplace_back(id);
  }
  for (auto& c : t.configs) out.configs.push_back({std::move(c.name), std::move(c.value)});
  return out;
}

CreateResponse::CreatableTopicResult created_topic(const Call& call, control::CreatedTopic& t) {
  CreateResponse::CreatableTopicResult out;
  out.name = std::move(t.name);
  out.error_code = static_cast<int16_t>(wire_code(t.outcome.error));
  out.error_message.reset();
  if (!t.outcome.ok()) {
    out.error_message = std::move(t.outcome.message);
    return out;
  }
  out.topic_id = t.id;
  if (!call.may_quietly(Operation::describe_configs, Resource::topic(out.name))) {
    out.topic_config_error_code = static_cast<int16_t>(ErrorCode::topic_authorization_failed);
    return out;
  }
  out.num_partitions = t.partitions;
  out.replication_factor = t.replication_factor;
  for (control::DescribedConfig& c : t.configs) {
    out.configs->push_back(
        {std::move(c.name), std::move(c.value), c.read_only, static_cast<int8_t>(c.source), c.sensitive});
  }
  return out;
}

}  // namespace

void handle(Call call, wire::CreateTopicsRequest& request) {
  auto denied = take_denied_topics<CreateResponse::CreatableTopicResult>(
      request.topics, [&](const std::string& name) { return may_create_topic(call, name); });
  // If this is the only broker, a topic that it cannot place is refused before anything is recorded.
  const Status room =
      call.broker().config().has_peers() ? Status() : call.broker().host().data_directories().may_place();
  if (!room.ok()) {
    CreateResponse response;
    response.topics = denied;
    for (auto& t : request.topics) {
      auto& refused = response.topics.emplace_back();
      refused.name = std::move(t.name);
      refused.error_code = static_cast<int16_t>(wire_code(room.code()));
      refused.error_message = "no directory can take new partitions: " + room.error().message;
    }
    call.reply(response);
    return;
  }
  take_throttled_topics(call, request.topics, denied, [&](const auto& t) -> int64_t {
    const meta::Image& image = *call.view().image;
    if (request.validate_only || image.topic(t.name) != nullptr) return 0;
    if (!t.assignments.empty()) return std::ssize(t.assignments);
    return t.num_partitions == -1 ? call.broker().config().setting_int(image, "num.partitions")
                                  : t.num_partitions;
  });
  control::CreateTopics ask;
  ask.validate_only = request.validate_only;
  std::vector<std::string> names;
  for (auto& t : request.topics) {
    names.push_back(t.name);
    ask.topics.push_back(new_topic(t));
  }
  const SharedCall shared = share(std::move(call));
  shared->broker().controller().ask_from(shared->loop(), std::move(ask),
                                         [shared, denied, dry = request.validate_only,
                                          names = std::move(names)](Result<control::CreateTopicsReply> r) {
                                           CreateResponse response;
                                           response.topics = denied;
                                           if (r.ok()) {
                                             for (control::CreatedTopic& t : r->topics)
                                               response.topics.push_back(created_topic(*shared, t));
                                           } else {
                                             for (const std::string& name : names) {
                                               auto& t = response.topics.emplace_back();
                                               t.name = name;
                                               t.error_code = static_cast<int16_t>(wire_code(r.code()));
                                               t.error_message = r.error().message;
                                             }
                                           }
                                           for (const auto& t : response.topics) {
                                             if (!dry)
                                               shared->audit("topic " + t.name,
                                                             static_cast<ErrorCode>(t.error_code));
                                           }
                                           shared->reply(response);
                                         });
}

}  // namespace millrace::broker
