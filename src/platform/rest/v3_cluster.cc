// API v3: the cluster, its brokers, topics, partitions, replicas and reassignments.
#include <algorithm>

#include "base/strings/text.h"
#include "client/admin/cluster/cluster_state.h"
#include "client/admin/topics/service_topics.h"
#include "client/admin/topics/topics.h"
#include "platform/rest/v3_address.h"
#include "security/acls/acl.h"

namespace millrace::rest {
namespace {

constexpr char kClusterKind[] = "KafkaCluster";
constexpr char kBrokerKind[] = "KafkaBroker";
constexpr char kTopicKind[] = "KafkaTopic";
constexpr char kPartitionKind[] = "KafkaPartition";
constexpr char kReplicaKind[] = "KafkaReplica";
constexpr char kReassignmentKind[] = "KafkaReassignment";

Result<Resources> cluster_resources(const ProxyCall& call) {
  TRY_ASSIGN(const client::ClusterView view, call.brokers());
  const Address at = Address::of_cluster(call, view.cluster_id());
  const int32_t controller = view.controller_id();
  return Resources(
      1, at.resource(kClusterKind,
                     {{"controller", controller < 0 ? Json() : at.item("broker", controller).link()},
                      {"acls", at.link("/acls")},
                      {"brokers", at.link("/brokers")},
                      {"broker_configs", at.link("/broker-configs")},
                      {"consumer_groups", at.link("/consumer-groups")},
                      {"topics", at.link("/topics")},
                      {"partition_reassignments", at.link("/topics/-/partitions/-/reassignment")}}));
}

Result<Resources> broker_resources(const ProxyCall& call) {
  TRY_ASSIGN(const client::ClusterView view, call.brokers());
  Resources out;
  for (const auto& [id, broker] : view.brokers()) {
    const Address at = Address::of_cluster(call).item("broker", id);
    out.push_back(at.resource(kBrokerKind, {{"broker_id", id},
                                            {"host", broker.endpoint.host},
                                            {"port", broker.endpoint.port},
                                            {"rack", nullable(broker.rack)},
                                            {"configs", at.link("/configs")},
                                            {"partition_replicas", at.link("/partition-replicas")}}));
  }
  return out;
}

struct TopicSummary {
  std::string name;
  int64_t partitions = 0;
  int64_t replicas = 0;
  bool internal = false;
  security::Operations allowed = 0;
};

Json topic_resource(const ProxyCall& call, const TopicSummary& topic) {
  Json operations = Json::array();
  for (int i = 0; i <= static_cast<int>(security::Operation::two_phase_commit); ++i) {
    const auto operation = static_cast<security::Operation>(i);
    if ((topic.allowed & bit_of(operation)) != 0) operations.push_back(name_of(operation));
  }
  const Address at = Address::of_cluster(call).item("topic", topic.name);
  return at.resource(kTopicKind, {{"topic_name", topic.name},
                                  {"is_internal", topic.internal},
                                  {"replication_factor", topic.replicas},
                                  {"partitions_count", topic.partitions},
                                  {"partitions", at.link("/partitions")},
                                  {"configs", at.link("/configs")},
                                  {"partition_reassignments", at.link("/partitions/-/reassignment")},
                                  {"authorized_operations", operations}});
}

/// {topic_name}, or all topics but the internal ones.
Result<Resources> topic_resources(const ProxyCall& call) {
  const std::string name = call.request.param("topic_name");
  wire::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  request.include_topic_authorized_operations = call.request.flag("include_authorized_operations");
  request.topics->emplace_back().name = name;
  if (name.empty()) request.topics.reset();
  TRY_ASSIGN(const auto response, call.session().call(client::Target::any(), std::move(request)));
  TRY(Status(error_from_wire(response.error_code)));
  Resources out;
  for (const auto& t : response.topics) {
    if (name.empty() && (t.is_internal || t.error_code != 0)) continue;
    TRY(Status(error_from_wire(t.error_code)));
    const int64_t replicas = t.partitions.empty() ? 0 : std::ssize(t.partitions[0].replica_nodes);
    out.push_back(topic_resource(call, {t.name.value_or(""), std::ssize(t.partitions), replicas,
                                        t.is_internal, t.topic_authorized_operations}));
  }
  return out;
}

/// `given` maps partition ids to lists of broker ids.
Status read_assignments(const Json& given, client::NewTopic& topic) {
  const Error wrong =
      problem(Problem::bad_request, R"(replicas_assignments must have the form {"0":[1,2],"1":[2,3]})");
  if (!given.is_object()) return wrong;
  for (const auto& item : given.items()) {
    const auto partition = parse_integer(item.key(), 0, INT32_MAX);
    if (!partition || !item.value().is_array() ||
        topic.assignments.contains(static_cast<int32_t>(*partition)))
      return wrong;
    std::vector<int32_t>& brokers = topic.assignments[static_cast<int32_t>(*partition)];
    for (const Json& id : item.value()) {
      const auto broker = parse_integer(serde::dump_json(id), 0, INT32_MAX);
      if (!broker) return wrong;
      brokers.push_back(static_cast<int32_t>(*broker));
    }
  }
  return {};
}

Answer post_topic(const ProxyCall& call) {
  if (trim(call.request.body).empty()) return problem(Problem::invalid_payload, "The request has no body.");
  TRY_ASSIGN(const Json body, call.body());
  TRY(check_members(
      body, "topic_name,partitions_count,replication_factor,replicas_assignments,configs,validate_only"));
  TRY_ASSIGN(const bool validate_only, flag_in(body, "validate_only", false));
  client::NewTopic topic;
  TRY_ASSIGN(topic.name, text_in(body, "topic_name"));
  TRY_ASSIGN(const int64_t partitions, integer_in(body, "partitions_count", -1, INT32_MAX, -1));
  TRY_ASSIGN(const int64_t replicas, integer_in(body, "replication_factor", -1, INT16_MAX, -1));
  topic.partitions = static_cast<int32_t>(partitions);
  topic.replication_factor = static_cast<int16_t>(replicas);
  if (has_member(body, "replicas_assignments")) TRY(read_assignments(body["replicas_assignments"], topic));
  TRY_ASSIGN(const auto configs, list_in(body, "configs"));
  for (const Json& config : configs) {
    if (!has_member(config, "value")) continue;
    TRY_ASSIGN(const std::string key, text_in(config, "name"));
    TRY_ASSIGN(topic.configs[key], text_in(config, "value"));
  }
  TRY_ASSIGN(const auto results, client::create_topics(call.session(), {topic}, validate_only));
  if (results[0].status.code() == ErrorCode::invalid_topic_exception)
    return problem(Problem::invalid_payload, "Invalid topic name: " + message_of(results[0].status.error()));
  TRY(results[0].status);
  // The broker reports -1 to a caller that may not describe the topic's configuration.
  const TopicSummary created{topic.name, std::max<int64_t>({results[0].partitions, partitions, 0}),
                             std::max<int64_t>({results[0].replication_factor, replicas, 0})};
  http::Response response = json_response(topic_resource(call, created), validate_only ? 200 : 201);
  if (validate_only) return response;
  (void)call.session().topic(topic.name);  // waits until the next request will find the topic
  response.headers.emplace_back("location", Address::of_cluster(call).item("topic", topic.name).url);
  return response;
}

Answer add_partitions(const ProxyCall& call) {
  TRY_ASSIGN(const Json body, call.body());
  TRY_ASSIGN(const int64_t count, integer_in(body, "partitions_count", 1, INT32_MAX));
  TRY_ASSIGN(const client::TopicInfo before, call.topic());
  TRY(client::add_partitions(call.session(), before.name, static_cast<int32_t>(count)));
  const int64_t replicas = before.partitions.empty() ? 0 : std::ssize(before.partitions[0].replicas);
  return json_response(topic_resource(call, {before.name, count, replicas, before.internal}));
}

Answer remove_topic(const ProxyCall& call) {
  TRY_ASSIGN(const client::TopicInfo topic, call.topic());
  TRY(client::check_not_service_topic(call.session(), topic.name));
  TRY(client::delete_topic(call.session(), topic.name));
  return no_content();
}

Result<Resources> partition_resources(const ProxyCall& call) {
  TRY_ASSIGN(const client::TopicInfo topic, call.topic());
  Resources out;
  for (const client::PartitionInfo& p : topic.partitions) {
    const Address at = Address::of_cluster(call).partition({topic.name, p.id});
    out.push_back(
        at.resource(kPartitionKind, {{"topic_name", topic.name},
                                     {"partition_id", p.id},
                                     {"leader", p.leader < 0 ? Json() : at.item("replica", p.leader).link()},
                                     {"replicas", at.link("/replicas")},
                                     {"reassignment", at.link("/reassignment")}}));
  }
  return out;
}

Answer get_offset_range(const ProxyCall& call) {
  TRY_ASSIGN(const int32_t id, call.index("partition_id"));
  TRY_ASSIGN(const auto range, call.offset_range());
  const std::string topic = call.request.param("topic_name");
  const Address at = Address::of_cluster(call).partition({topic, id}).below("/offset");
  return json_response(at.resource("KafkaPartitionWithOffsets", {{"topic_name", topic},
                                                                 {"partition_id", id},
                                                                 {"earliest_offset", range.first},
                                                                 {"latest_offset", range.second}}));
}

Json replica_resource(const ProxyCall& call, const std::string& topic, const client::PartitionInfo& p,
                      int32_t broker) {
  const Address cluster = Address::of_cluster(call);
  const Address at = cluster.partition({topic, p.id}).item("replica", broker);
  return at.resource(kReplicaKind, {{"topic_name", topic},
                                    {"partition_id", p.id},
                                    {"broker_id", broker},
                                    {"is_leader", broker == p.leader},
                                    {"is_in_sync", std::ranges::contains(p.isr, broker)},
                                    {"broker", cluster.item("broker", broker).link()}});
}

Result<Resources> replicas_of_partition(const ProxyCall& call) {
  TRY_ASSIGN(const client::PartitionInfo p, call.partition());
  Resources out;
  for (const int32_t id : p.replicas)
    out.push_back(replica_resource(call, call.request.param("topic_name"), p, id));
  return out;
}

Result<Resources> replicas_of_broker(const ProxyCall& call) {
  TRY_ASSIGN(const int32_t id, call.index("broker_id"));
  TRY_ASSIGN(const client::ClusterView view, call.session().metadata(std::nullopt));
  if (view.broker(id) == nullptr) return problem(Problem::not_found, "Broker not found.");
  Resources out;
  for (const auto& [name, topic] : view.topics()) {
    for (const client::PartitionInfo& p : topic.partitions) {
      if (std::ranges::contains(p.replicas, id)) out.push_back(replica_resource(call, name, p, id));
    }
  }
  return out;
}

Result<Resources> reassignment_resources(const ProxyCall& call) {
  const std::string topic = call.request.param("topic_name");
  TRY_ASSIGN(const client::OngoingMoves moves, client::read_moves(call.session()));
  Resources out;
  for (const auto& [where, move] : moves) {
    if (!topic.empty() && where.topic != topic) continue;
    const Address at = Address::of_cluster(call).partition(where);
    const Json fields = {{"topic_name", where.topic},
                         {"partition_id", where.partition},
                         {"adding_replicas", move.adding},
                         {"removing_replicas", move.removing},
                         {"replicas", at.link("/replicas")}};
    out.push_back(at.below("/reassignment").resource(kReassignmentKind, fields));
  }
  return out;
}

}  // namespace

void add_v3_cluster(Routes& routes) {
  const std::string cluster = kClusterPath;
  routes.add("GET", "/v3/clusters", "List clusters", list_of<cluster_resources, kClusterKind>);
  routes.add("GET", cluster, "Get the cluster", one_of<cluster_resources>);
  routes.add("GET", cluster + "/brokers", "List brokers", list_of<broker_resources, kBrokerKind>);
  routes.add("GET", cluster + "/brokers/{broker_id}", "Get a broker", one_of<broker_resources>);
  routes.add("GET", cluster + "/brokers/{broker_id}/partition-replicas", "List the replicas on a broker",
             list_of<replicas_of_broker, kReplicaKind>);

  const std::string topic = cluster + "/topics/{topic_name}";
  routes.add("GET", cluster + "/topics", "List topics", list_of<topic_resources, kTopicKind>);
  routes.add("POST", cluster + "/topics", "Create a topic", post_topic);
  routes.add("GET", topic, "Get a topic", one_of<topic_resources>, {"include_authorized_operations"});
  routes.add("PATCH", topic, "Add partitions", add_partitions);
  routes.add("DELETE", topic, "Delete a topic", remove_topic);

  const std::string partition = topic + "/partitions/{partition_id}";
  routes.add("GET", topic + "/partitions", "List partitions", list_of<partition_resources, kPartitionKind>);
  routes.add("GET", partition, "Get a partition", one_of<partition_resources>);
  routes.add("GET", partition + "/offset", "Get the offset range", get_offset_range);
  routes.add("GET", partition + "/replicas", "List replicas", list_of<replicas_of_partition, kReplicaKind>);
  routes.add("GET", partition + "/replicas/{broker_id}", "Get a replica", one_of<replicas_of_partition>);
  routes.add("GET", partition + "/reassignment", "Get a reassignment", one_of<reassignment_resources>);
  for (const std::string& scope : {cluster + "/topics/-", topic})
    routes.add("GET", scope + "/partitions/-/reassignment", "List reassignments",
               list_of<reassignment_resources, kReassignmentKind>);
}

}  // namespace millrace::rest
