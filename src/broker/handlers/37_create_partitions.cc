// CreatePartitions (37), versions 0-3: partitions can grow, never shrink.
#include "broker/cluster/controller_channel.h"
#include "broker/handlers/handlers.h"
#include "broker/request/authorization.h"
#include "broker/request/handler_context.h"
#include "broker/request/throttling.h"
#include "wire/messages/create_partitions.h"

namespace millrace::broker {

void handle(Call call, wire::CreatePartitionsRequest& request) {
  auto denied = take_denied_topics<wire::CreatePartitionsResponse::CreatePartitionsTopicResult>(
      request.topics,
      [&](const std::string& name) { return call.may(Operation::alter, Resource::topic(name)); });
  take_throttled_topics(call, request.topics, denied, [&](const auto& t) {
    const meta::Topic* known = call.view().image->topic(t.name);
    return request.validate_only || known == nullptr ? 0 : t.count - std::ssize(known->partitions);
  });
  control::CreatePartitions ask;
  ask.validate_only = request.validate_only;
  std::vector<std::string> names;
  for (auto& t : request.topics) {
    names.push_back(t.name);
    control::MorePartitions& more = ask.topics.emplace_back();
    more.name = std::move(t.name);
    more.count = t.count;
    if (!t.assignments) continue;
    more.assignments.emplace();
    for (const auto& a : *t.assignments) {
      std::vector<BrokerId>& replicas = more.assignments->emplace_back();
      for (const int32_t id : a.broker_ids) replicas.emplace_back(id);
    }
  }
  const SharedCall shared = share(std::move(call));
  shared->broker().controller().ask_from(
      shared->loop(), std::move(ask),
      [shared, denied, dry = request.validate_only,
       names = std::move(names)](Result<control::CreatePartitionsReply> r) {
        wire::CreatePartitionsResponse response;
        response.results = denied;
        if (r.ok()) {
          for (control::NamedOutcome& t : r->topics) {
            auto& out = response.results.emplace_back();
            out.name = std::move(t.name);
            out.error_code = static_cast<int16_t>(wire_code(t.outcome.error));
            if (!t.outcome.ok()) out.error_message = std::move(t.outcome.message);
          }
        } else {
          for (const std::string& name : names) {
            response.results.push_back({name, static_cast<int16_t>(wire_code(r.code())), r.error().message});
          }
        }
        for (const auto& t : response.results) {
          if (!dry) shared->audit("topic " + t.name, static_cast<ErrorCode>(t.error_code));
        }
        shared->reply(response);
      });
}

}  // namespace millrace::broker
