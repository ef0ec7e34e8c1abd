// API v2: brokers, topics and partitions.
#include <algorithm>

#include "client/admin/topics/configs.h"
#include "platform/rest/members.h"
#include "platform/rest/routes.h"

namespace millrace::rest {
namespace {

Json v2_partition(const client::PartitionInfo& p) {
  Json replicas = Json::array();
  for (const int32_t id : p.replicas)
    replicas.push_back(
        {{"broker", id}, {"leader", id == p.leader}, {"in_sync", std::ranges::contains(p.isr, id)}});
  return {{"partition", p.id}, {"leader", p.leader}, {"replicas", std::move(replicas)}};
}

Json v2_partitions(const client::TopicInfo& topic) {
  Json out = Json::array();
  for (const client::PartitionInfo& p : topic.partitions) out.push_back(v2_partition(p));
  return out;
}

Answer v2_list_brokers(const ProxyCall& call) {
  TRY_ASSIGN(const client::ClusterView view, call.brokers());
  Json ids = Json::array();
  for (const auto& [id, broker] : view.brokers()) ids.push_back(id);
  return json_response({{"brokers", ids}});
}

Answer v2_list_topics(const ProxyCall& call) {
  TRY_ASSIGN(const client::ClusterView view, call.session().metadata(std::nullopt));
  Json names = Json::array();
  for (const auto& [name, topic] : view.topics()) {
    if (!topic.internal) names.push_back(name);
  }
  return json_response(names);
}

Answer v2_get_topic(const ProxyCall& call) {
  TRY_ASSIGN(const client::TopicInfo topic, call.topic());
  TRY_ASSIGN(const auto described, client::describe_configs(call.session(), {.topic = topic.name}));
  Json configs = Json::object();
  for (const auto& config : described.configs) configs[config.name] = nullable(config.value);
  return json_response({{"name", topic.name}, {"configs", configs}, {"partitions", v2_partitions(topic)}});
}

Answer v2_list_partitions(const ProxyCall& call) {
  TRY_ASSIGN(const client::TopicInfo topic, call.topic());
  return json_response(v2_partitions(topic));
}

Answer v2_get_partition(const ProxyCall& call) {
  TRY_ASSIGN(const client::PartitionInfo partition, call.partition());
  return json_response(v2_partition(partition));
}

Answer v2_get_offsets(const ProxyCall& call) {
  TRY_ASSIGN(const auto range, call.offset_range());
  return json_response({{"beginning_offset", range.first}, {"end_offset", range.second}});
}

}  // namespace

void add_v2_metadata(Routes& routes) {
  const std::string topic = "/topics/{topic_name}";
  routes.add("GET", "/", "Check that the proxy runs",
             [](const ProxyCall&) -> Answer { return json_response(Json::object()); });
  routes.add("GET", "/brokers", "List broker ids", v2_list_brokers);
  routes.add("GET", "/topics", "List topic names", v2_list_topics);
  routes.add("GET", topic, "Get a topic", v2_get_topic);
  routes.add("GET", topic + "/partitions", "List partitions", v2_list_partitions);
  routes.add("GET", topic + "/partitions/{partition_id}", "Get a partition", v2_get_partition);
  routes.add("GET", topic + "/partitions/{partition_id}/offsets", "Get the offset range", v2_get_offsets);
}

}  // namespace millrace::rest
