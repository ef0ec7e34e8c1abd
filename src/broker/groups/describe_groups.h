// The handler of DescribeGroups, ConsumerGroupDescribe, ShareGroupDescribe and StreamsGroupDescribe.
#pragma once

#include <set>

#include "broker/groups/gather.h"
#include "broker/groups/group_shards.h"
#include "broker/request/authorization.h"

namespace millrace::broker {

/// Whether the client may describe all topics in a group's description. The assignments of a classic group
/// are opaque bytes and are not checked, as in Kafka.
template <class Described>
bool may_see_topics_of(const Call& call, const Described& described) {
  if constexpr (requires { described.topology; }) {
    // Only the description names the topics that the application writes.
    for (size_t i = 0;
         described.topology_description && i < described.topology_description->subtopologies.size(); ++i) {
      for (const auto& node : described.topology_description->subtopologies[i].nodes) {
        if (node.sink_topic && !call.may(Operation::describe, Resource::topic(*node.sink_topic)))
          return false;
      }
    }
    return !described.topology || !described.topology->subtopologies ||
           may_describe_topology(call, *described.topology->subtopologies);
  } else if constexpr (requires { described.assignor_name; }) {
    const auto visible = [&](const auto& assignment) {
      return std::all_of(
          assignment.topic_partitions.begin(), assignment.topic_partitions.end(),
          [&](const auto& t) { return call.may(Operation::describe, Resource::topic(t.topic_name)); });
    };
    for (const auto& member : described.members) {
      if (!visible(member.assignment)) return false;
      if constexpr (requires { member.target_assignment; }) {
        if (!visible(member.target_assignment)) return false;
      }
    }
  }
  return true;
}

/// Sends each group's coordinator a copy of the request that names only this group, and joins the responses.
/// `ids`: the request's field with the group ids.
template <class Request>
void describe_each_group(Call call, Request& request, std::vector<std::string> Request::* ids) {
  using Response = typename Request::Response;
  // A group that is named twice is described once, so that the answer is never larger than one for all
  // groups.
  std::vector<std::string> groups = std::move(request.*ids);
  std::set<std::string> seen;
  std::erase_if(groups, [&seen](const std::string& id) { return !seen.insert(id).second; });
  auto gather = std::make_shared<Gather<Response>>(share(std::move(call)), groups.size());
  gather->response.groups.resize(groups.size());
  if (groups.empty()) gather->finish();
  const bool operations = request.include_authorized_operations;
  for (size_t i = 0; i < groups.size(); ++i) {
    gather->response.groups[i].group_id = groups[i];
    const auto done = [gather, i, operations](Result<group::Response> answer) {
      auto& described = gather->response.groups[i];
      if (answer.ok() &&
          !may_see_topics_of(*gather->call(), group::response_as<Response>(*answer).groups.at(0)))
        answer = ErrorCode::topic_authorization_failed;
      if (answer.ok()) {
        described = std::move(group::response_as<Response>(*answer).groups.at(0));
      } else {
        described.error_code = group::wire_number(answer.code());
      }
      described.authorized_operations = gather->call()->authorized_operations(
          Resource::group(described.group_id), operations && described.error_code == 0);
      gather->part_done();
    };
    const Result<std::shared_ptr<GroupRunner>> runner =
        find_group_runner(*gather->call(), Operation::describe, groups[i]);
    if (!runner.ok()) {
      done(runner.error());
      continue;
    }
    request.*ids = {groups[i]};
    ask_runner(gather->call(), *runner, request, done);
  }
}

}  // namespace millrace::broker
