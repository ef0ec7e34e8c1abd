#include "platform/console/survey/each_broker.h"

#include "base/strings/text.h"
#include "client/admin/cluster/log_dirs.h"
#include "wire/messages/list_groups.h"
#include "wire/messages/list_offsets.h"

namespace millrace::console {
namespace {

PartitionNumbers unknown_numbers(const std::vector<const client::TopicInfo*>& topics) {
  PartitionNumbers out;
  for (const client::TopicInfo* topic : topics) out[topic->name].assign(topic->partitions.size(), -1);
  return out;
}

/// Ignores what was not asked for.
void raise_number(PartitionNumbers& numbers, const std::string& topic, int32_t partition, int64_t value) {
  const auto found = numbers.find(topic);
  const auto index = static_cast<size_t>(partition);
  if (found != numbers.end() && index < found->second.size())
    found->second[index] = std::max(found->second[index], value);
}

}  // namespace

PartitionNumbers offsets_of(client::Session& session, const std::vector<const client::TopicInfo*>& topics,
                            int64_t timestamp, bool read_committed) {
  std::map<int32_t, wire::ListOffsetsRequest> requests;
  for (const client::TopicInfo* topic : topics) {
    for (const client::PartitionInfo& partition : topic->partitions) {
      if (partition.leader < 0) continue;
      wire::ListOffsetsRequest& request = requests[partition.leader];
      request.replica_id = -1;
      request.isolation_level = read_committed ? 1 : 0;
      request.timeout_ms = static_cast<int32_t>(session.timeout_ms());
      if (request.topics.empty() || request.topics.back().name != topic->name)
        request.topics.emplace_back().name = topic->name;
      auto& asked = request.topics.back().partitions.emplace_back();
      asked.partition_index = partition.id;
      asked.timestamp = timestamp;
    }
  }
  PartitionNumbers out = unknown_numbers(topics);
  for (const auto& [broker, response] : answers_of(session, std::move(requests))) {
    for (const auto& topic : response.topics) {
      for (const auto& p : topic.partitions) {
        if (p.error_code == 0)
          raise_number(out, topic.name, p.partition_index,
                       p.offset < 0 && timestamp >= 0 ? kNoLaterRecord : p.offset);
      }
    }
  }
  return out;
}

PartitionNumbers sizes_of(client::Session& session, const client::ClusterView& view,
                          const std::vector<const client::TopicInfo*>& topics) {
  std::optional<client::PartitionsByTopic> wanted;
  if (topics.size() == 1) {
    std::set<int32_t>& ids = wanted.emplace()[topics[0]->name];
    for (const client::PartitionInfo& p : topics[0]->partitions) ids.insert(p.id);
  }
  PartitionNumbers out = unknown_numbers(topics);
  const Result<client::ReplicaSizes> sizes = client::replica_sizes(session, view, wanted);
  if (!sizes.ok()) return out;
  for (const auto& [where, replicas] : *sizes)
    raise_number(out, where.topic, where.partition, *client::partition_size(*sizes, where));
  return out;
}

GroupList groups_of(client::Session& session, const client::ClusterView& view) {
  std::map<int32_t, wire::ListGroupsRequest> requests;
  for (const auto& [id, broker] : view.brokers()) requests[id] = {};
  auto responses = answers_of(session, std::move(requests));
  GroupList out;
  for (const auto& [id, broker] : view.brokers()) {
    if (!responses.contains(id) || responses[id].error_code != 0) out.silent.push_back(id);
    for (const auto& g : responses[id].groups)
      out.groups[g.group_id] = {g.group_type.empty() ? "classic" : lower_case(g.group_type), g.group_state,
                                g.protocol_type, id};
  }
  return out;
}

}  // namespace millrace::console
