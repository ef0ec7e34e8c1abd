// AlterConfigs (33), versions 0-2: the given values replace all overrides of the resource (for older tools).
// IncrementalAlterConfigs (44), versions 0-1: sets, deletes, appends to and subtracts from single keys
// (KIP-339).
//
// The changes of one resource are all made or none; they are in force when the reply is sent.
#include "base/strings/topic_name.h"
#include "broker/cluster/controller_channel.h"
#include "broker/handlers/handlers.h"
#include "broker/request/authorization.h"
#include "broker/request/handler_context.h"
#include "control/partitions/placement.h"
#include "wire/messages/alter_configs.h"
#include "wire/messages/incremental_alter_configs.h"

namespace millrace::broker {
namespace {

// One resource of the request. Only those without a denial are sent to the controller.
struct AskedConfig {
  meta::ConfigResource resource;
  ErrorCode denial = ErrorCode::none;
  std::string subject{};  // for the audit log: has the keys, but no values, which may be secret
};

// The broker writes a group's dead letters itself, so the client that chooses the topic must be allowed to write
// to it.
bool may_set_config(const Call& call, const std::string& key, const std::optional<std::string>& value) {
  if (!call.checks_acls() || key != "errors.deadletterqueue.topic.name" || !value || value->empty())
    return true;
  return call.may(Operation::write, Resource::topic(*value)) && is_topic_name(*value);
}

template <class Message>
AskedConfig authorize_config(const Call& call, const Message& r) {
  AskedConfig asked{{static_cast<meta::ResourceType>(r.resource_type), r.resource_name}};
  asked.denial = config_denial(call, Operation::alter_configs, asked.resource);
  const meta::ResourceType type = asked.resource.type;
  const char* const kind = type == meta::ResourceType::topic            ? "topic"
                           : type == meta::ResourceType::group          ? "group"
                           : type == meta::ResourceType::client_metrics ? "client metrics"
                                                                        : "broker";
  asked.subject = fmt::format("configuration of {} {}:", kind, r.resource_name);
  for (const auto& c : r.configs) {
    asked.subject += " " + c.name;
    if (asked.denial == ErrorCode::none && !may_set_config(call, c.name, c.value))
      asked.denial = ErrorCode::topic_authorization_failed;
  }
  return asked;
}

// The response has the order of the request.
template <class Response, class Ask>
void alter_and_reply(Call call, Ask ask, std::vector<AskedConfig> resources) {
  const SharedCall shared = share(std::move(call));
  auto reply = [shared, asked = std::move(resources),
                dry = ask.validate_only](Result<control::AlterConfigsReply> r) {
    Response response;
    size_t next = 0;
    for (const AskedConfig& a : asked) {
      control::Outcome outcome{a.denial, kNotAuthorized};
      if (outcome.ok())
        outcome = r.ok() ? r->resources.at(next++).outcome : control::Outcome{r.code(), r.error().message};
      if (!dry) shared->audit(a.subject, outcome.error);
      auto& out = response.responses.emplace_back();
      out.resource_type = static_cast<int8_t>(a.resource.type);
      out.resource_name = a.resource.name;
      out.error_code = static_cast<int16_t>(wire_code(outcome.error));
      out.error_message.reset();
      if (!outcome.ok()) out.error_message = std::move(outcome.message);
    }
    shared->reply(response);
  };
  shared->broker().controller().ask_from(shared->loop(), std::move(ask), std::move(reply));
}

// Logs a key that has no effect here. It is accepted all the same, as in a properties file.
void note_without_effect(const Call& call, const meta::ConfigResource& resource, const std::string& key) {
  const meta::OptionDef* option = meta::find_broker_option(key);
  if (resource.type != meta::ResourceType::broker || (option != nullptr && option->used)) return;
  if (key == control::kCordonKey) return;  // it has an effect as a dynamic setting
  uint64_t held_back = 0;
  LoopState& state = call.loop_state();
  if (state.complaints.admit(std::hash<std::string>()(key), call.now().mono_ms, held_back))
    state.trace.warn("broker config {}: has no effect in Millrace", key);
}

}  // namespace

void handle(Call call, wire::AlterConfigsRequest& request) {
  control::ReplaceConfigs ask;
  ask.validate_only = request.validate_only;
  std::vector<AskedConfig> asked;
  for (auto& r : request.resources) {
    if (asked.emplace_back(authorize_config(call, r)).denial != ErrorCode::none) continue;
    control::ReplacedResource& out = ask.resources.emplace_back();
    out.resource = asked.back().resource;
    for (auto& c : r.configs) {
      note_without_effect(call, out.resource, c.name);
      out.values.push_back({std::move(c.name), std::move(c.value)});
    }
  }
  alter_and_reply<wire::AlterConfigsResponse>(std::move(call), std::move(ask), std::move(asked));
}

void handle(Call call, wire::IncrementalAlterConfigsRequest& request) {
  control::IncrementalAlterConfigs ask;
  ask.validate_only = request.validate_only;
  std::vector<AskedConfig> asked;
  for (auto& r : request.resources) {
    if (asked.emplace_back(authorize_config(call, r)).denial != ErrorCode::none) continue;
    control::AlteredResource& out = ask.resources.emplace_back();
    out.resource = asked.back().resource;
    for (auto& c : r.configs) {
      if (c.value) note_without_effect(call, out.resource, c.name);
      out.alterations.push_back(
          {std::move(c.name), static_cast<control::AlterOp>(c.config_operation), std::move(c.value)});
    }
  }
  alter_and_reply<wire::IncrementalAlterConfigsResponse>(std::move(call), std::move(ask), std::move(asked));
}

}  // namespace millrace::broker
