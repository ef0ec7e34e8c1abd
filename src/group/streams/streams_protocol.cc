// What is read from streams groups: their state, their plan, the owners of partitions, StreamsGroupDescribe (89). And the description of the topology (93), which only that request needs.
#include "group/streams/streams_protocol.h"

#include "wire/messages/streams_group_describe.h"
#include "wire/messages/streams_group_topology_description_update.h"

namespace millrace::group {
namespace {

using StreamsDescription = wire::StreamsGroupDescribeResponse;

using DescriptionUpdate = wire::StreamsGroupTopologyDescriptionUpdateRequest;

void describe_processors(const StreamsGroup& group, StreamsDescription::DescribedGroup& described) {
  constexpr int8_t kNotStored = 1, kAvailable = 3;
  const Result<DescriptionUpdate> stored = wire::decode_versioned<DescriptionUpdate>(group.description);
  described.topology_description_status = stored ? kAvailable : kNotStored;
  if (!stored) return;
  const auto node = [](const DescriptionUpdate::TopologyDescriptionNode& n) {
    return StreamsDescription::TopologyDescriptionNode{n.name,       n.node_type, n.source_topics,
                                                       n.sink_topic, n.stores,    n.successors};
  };
  auto& out = described.topology_description.emplace();
  for (const auto& sub : stored->topology_description.subtopologies) {
    out.subtopologies.push_back({sub.subtopology_id, {}});
    std::ranges::transform(sub.nodes, std::back_inserter(out.subtopologies.back().nodes), node);
  }
  for (const auto& store : stored->topology_description.global_stores)
    out.global_stores.push_back({node(store.source), node(store.processor)});
}

StreamsDescription::Topology describe_topology(const Topology& topology, const TaskLayout& layout) {
  const auto describe_topics = [&](const std::vector<Topology::TopicInfo>& topics) {
    std::vector<StreamsDescription::TopicInfo> list;
    for (const auto& t : topics) {
      const auto known = layout.partitions.find(t.name);
      list.push_back(
          {t.name, known == layout.partitions.end() ? 0 : known->second, t.replication_factor, {}});
      for (const auto& c : t.topic_configs) list.back().topic_configs.push_back({c.key, c.value});
    }
    return list;
  };
  StreamsDescription::Topology described;
  described.epoch = topology.epoch;
  described.subtopologies.emplace();
  for (const auto& sub : topology.subtopologies) {
    described.subtopologies->push_back({sub.subtopology_id, sub.source_topics, sub.repartition_sink_topics,
                                        describe_topics(sub.state_changelog_topics),
                                        describe_topics(sub.repartition_source_topics)});
  }
  return described;
}

StreamsDescription::Member describe_streams_member(const std::string& member_id,
                                                   const StreamsMember& member) {
  const auto& metadata = member.metadata;
  StreamsDescription::Member m;
  m.member_id = member_id;
  m.member_epoch = member.epoch;
  m.instance_id = metadata.instance_id;
  m.rack_id = metadata.rack_id;
  m.client_id = metadata.client_id;
  m.client_host = metadata.client_host;
  m.topology_epoch = metadata.topology_epoch;
  m.process_id = metadata.process_id;
  if (metadata.user_endpoint) m.user_endpoint = {metadata.user_endpoint->host, metadata.user_endpoint->port};
  for (const auto& tag : metadata.client_tags) m.client_tags.push_back({tag.key, tag.value});
  list_tasks(member.current.assigned.active, m.assignment.active_tasks);
  list_tasks(member.current.assigned.standby, m.assignment.standby_tasks);
  list_tasks(member.target.active, m.target_assignment.active_tasks);
  list_tasks(member.target.standby, m.target_assignment.standby_tasks);
  return m;
}

}  // namespace

void StreamsProtocol::handle(Token token, const wire::StreamsGroupDescribeRequest& request,
                             const ClientContext&, Now, Output& out) {
  StreamsDescription response;
  for (const std::string& group_id : request.group_ids) {
    auto& described = response.groups.emplace_back();
    described.group_id = group_id;
    StreamsGroup* group = open(group_id);
    if (group == nullptr) {
      set_error(described, shard_.not_found(group_id, kType));
      continue;
    }
    described.group_state = summary(group_id).state;
    described.group_epoch = group->epoch;
    described.assignment_epoch = group->assignment_epoch;
    described.topology = describe_topology(group->topology, plan_of(*group).layout);
    for (const auto& [member_id, member] : group->members)
      described.members.push_back(describe_streams_member(member_id, member));
    described.assignor_name = "sticky";
    if (request.include_topology_description) describe_processors(*group, described);
  }
  out.reply(token, std::move(response));
}

void StreamsProtocol::handle(Token token, const DescriptionUpdate& request, const ClientContext&, Now,
                             Output& out) {
  out.only_records = true;
  wire::StreamsGroupTopologyDescriptionUpdateResponse response;
  if (const Status stored = store_description(request, out); !stored) set_error(response, stored.error());
  out.reply(token, std::move(response));
}

Status StreamsProtocol::store_description(const DescriptionUpdate& request, Output& out) {
  StreamsGroup* group = open(request.group_id);
  if (group == nullptr || !group->members.contains(request.member_id))
    return Error(ErrorCode::unknown_member_id, "The group has no such member.");
  if (request.topology_epoch != group->topology.epoch)
    return Error(ErrorCode::invalid_request, "The group's topology has another epoch.");
  DescriptionUpdate stored;
  stored.topology_description = request.topology_description;
  Topology topology = group->topology;
  topology.description = wire::encode_versioned(stored, 0);
  if (wire::encode_versioned(topology, 0).size() > shard_.limits.group_record_bytes_max) {
    group->next_description_ms = kNoDeadline;
    return Error(ErrorCode::streams_topology_description_update_failed,
                 "The description is too large to be stored.");
  }
  if (topology.description != group->description)
    write_record(out, wire::StreamsGroupTopologyKey{group->id}, topology);
  return {};
}

std::string_view StreamsProtocol::state_of(const StreamsGroup& group) const {
  if (group.inputs.validated_topology_epoch < 0) return "NotReady";
  if (group.epoch > group.assignment_epoch) return "Assigning";
  for (const auto& [member_id, member] : group.members) {
    if (member.epoch != group.assignment_epoch || member.current.state != CurrentTasks::State::stable)
      return "Reconciling";
  }
  return "Stable";
}

std::optional<int32_t> StreamsProtocol::rebalance_timeout_ms(const StreamsMember& member) const {
  if (member.current.revoking.empty()) return std::nullopt;
  return std::min(member.metadata.rebalance_timeout_ms, shard_.limits.rebalance_timeout_ms_max);
}

bool StreamsProtocol::is_subscribed(const std::string& group_id, const std::string& topic) const {
  const StreamsGroup& group = *find(group_id);
  return !group.members.empty() && group.subtopology_of.contains(topic);
}

// A member that is very slow to start a task can lose it without a revocation. It must not commit a transaction for that task. Therefore even the current epoch counts as stale here, so that owned_since() checks each partition.
ErrorCode StreamsProtocol::check_commit(const Committer& committer, Now now) {
  const ErrorCode code = HeartbeatProtocol::check_commit(committer, now);
  const bool by_partition =
      committer.transactional && find(committer.group_id)->members.contains(committer.member_id);
  return code == ErrorCode::none && by_partition ? ErrorCode::stale_member_epoch : code;
}

// A fetch of offsets often follows a heartbeat that raises the member's epoch. Reading does no harm, and Kafka Streams would log an error before it tries again.
ErrorCode StreamsProtocol::check_fetch(const std::string& group_id, const std::string& member_id,
                                       int32_t epoch) const {
  const ErrorCode code = HeartbeatProtocol::check_fetch(group_id, member_id, epoch);
  return code == ErrorCode::stale_member_epoch ? ErrorCode::none : code;
}

bool StreamsProtocol::owned_since(const Committer& committer, const Uuid& topic_id, int32_t partition) const {
  const StreamsGroup& group = *find(committer.group_id);
  const StreamsMember& member = group.members.at(committer.member_id);
  const meta::Topic* topic = image().topic(topic_id);
  if (topic == nullptr || !group.subtopology_of.contains(topic->name) || committer.epoch > member.epoch)
    return false;
  const auto since = member.current.active_since.find({group.subtopology_of.at(topic->name), partition});
  return since != member.current.active_since.end() && since->second <= committer.epoch;
}

StreamsPlan StreamsProtocol::make_plan(const std::string& group_id, const Topology& topology) const {
  const meta::StreamsGroupConfig config = meta::streams_group_config(shard_.cluster.config(), group_id);
  StreamsPlan plan;
  plan.layout = lay_out(topology, [this](const std::string& name) {
    const meta::Topic* topic = image().topic(name);
    return topic == nullptr ? 0 : static_cast<int32_t>(topic->partitions.size());
  });
  for (const auto& [name, count] : plan.layout.partitions)
    plan.inputs.metadata_hash ^= shard_.cached_topic_hash(name);
  plan.inputs.validated_topology_epoch = plan.layout.problem ? -1 : topology.epoch;
  plan.inputs.standby_replicas = config.standby_replicas;
  plan.inputs.rack_tags = config.rack_tags;
  plan.initial_delay_ms = config.initial_rebalance_delay_ms;
  plan.cluster_version = shard_.cluster_version;
  return plan;
}

const StreamsPlan& StreamsProtocol::plan_of(StreamsGroup& group) const {
  if (group.plan.cluster_version != shard_.cluster_version) group.plan = make_plan(group.id, group.topology);
  return group.plan;
}

}  // namespace millrace::group
