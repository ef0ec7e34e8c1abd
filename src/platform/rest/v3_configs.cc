// API v3: the configuration of a topic, of a broker, and the defaults of all brokers.
#include "client/admin/topics/configs.h"
#include "platform/rest/v3_address.h"

namespace millrace::rest {
namespace {

constexpr char kTopicConfigKind[] = "KafkaTopicConfig";
constexpr char kBrokerConfigKind[] = "KafkaBrokerConfig";
constexpr char kClusterConfigKind[] = "KafkaClusterConfig";

/// By their number in DescribeConfigs.
constexpr std::string_view kConfigSources[] = {"UNKNOWN",
                                               "DYNAMIC_TOPIC_CONFIG",
                                               "DYNAMIC_BROKER_CONFIG",
                                               "DYNAMIC_DEFAULT_BROKER_CONFIG",
                                               "STATIC_BROKER_CONFIG",
                                               "DEFAULT_CONFIG"};

std::string_view source_name(int8_t source) {
  return kConfigSources[source > 0 && source < std::ssize(kConfigSources) ? source : 0];
}

/// The topic or broker in the path, which must exist; else the defaults.
Result<client::ConfigResource> config_owner(const ProxyCall& call) {
  if (!call.request.param("topic_name").empty()) {
    TRY_ASSIGN(const client::TopicInfo topic, call.topic());
    return client::ConfigResource{.topic = topic.name};
  }
  if (call.request.param("broker_id").empty()) return client::ConfigResource{.broker_default = true};
  TRY_ASSIGN(const int32_t id, call.index("broker_id"));
  TRY_ASSIGN(const client::ClusterView view, call.brokers());
  if (view.broker(id) == nullptr) return problem(Problem::not_found, "Broker not found.");
  return client::ConfigResource{.broker = id};
}

Status append_configs(const ProxyCall& call, const client::ConfigResource& owner, Resources& out) {
  TRY_ASSIGN(const auto described, client::describe_configs(call.session(), owner));
  const Address cluster = Address::of_cluster(call);
  for (const auto& c : described.configs) {
    Json synonyms = Json::array();
    for (const auto& s : c.synonyms)
      synonyms.push_back({{"name", s.name}, {"value", nullable(s.value)}, {"source", source_name(s.source)}});
    const std::string_view source = source_name(c.config_source);
    Json fields = {{"name", c.name},
                   {"value", nullable(c.value)},
                   {"is_default", source == "DEFAULT_CONFIG"},
                   {"is_read_only", c.read_only},
                   {"is_sensitive", c.is_sensitive},
                   {"source", source},
                   {"synonyms", std::move(synonyms)}};
    if (owner.broker_default) {
      fields["config_type"] = "BROKER";
      out.push_back(cluster.item("broker-config", c.name).resource(kClusterConfigKind, fields));
    } else if (owner.topic.empty()) {
      fields["broker_id"] = owner.broker;
      out.push_back(
          cluster.item("broker", owner.broker).item("config", c.name).resource(kBrokerConfigKind, fields));
    } else {
      fields["topic_name"] = owner.topic;
      out.push_back(
          cluster.item("topic", owner.topic).item("config", c.name).resource(kTopicConfigKind, fields));
    }
  }
  return {};
}

Result<Resources> config_resources(const ProxyCall& call) {
  TRY_ASSIGN(const client::ConfigResource owner, config_owner(call));
  Resources out;
  TRY(append_configs(call, owner, out));
  return out;
}

Result<Resources> configs_of_all_brokers(const ProxyCall& call) {
  TRY_ASSIGN(const client::ClusterView view, call.brokers());
  Resources out;
  for (const auto& [id, broker] : view.brokers()) TRY(append_configs(call, {.broker = id}, out));
  return out;
}

Result<Resources> configs_of_all_topics(const ProxyCall& call) {
  constexpr size_t kConfigsMax = 100'000;
  TRY_ASSIGN(const client::ClusterView view, call.session().metadata(std::nullopt));
  Resources out;
  for (const auto& [name, topic] : view.topics()) {
    if (topic.internal) continue;
    if (out.size() > kConfigsMax)
      return problem(Problem::bad_request, "there are too many topics for one response");
    const Status read = append_configs(call, {.topic = name}, out);
    if (read.code() != ErrorCode::unknown_topic_or_partition &&
        read.code() != ErrorCode::topic_authorization_failed)
      TRY(read);
  }
  return out;
}

Answer change_config(const ProxyCall& call) {
  TRY_ASSIGN(const Json body, call.body());
  TRY_ASSIGN(const client::ConfigResource owner, config_owner(call));
  // The defaults list only the keys that are set, so their names cannot be checked.
  if (!owner.broker_default) TRY(one_of<config_resources>(call));
  std::optional<std::string> value;
  if (call.request.method == "PUT") {
    TRY_ASSIGN(value, text_in(body, "value"));
  }
  TRY(client::change_configs(call.session(), owner, {{call.request.param("name"), value}}));
  return no_content();
}

Answer alter_configs(const ProxyCall& call) {
  TRY_ASSIGN(const Json body, call.body());
  if (!has_member(body, "data")) return problem(Problem::bad_request, "data must be set");
  TRY_ASSIGN(const auto items, list_in(body, "data"));
  TRY_ASSIGN(const bool validate_only, flag_in(body, "validate_only", false));
  client::ConfigChanges changes;
  for (const Json& item : items) {
    TRY_ASSIGN(changes.emplace_back().first, text_in(item, "name"));
    TRY_ASSIGN(const std::string operation, text_in(item, "operation", "SET"));
    if (operation == "DELETE") continue;
    if (operation != "SET") return problem(Problem::bad_request, "operation must be SET or DELETE");
    TRY_ASSIGN(changes.back().second, text_in(item, "value"));
  }
  TRY_ASSIGN(const client::ConfigResource owner, config_owner(call));
  TRY(client::change_configs(call.session(), owner, changes, validate_only));
  return no_content();
}

}  // namespace

void add_v3_configs(Routes& routes) {
  const std::string cluster = kClusterPath;
  const auto add_owner = [&](const std::string& path, Answer (*list)(const ProxyCall&)) {
    routes.add("GET", path, "List configs", list);
    routes.add("POST", path + ":alter", "Change several configs", alter_configs);
    routes.add("GET", path + "/{name}", "Get a config", one_of<config_resources>);
    routes.add("PUT", path + "/{name}", "Set a config", change_config);
    routes.add("DELETE", path + "/{name}", "Reset a config", change_config);
  };
  add_owner(cluster + "/broker-configs", list_of<config_resources, kClusterConfigKind>);
  add_owner(cluster + "/brokers/{broker_id}/configs", list_of<config_resources, kBrokerConfigKind>);
  add_owner(cluster + "/topics/{topic_name}/configs", list_of<config_resources, kTopicConfigKind>);
  routes.add("GET", cluster + "/brokers/-/configs", "List the configs of all brokers",
             list_of<configs_of_all_brokers, kBrokerConfigKind>);
  routes.add("GET", cluster + "/topics/-/configs", "List the configs of all topics",
             list_of<configs_of_all_topics, kTopicConfigKind>);
}

}  // namespace millrace::rest
