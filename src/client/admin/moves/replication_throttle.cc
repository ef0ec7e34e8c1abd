#include "client/admin/moves/replication_throttle.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "base/strings/text.h"
#include "client/admin/topics/config_codes.h"
#include "client/admin/topics/configs.h"
#include "client/ask_each.h"
#include "wire/messages/describe_configs.h"
#include "wire/messages/incremental_alter_configs.h"

namespace millrace::client {
namespace {

constexpr const char* kLeaderReplicas = "leader.replication.throttled.replicas";
constexpr const char* kFollowerReplicas = "follower.replication.throttled.replicas";
constexpr const char* kLeaderRate = "leader.replication.throttled.rate";
constexpr const char* kFollowerRate = "follower.replication.throttled.rate";

using Alter = wire::IncrementalAlterConfigsRequest;

void alter_key(Alter& request, int8_t type, const std::string& name, const char* key,
               std::optional<std::string> value) {
  auto& resources = request.resources;
  if (resources.empty() || resources.back().resource_type != type || resources.back().resource_name != name) {
    resources.push_back({type, name, {}});
  }
  const int8_t operation = value ? kSetOperation : kDeleteOperation;
  resources.back().configs.push_back({key, operation, std::move(value)});
}

Status send_alter(Session& session, const Alter& request) {
  if (request.resources.empty()) return {};
  TRY_ASSIGN(const auto answer, with_retries(session, session.mono_ms() + session.timeout_ms(), [&] {
               return session.call<Alter>(Target::any(), Alter(request));
             }));
  for (const auto& r : answer.responses) {
    const ErrorCode code = error_from_wire(r.error_code);
    // A deleted topic needs no throttle.
    if (code == ErrorCode::none || code == ErrorCode::unknown_topic_or_partition) continue;
    return Error(code, fmt::format("{}: {}", r.resource_name, r.error_message.value_or("")));
  }
  return {};
}

/// Those of `topics` that have throttled replicas in their own configuration.
Result<std::set<std::string>> throttled_topics(Session& session, const std::vector<std::string>& topics) {
  std::set<std::string> out;
  if (topics.empty()) return out;
  wire::DescribeConfigsRequest request;
  for (const std::string& t : topics) {
    auto& r = request.resources.emplace_back();
    r.resource_type = kTopicResource;
    r.resource_name = t;
    r.configuration_keys = std::vector<std::string>{kLeaderReplicas, kFollowerReplicas};
  }
  TRY_ASSIGN(const auto answer,
             session.call<wire::DescribeConfigsRequest>(Target::any(), std::move(request)));
  for (const auto& r : answer.results) {
    for (const auto& c : r.configs) {
      if (c.config_source == kSetOnTopic && !c.value.value_or("").empty()) out.insert(r.resource_name);
    }
  }
  return out;
}

}  // namespace

Status set_throttle(Session& session, const ClusterState& state, const std::vector<PartitionMove>& moves,
                    int64_t bytes_per_second) {
  std::map<std::string, std::pair<std::set<std::string>, std::set<std::string>>>
      topics;  // leaders, followers
  std::set<int32_t> brokers;
  for (const PartitionMove& m : moves) {
    auto& [leaders, followers] = topics[m.topic];
    for (const int32_t b : m.from) {
      leaders.insert(fmt::format("{}:{}", m.partition, b));
      brokers.insert(b);
    }
    for (const int32_t b : m.to) {
      if (std::ranges::contains(m.from, b)) continue;
      followers.insert(fmt::format("{}:{}", m.partition, b));
      brokers.insert(b);
    }
  }
  Alter request;
  for (const auto& [topic, replicas] : topics) {
    alter_key(request, kTopicResource, topic, kLeaderReplicas,
              fmt::format("{}", fmt::join(replicas.first, ",")));
    alter_key(request, kTopicResource, topic, kFollowerReplicas,
              fmt::format("{}", fmt::join(replicas.second, ",")));
  }
  for (const int32_t b : brokers) {
    if (!state.brokers.contains(b)) continue;
    const std::string name = std::to_string(b);
    alter_key(request, kBrokerResource, name, kLeaderRate, std::to_string(bytes_per_second));
    alter_key(request, kBrokerResource, name, kFollowerRate, std::to_string(bytes_per_second));
  }
  return send_alter(session, request);
}

Result<std::optional<int64_t>> read_throttle(Session& session, const ClusterView& view) {
  std::map<int32_t, wire::DescribeConfigsRequest> requests;
  for (const auto& [id, broker] : view.brokers()) {
    auto& resource = requests[id].resources.emplace_back();
    resource.resource_type = kBrokerResource;
    resource.resource_name = std::to_string(id);
    resource.configuration_keys = {kLeaderRate, kFollowerRate};
  }
  TRY_ASSIGN(const auto responses, ask_each(session, std::move(requests)));
  int64_t lowest = INT64_MAX;
  for (const auto& [id, response] : responses) {
    for (const auto& result : response.results) {
      for (const auto& key : result.configs)
        lowest = std::min(lowest, parse_integer<int64_t>(key.value.value_or(""), 1).value_or(INT64_MAX));
    }
  }
  if (lowest == INT64_MAX) return std::optional<int64_t>();
  std::vector<std::string> names;
  for (const auto& [name, topic] : view.topics()) names.push_back(name);
  TRY_ASSIGN(const std::set<std::string> throttled, throttled_topics(session, names));
  return throttled.empty() ? std::nullopt : std::optional(lowest);
}

Status lift_throttle(Session& session, const std::vector<TopicPartition>& partitions, bool and_idle) {
  std::set<std::string> names;
  for (const TopicPartition& p : partitions) names.insert(p.topic);
  TRY_ASSIGN(const ClusterState state, read_cluster(session));
  std::vector<std::string> all;
  for (const auto& [name, topic] : state.view.topics()) all.push_back(name);
  TRY_ASSIGN(std::set<std::string> throttled, throttled_topics(session, all));
  if (throttled.empty()) return {};
  if (and_idle) {
    names.insert(throttled.begin(), throttled.end());
    for (const auto& [partition, move] : state.moves) names.erase(partition.topic);
  }
  Alter request;
  for (const std::string& name : names) {
    if (throttled.erase(name) == 0) continue;
    alter_key(request, kTopicResource, name, kLeaderReplicas, std::nullopt);
    alter_key(request, kTopicResource, name, kFollowerReplicas, std::nullopt);
  }
  // Moves of another command may still need the rates.
  if (throttled.empty()) {
    for (const auto& [id, b] : state.brokers) {
      alter_key(request, kBrokerResource, std::to_string(id), kLeaderRate, std::nullopt);
      alter_key(request, kBrokerResource, std::to_string(id), kFollowerRate, std::nullopt);
    }
  }
  return send_alter(session, request);
}

}  // namespace millrace::client
