#include "client/admin/groups/group_description.h"

#include "client/range_assignor.h"
#include "wire/messages/consumer_group_describe.h"
#include "wire/messages/describe_groups.h"
#include "wire/messages/describe_share_group_offsets.h"
#include "wire/messages/list_groups.h"
#include "wire/messages/share_group_describe.h"
#include "wire/messages/streams_group_describe.h"

namespace millrace::client {
namespace {

/// Sends a request about one group to its coordinator and returns that group's part of the response.
template <class Request, class Response = typename Request::Response>
Result<typename decltype(Response::groups)::value_type> ask_about_group(Session& session,
                                                                        const std::string& group,
                                                                        const Request& request) {
  const auto error_of = [](const Response& r) {
    return r.groups.empty() ? ErrorCode::corrupt : error_from_wire(r.groups[0].error_code);
  };
  TRY_ASSIGN(Response response, session.call(Target::coordinator(group), request, error_of));
  if (error_of(response) != ErrorCode::none) return Error(error_of(response), "group " + group);
  return std::move(response.groups[0]);
}

GroupDescription description_of_type(const std::string& type, const std::string& state,
                                     const std::string& assignor) {
  GroupDescription out;
  out.type = out.protocol_type = type;
  out.state = state;
  out.assignor = assignor;
  return out;
}

std::vector<TopicPartition> assigned_partitions(const auto& assignment) {
  std::vector<TopicPartition> out;
  for (const auto& topic : assignment.topic_partitions) {
    for (const int32_t p : topic.partitions) out.push_back({topic.topic_name, p});
  }
  return out;
}

Result<GroupDescription> describe_classic_group(Session& session, const std::string& group) {
  wire::DescribeGroupsRequest request;
  request.groups = {group};
  TRY_ASSIGN(const auto g, ask_about_group(session, group, request));
  if (g.group_state == "Dead") return Error(ErrorCode::group_id_not_found);  // the answer before version 6
  GroupDescription out = description_of_type("classic", g.group_state, g.protocol_data);
  out.protocol_type = g.protocol_type;
  for (const auto& m : g.members) {
    out.members.push_back({m.member_id, m.group_instance_id, m.client_id, m.client_host, {}});
    if (g.protocol_type != kConsumerProtocolType) continue;
    // An assignment in another format is left out.
    if (const auto assigned = decode_assignment(m.member_assignment); assigned.ok())
      out.members.back().partitions = *assigned;
  }
  TRY_ASSIGN(out.offsets, committed_of(session, group));
  return out;
}

Result<GroupDescription> describe_consumer_group(Session& session, const std::string& group) {
  wire::ConsumerGroupDescribeRequest request;
  request.group_ids = {group};
  TRY_ASSIGN(const auto g, ask_about_group(session, group, request));
  GroupDescription out = description_of_type("consumer", g.group_state, g.assignor_name);
  for (const auto& m : g.members) {
    if (m.member_type == 0) out.has_classic_members = true;  // KIP-1099
    out.members.push_back(
        {m.member_id, m.instance_id, m.client_id, m.client_host, assigned_partitions(m.assignment)});
  }
  TRY_ASSIGN(out.offsets, committed_of(session, group));
  return out;
}

Result<GroupDescription> describe_share_group(Session& session, const std::string& group) {
  wire::ShareGroupDescribeRequest request;
  request.group_ids = {group};
  TRY_ASSIGN(const auto g, ask_about_group(session, group, request));
  GroupDescription out = description_of_type("share", g.group_state, g.assignor_name);
  for (const auto& m : g.members) {
    out.members.push_back(
        {m.member_id, std::nullopt, m.client_id, m.client_host, assigned_partitions(m.assignment)});
  }
  wire::DescribeShareGroupOffsetsRequest all_offsets;
  all_offsets.groups.emplace_back().group_id = group;
  all_offsets.groups.back().topics.reset();
  TRY_ASSIGN(const auto offsets, ask_about_group(session, group, all_offsets));
  for (const auto& topic : offsets.topics) {
    for (const auto& p : topic.partitions) {
      const TopicPartition where{topic.topic_name, p.partition_index};
      out.offsets[where].offset = p.error_code == 0 ? p.start_offset : -1;
      if (p.error_code == 0 && p.lag >= 0) out.lags[where] = p.lag;
      if (p.waiting_count > 0) out.waiting[where] = p.waiting_count;
    }
  }
  return out;
}

Result<GroupDescription> describe_streams_group(Session& session, const std::string& group) {
  wire::StreamsGroupDescribeRequest request;
  request.group_ids = {group};
  TRY_ASSIGN(const auto g, ask_about_group(session, group, request));
  GroupDescription out = description_of_type("streams", g.group_state, g.assignor_name.value_or(""));
  // A task reads one partition of each input topic of its subtopology.
  std::map<std::string, std::vector<std::string>> inputs;
  if (g.topology && g.topology->subtopologies) {
    for (const auto& s : *g.topology->subtopologies) {
      inputs[s.subtopology_id] = s.source_topics;
      for (const auto& topic : s.repartition_source_topics) inputs[s.subtopology_id].push_back(topic.name);
    }
  }
  for (const auto& m : g.members) {
    out.members.push_back({m.member_id, m.instance_id, m.client_id, m.client_host, {}});
    for (const auto& tasks : m.assignment.active_tasks) {
      for (const std::string& topic : inputs[tasks.subtopology_id]) {
        for (const int32_t p : tasks.partitions) out.members.back().partitions.push_back({topic, p});
      }
    }
  }
  TRY_ASSIGN(out.offsets, committed_of(session, group));
  return out;
}

}  // namespace

Result<GroupDescription> describe_group(Session& session, const std::string& group) {
  // The request for one type answers GROUP_ID_NOT_FOUND for a group of another type.
  for (const auto ask :
       {describe_classic_group, describe_consumer_group, describe_share_group, describe_streams_group}) {
    Result<GroupDescription> found = ask(session, group);
    if (found.code() != ErrorCode::group_id_not_found && found.code() != ErrorCode::unsupported_version)
      return found;
  }
  return Error(ErrorCode::group_id_not_found, "there is no group " + group);
}

Result<GroupOffsets> committed_of(Session& session, const std::string& group) {
  return session.wait<GroupOffsets>([&session, group](Done<GroupOffsets> done) {
    fetch_committed(session.client(), group, std::nullopt, session.timeout_ms(), std::move(done));
  });
}

Result<PartitionOffsets> offsets_at(Session& session, const std::map<TopicPartition, int64_t>& timestamps,
                                    bool read_committed) {
  return session.wait<PartitionOffsets>([&](Done<PartitionOffsets> done) {
    list_offsets(session.client(), timestamps, read_committed, session.timeout_ms(), std::move(done));
  });
}

Result<PartitionOffsets> offsets_of_existing(Session& session, std::map<TopicPartition, int64_t> timestamps) {
  std::set<std::string> names;
  for (const auto& [where, t] : timestamps) names.insert(where.topic);
  if (names.empty()) return PartitionOffsets{};
  TRY_ASSIGN(const ClusterView view, session.metadata(std::vector<std::string>(names.begin(), names.end())));
  std::erase_if(timestamps, [&](const auto& entry) {
    const TopicInfo* topic = view.topic(entry.first.topic);
    return topic == nullptr || topic->partition(entry.first.partition) == nullptr;
  });
  return offsets_at(session, timestamps);
}

Result<std::map<std::string, GroupListing>> list_groups(Session& session, const std::string& state) {
  TRY_ASSIGN(const std::set<int32_t> brokers, session.coordinators("__consumer_offsets"));
  wire::ListGroupsRequest request;
  if (!state.empty()) request.states_filter = {state};
  const auto error_of = [](const wire::ListGroupsResponse& r) { return error_from_wire(r.error_code); };
  std::map<std::string, GroupListing> out;
  for (const int32_t id : brokers) {
    TRY_ASSIGN(const auto response, session.call(Target::broker(id), request, error_of));
    if (response.error_code != 0) return Error(error_of(response), "groups of broker " + std::to_string(id));
    for (const auto& g : response.groups)
      out[g.group_id] = {g.group_state, g.group_type, g.protocol_type, id};
  }
  return out;
}

int64_t GroupDescription::lag(const TopicPartition& where, int64_t end) const {
  return lags.contains(where) ? lags.at(where) : std::max<int64_t>(0, end - offsets.at(where).offset);
}

}  // namespace millrace::client
