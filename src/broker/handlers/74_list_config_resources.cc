// ListConfigResources (74), versions 0-1: the resources that have, or can have, configuration.
//   0 client metrics only
//   1 topics (2), brokers (4), broker loggers (8), client metrics (16), groups that have settings (32)
#include <algorithm>

#include "broker/handlers/handlers.h"
#include "broker/request/authorization.h"
#include "wire/messages/list_config_resources.h"

namespace millrace::broker {

void handle(Call call, wire::ListConfigResourcesRequest& request) {
  if (!call.may(Operation::describe_configs, Resource::cluster()))
    return deny_cluster<wire::ListConfigResourcesResponse>(call);
  constexpr auto kTopic = static_cast<int8_t>(meta::ResourceType::topic);
  constexpr auto kBroker = static_cast<int8_t>(meta::ResourceType::broker);
  constexpr auto kGroup = static_cast<int8_t>(meta::ResourceType::group);
  constexpr auto kLogger = static_cast<int8_t>(meta::ResourceType::broker_logger);
  constexpr auto kClientMetrics = static_cast<int8_t>(meta::ResourceType::client_metrics);
  wire::ListConfigResourcesResponse r;
  const auto wants = [&](int8_t type) {
    if (call.version() == 0) return type == kClientMetrics;
    const auto& types = request.resource_types;
    return types.empty() || std::ranges::contains(types, type);
  };
  for (const int8_t type : request.resource_types) {
    if (type != kTopic && type != kBroker && type != kLogger && type != kClientMetrics && type != kGroup) {
      r.error_code = static_cast<int16_t>(ErrorCode::unsupported_version);
      call.reply(r);
      return;
    }
  }
  if (wants(kTopic)) {
    call.view().image->topics().for_each([&](const std::string& name, const meta::TopicRef&) {
      r.config_resources.push_back({name, kTopic});
    });
  }
  if (wants(kBroker)) {
    call.view().image->brokers().for_each([&](BrokerId id, const meta::BrokerRef&) {
      r.config_resources.push_back({std::to_string(id.v), kBroker});
    });
  }
  for (const int8_t type : {kGroup, kClientMetrics}) {
    if (!wants(type)) continue;
    for (std::string& name : call.view().image->configured(static_cast<meta::ResourceType>(type)))
      r.config_resources.push_back({std::move(name), type});
  }
  if (wants(kLogger)) {
    call.view().image->brokers().for_each([&](BrokerId id, const meta::BrokerRef&) {
      r.config_resources.push_back({std::to_string(id.v), kLogger});
    });
  }
  call.reply(r);
}

}  // namespace millrace::broker
