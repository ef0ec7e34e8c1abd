#include "client/admin/configs.h"

#include "client/admin/config_codes.h"
#include "wire/messages/incremental_alter_configs.h"

namespace millrace::client {
namespace {

struct WireResource {
  int8_t type = 0;
  std::string name;
  Target target;
};

WireResource wire_resource(const ConfigResource& r) {
  if (!r.topic.empty()) return {kTopicResource, r.topic, Target::any()};
  if (!r.group.empty()) return {kGroupResource, r.group, Target::any()};
  if (r.broker_default) return {kBrokerResource, "", Target::any()};
  if (r.through_any_broker) return {kBrokerResource, std::to_string(r.broker), Target::any()};
  // Only the broker itself can answer with its static configuration.
  return {r.loggers ? kLoggerResource : kBrokerResource, std::to_string(r.broker), Target::broker(r.broker)};
}

}  // namespace

Result<wire::DescribeConfigsResponse::DescribeConfigsResult> describe_configs(
    Session& session, const ConfigResource& resource, const std::vector<std::string>& keys) {
  const WireResource where = wire_resource(resource);
  wire::DescribeConfigsRequest request;
  request.include_synonyms = true;
  request.include_documentation = true;
  auto& r = request.resources.emplace_back();
  r.resource_type = where.type;
  r.resource_name = where.name;
  r.configuration_keys.reset();
  if (!keys.empty()) r.configuration_keys = keys;
  TRY_ASSIGN(auto response, session.call(where.target, std::move(request)));
  if (response.results.empty()) return Error(ErrorCode::corrupt, "the broker's response is empty");
  TRY(status_of_result(response.results[0]));
  return std::move(response.results[0]);
}

Result<std::map<std::string, std::string>> own_configs(Session& session, const std::string& topic) {
  TRY_ASSIGN(const auto described, describe_configs(session, {.topic = topic}));
  std::map<std::string, std::string> configs;
  for (const auto& config : described.configs) {
    if (config.config_source == kSetOnTopic) configs[config.name] = config.value.value_or("");
  }
  return configs;
}

Result<std::map<std::string, std::string>> config_of_topics(Session& session,
                                                            const std::vector<std::string>& topics,
                                                            const std::string& key) {
  constexpr size_t kTopicsPerRequest = 1'000;
  std::map<std::string, std::string> out;
  for (auto topic = topics.begin(); topic != topics.end();) {
    wire::DescribeConfigsRequest request;
    for (; topic != topics.end() && request.resources.size() < kTopicsPerRequest; ++topic) {
      auto& r = request.resources.emplace_back();
      r.resource_type = kTopicResource;
      r.resource_name = *topic;
      r.configuration_keys = std::vector<std::string>{key};
    }
    TRY_ASSIGN(const auto response, session.call(Target::any(), std::move(request)));
    for (const auto& r : response.results) {
      for (const auto& c : r.configs) out[r.resource_name] = c.value.value_or("");
    }
  }
  return out;
}

Status change_configs(Session& session, const ConfigResource& resource, const ConfigChanges& changes,
                      bool validate_only) {
  const WireResource where = wire_resource(resource);
  wire::IncrementalAlterConfigsRequest request;
  request.validate_only = validate_only;
  auto& r = request.resources.emplace_back();
  r.resource_type = where.type;
  r.resource_name = where.name;
  for (const auto& [key, value] : changes) {
    auto& c = r.configs.emplace_back();
    c.name = key;
    c.config_operation = value ? kSetOperation : kDeleteOperation;
    c.value = value;
  }
  TRY(session.change(std::move(request), &wire::IncrementalAlterConfigsResponse::responses, where.target));
  return {};
}

}  // namespace millrace::client
