// DeleteTopics (20), versions 1-6.
//   4 flexible | 5 error message | 6 by name or id
#include "broker/cluster/controller_channel.h"
#include "broker/handlers/handlers.h"
#include "broker/request/authorization.h"
#include "broker/request/handler_context.h"
#include "broker/request/throttling.h"
#include "wire/messages/delete_topics.h"

namespace millrace::broker {
namespace {

using DeleteResponse = wire::DeleteTopicsResponse;

DeleteResponse::DeletableTopicResult delete_result(std::optional<std::string> name, const Uuid& id,
                                                   ErrorCode code, std::string message) {
  DeleteResponse::DeletableTopicResult out;
  out.name = std::move(name);
  out.topic_id = id;
  out.error_code = static_cast<int16_t>(wire_code(code));
  if (code != ErrorCode::none) out.error_message = std::move(message);
  return out;
}

// Removes the topics that the client may not delete, and returns their errors. Only a client that may describe
// a topic learns whether its name exists, or the name behind its id.
DeleteResponse take_undeletable(const Call& call, std::vector<control::TopicHandle>& topics) {
  DeleteResponse refused;
  if (call.may_quietly(Operation::remove, Resource::cluster())) return refused;
  const meta::Image& image = *call.view().image;
  std::erase_if(topics, [&](const control::TopicHandle& t) {
    const auto refuse = [&](const std::optional<std::string>& shown, ErrorCode code, const char* message) {
      refused.responses.push_back(delete_result(shown, t.id, code, message));
      return true;
    };
    const meta::Topic* known = t.name ? image.topic(*t.name) : image.topic(t.id);
    if (!t.name && known == nullptr)
      return refuse(t.name, ErrorCode::unknown_topic_id, "There is no such topic.");
    const std::string& name = t.name ? *t.name : known->name;
    const bool visible = call.may_quietly(Operation::describe, Resource::topic(name));
    if (call.may(Operation::remove, Resource::topic(name)) && visible) return false;
    if (visible && known == nullptr)
      return refuse(name, ErrorCode::unknown_topic_or_partition, "There is no such topic.");
    return refuse(visible ? name : t.name, ErrorCode::topic_authorization_failed, kNotAuthorized);
  });
  return refused;
}

}  // namespace

void handle(Call call, wire::DeleteTopicsRequest& request) {
  control::DeleteTopics ask;
  for (std::string& name : request.topic_names) ask.topics.push_back({std::move(name), {}});
  for (auto& t : request.topics) ask.topics.push_back({std::move(t.name), t.topic_id});
  if (!call.broker().config().setting_bool(*call.view().image, "delete.topic.enable")) {
    DeleteResponse response;
    for (control::TopicHandle& t : ask.topics) {
      response.responses.push_back(
          delete_result(std::move(t.name), t.id,
                        call.version() >= 3 ? ErrorCode::topic_deletion_disabled : ErrorCode::invalid_request,
                        "delete.topic.enable is false"));
    }
    call.reply(response);
    return;
  }
  DeleteResponse refused = take_undeletable(call, ask.topics);
  take_throttled_topics(call, ask.topics, refused.responses, [&](const control::TopicHandle& t) {
    const meta::Topic* known = t.name ? call.view().image->topic(*t.name) : call.view().image->topic(t.id);
    return known == nullptr ? 0 : std::ssize(known->partitions);
  });
  const SharedCall shared = share(std::move(call));
  shared->broker().controller().ask_from(
      shared->loop(), ask, [shared, ask, refused](Result<control::DeleteTopicsReply> r) {
        DeleteResponse response = refused;
        if (r.ok()) {
          for (control::DeletedTopic& t : r->topics) {
            response.responses.push_back(
                delete_result(std::move(t.name), t.id, t.outcome.error, std::move(t.outcome.message)));
          }
        } else {
          for (const control::TopicHandle& t : ask.topics) {
            response.responses.push_back(delete_result(t.name, t.id, r.code(), r.error().message));
          }
        }
        for (const auto& t : response.responses)
          shared->audit("topic " + t.name.value_or(t.topic_id.to_string()),
                        static_cast<ErrorCode>(t.error_code));
        if (shared->version() < 6) {
          for (auto& t : response.responses) {
            if (!t.name) t.name = "";
          }
        }
        shared->reply(response);
      });
}

}  // namespace millrace::broker
