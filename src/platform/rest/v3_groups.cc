// API v3: consumer groups, their members and their lag.
#include "base/strings/text.h"
#include "platform/rest/v3_address.h"

namespace millrace::rest {
namespace {

constexpr char kGroupKind[] = "KafkaConsumerGroup";
constexpr char kConsumerKind[] = "KafkaConsumer";
constexpr char kAssignmentKind[] = "KafkaConsumerAssignment";
constexpr char kLagKind[] = "KafkaConsumerLag";

struct NamedGroup : client::GroupDescription {
  std::string id;
  Address at;
};

Result<NamedGroup> named_group(const ProxyCall& call, const std::string& id) {
  TRY_ASSIGN(client::GroupDescription group, client::describe_group(call.session(), id));
  return NamedGroup{std::move(group), id, Address::of_cluster(call).item("consumer-group", id)};
}

Result<NamedGroup> group_in_path(const ProxyCall& call) {
  return named_group(call, call.request.param("consumer_group_id"));
}

/// "PreparingRebalance" becomes "PREPARING_REBALANCE".
std::string state_constant(std::string_view state) {
  std::string out;
  for (const char c : state) {
    if (!out.empty() && c >= 'A' && c <= 'Z') out += '_';
    out += c;
  }
  return upper_case(out);
}

Result<Resources> group_resources(const ProxyCall& call) {
  const std::string wanted = call.request.param("consumer_group_id");
  TRY_ASSIGN(const auto listed, client::list_groups(call.session()));
  Resources out;
  for (const auto& [id, listing] : listed) {
    const bool consumes = listing.protocol_type.empty() || listing.protocol_type == "consumer";
    if (wanted.empty() ? !consumes : id != wanted) continue;
    const Result<NamedGroup> group = named_group(call, id);
    const bool hidden = group.code() == ErrorCode::group_id_not_found ||
                        group.code() == ErrorCode::group_authorization_failed;
    if (hidden && wanted.empty()) continue;
    if (!group.ok()) return group.error();
    out.push_back(group->at.resource(
        kGroupKind, {{"consumer_group_id", id},
                     {"is_simple", listing.protocol_type.empty()},
                     {"partition_assignor", group->assignor},
                     {"state", state_constant(group->state)},
                     {"type", upper_case(group->type)},
                     {"is_mixed_consumer_group", group->has_classic_members},
                     {"coordinator", Address::of_cluster(call).item("broker", listing.coordinator).link()},
                     {"consumers", group->at.link("/consumers")},
                     {"lag_summary", group->at.link("/lag-summary")}}));
  }
  return out;
}

Result<Resources> consumer_resources(const ProxyCall& call) {
  TRY_ASSIGN(const NamedGroup group, group_in_path(call));
  Resources out;
  for (const auto& member : group.members) {
    const Address at = group.at.item("consumer", member.member_id);
    out.push_back(at.resource(kConsumerKind, {{"consumer_group_id", group.id},
                                              {"consumer_id", member.member_id},
                                              {"instance_id", nullable(member.instance_id)},
                                              {"client_id", member.client_id},
                                              {"assignments", at.link("/assignments")}}));
  }
  return out;
}

Address lag_address(const NamedGroup& group, const client::TopicPartition& where) {
  return group.at.item("lag", where.topic).item("partition", where.partition);
}

Result<Resources> assignment_resources(const ProxyCall& call) {
  TRY_ASSIGN(const NamedGroup group, group_in_path(call));
  const std::string id = call.request.param("consumer_id");
  const auto member = std::ranges::find_if(group.members, [&](const auto& m) { return m.member_id == id; });
  if (member == group.members.end()) return problem(Problem::not_found, "Consumer not found.");
  Resources out;
  for (const client::TopicPartition& where : member->partitions) {
    const Address at =
        group.at.item("consumer", id).item("assignment", where.topic).item("partition", where.partition);
    out.push_back(
        at.resource(kAssignmentKind, {{"consumer_group_id", group.id},
                                      {"consumer_id", id},
                                      {"topic_name", where.topic},
                                      {"partition_id", where.partition},
                                      {"partition", Address::of_cluster(call).partition(where).link()},
                                      {"lag", lag_address(group, where).link()}}));
  }
  return out;
}

/// The partitions with a committed offset, the largest lag first. Never empty.
Result<Resources> lag_resources(const ProxyCall& call) {
  TRY_ASSIGN(const NamedGroup group, group_in_path(call));
  Offsets wanted;
  for (const auto& [where, committed] : group.offsets) {
    if (committed.offset >= 0) wanted[where] = client::kLatest;
  }
  TRY_ASSIGN(const client::PartitionOffsets ends, client::offsets_of_existing(call.session(), wanted));
  std::map<client::TopicPartition, const NamedGroup::Member*> owners;
  for (const auto& member : group.members) {
    for (const auto& where : member.partitions) owners[where] = &member;
  }
  const NamedGroup::Member nobody;
  std::multimap<int64_t, Json, std::greater<>> by_lag;
  for (const auto& [where, end] : ends) {
    TRY(Status(end.error));
    const NamedGroup::Member& owner = owners.contains(where) ? *owners[where] : nobody;
    const int64_t lag = group.lag(where, end.offset);
    const Json fields = {
        {"consumer_group_id", group.id},   {"topic_name", where.topic},
        {"partition_id", where.partition}, {"current_offset", group.offsets.at(where).offset},
        {"log_end_offset", end.offset},    {"lag", lag},
        {"consumer_id", owner.member_id},  {"instance_id", nullable(owner.instance_id)},
        {"client_id", owner.client_id}};
    by_lag.emplace(lag, lag_address(group, where).resource(kLagKind, fields));
  }
  if (by_lag.empty()) return problem(Problem::not_found, "The group has no committed offsets.");
  Resources out;
  for (auto& [lag, resource] : by_lag) out.push_back(std::move(resource));
  return out;
}

Answer get_lag_summary(const ProxyCall& call) {
  TRY_ASSIGN(const Resources lags, lag_resources(call));
  int64_t total = 0;
  for (const Json& one : lags) total += one["lag"].get<int64_t>();
  const Json& worst = lags.front();
  Json fields = {
      {"consumer_group_id", worst["consumer_group_id"]}, {"max_lag", worst["lag"]}, {"total_lag", total}};
  for (const char* name : {"consumer_id", "instance_id", "client_id", "topic_name", "partition_id"})
    fields[std::string("max_lag_") + name] = worst[name];
  const Address cluster = Address::of_cluster(call);
  const Address group = cluster.item("consumer-group", call.request.param("consumer_group_id"));
  fields["max_lag_consumer"] = group.item("consumer", worst["consumer_id"].get<std::string>()).link();
  fields["max_lag_partition"] =
      cluster.partition({worst["topic_name"].get<std::string>(), worst["partition_id"].get<int32_t>()})
          .link();
  return json_response(group.below("/lag-summary").resource("KafkaConsumerGroupLagSummary", fields));
}

}  // namespace

void add_v3_groups(Routes& routes) {
  const std::string groups = std::string(kClusterPath) + "/consumer-groups";
  const std::string group = groups + "/{consumer_group_id}";
  const std::string consumer = group + "/consumers/{consumer_id}";
  const std::string partition = "/{topic_name}/partitions/{partition_id}";
  routes.add("GET", groups, "List consumer groups", list_of<group_resources, kGroupKind>);
  routes.add("GET", group, "Get a consumer group", one_of<group_resources>);
  routes.add("GET", group + "/consumers", "List consumers", list_of<consumer_resources, kConsumerKind>);
  routes.add("GET", consumer, "Get a consumer", one_of<consumer_resources>);
  routes.add("GET", consumer + "/assignments", "List assignments",
             list_of<assignment_resources, kAssignmentKind>);
  routes.add("GET", consumer + "/assignments" + partition, "Get an assignment", one_of<assignment_resources>);
  routes.add("GET", group + "/lags", "List lags", list_of<lag_resources, kLagKind>);
  routes.add("GET", group + "/lags" + partition, "Get the lag of a partition", one_of<lag_resources>);
  routes.add("GET", group + "/lag-summary", "Get the total and the largest lag", get_lag_summary);
}

}  // namespace millrace::rest
