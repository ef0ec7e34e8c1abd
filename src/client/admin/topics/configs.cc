#include "client/admin/topics/configs.h"

#include <ranges>

#include "client/admin/topics/config_codes.h"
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

void add_changes(const WireResource& where, const ConfigChanges& changes,
                 wire::IncrementalAlterConfigsRequest& request) {
  auto& r = request.resources.emplace_back();
  r.resource_type = where.type;
  r.resource_name = where.name;
  for (const auto& [key, value] : changes) {
    auto& c = r.configs.emplace_back();
    c.name = key;
    c.config_operation = value ? kSetOperation : kDeleteOperation;
    c.value = value;
  }
}

void add_resource(const WireResource& where, const std::vector<std::string>& keys,
                  wire::DescribeConfigsRequest& request) {
  auto& r = request.resources.emplace_back();
  r.resource_type = where.type;
  r.resource_name = where.name;
  r.configuration_keys.reset();
  if (!keys.empty()) r.configuration_keys = keys;
}

}  // namespace

Result<ConfigDescription> describe_configs(Session& session, const ConfigResource& resource,
                                           const std::vector<std::string>& keys) {
  const WireResource where = wire_resource(resource);
  wire::DescribeConfigsRequest request;
  request.include_synonyms = true;
  request.include_documentation = true;
  add_resource(where, keys, request);
  TRY_ASSIGN(auto response, session.call(where.target, std::move(request)));
  if (response.results.empty()) return Error(ErrorCode::corrupt, "the broker's response is empty");
  TRY(status_of_result(response.results[0]));
  return std::move(response.results[0]);
}

Status describe_topic_configs(Session& session, const std::vector<std::string>& topics,
                              const std::vector<std::string>& keys, Synonyms synonyms,
                              const std::function<Status(const ConfigDescription&)>& take) {
  const size_t per_request = keys.empty() ? 100 : 1'000;
  for (const auto part : topics | std::views::chunk(per_request)) {
    wire::DescribeConfigsRequest request;
    request.include_synonyms = synonyms == Synonyms::with;
    for (const std::string& topic : part) add_resource({kTopicResource, topic, Target::any()}, keys, request);
    TRY_ASSIGN(const auto response, session.call(Target::any(), std::move(request)));
    for (const ConfigDescription& described : response.results) TRY(take(described));
  }
  return {};
}

Result<std::map<std::string, std::map<std::string, std::string>>> own_configs(
    Session& session, const std::vector<std::string>& topics) {
  std::map<std::string, std::map<std::string, std::string>> out;
  TRY(describe_topic_configs(session, topics, {}, Synonyms::without, [&](const ConfigDescription& described) {
    for (const auto& config : described.configs) {
      if (config.config_source == kSetOnTopic)
        out[described.resource_name][config.name] = config.value.value_or("");
    }
    return status_of_result(described);
  }));
  return out;
}

Result<std::map<std::string, std::string>> config_of_topics(Session& session,
                                                            const std::vector<std::string>& topics,
                                                            const std::string& key) {
  std::map<std::string, std::string> out;
  TRY(describe_topic_configs(session, topics, {key}, Synonyms::without,
                             [&](const ConfigDescription& described) {
                               for (const auto& config : described.configs)
                                 out[described.resource_name] = config.value.value_or("");
                               return Status();
                             }));
  return out;
}

Status change_configs(Session& session, const ConfigResource& resource, const ConfigChanges& changes,
                      bool validate_only) {
  const WireResource where = wire_resource(resource);
  wire::IncrementalAlterConfigsRequest request;
  request.validate_only = validate_only;
  add_changes(where, changes, request);
  TRY(session.change(std::move(request), &wire::IncrementalAlterConfigsResponse::responses, where.target));
  return {};
}

Result<std::set<std::string>> change_topic_configs(Session& session, const ChangesByTopic& changes,
                                                   bool validate_only) {
  wire::IncrementalAlterConfigsRequest request;
  request.validate_only = validate_only;
  for (const auto& [topic, of_topic] : changes)
    add_changes({kTopicResource, topic, Target::any()}, of_topic, request);
  TRY_ASSIGN(const auto response, session.call(Target::any(), std::move(request)));
  std::set<std::string> accepted;
  for (const auto& result : response.responses) {
    if (result.error_code == 0) accepted.insert(result.resource_name);
  }
  return accepted;
}

}  // namespace millrace::client
