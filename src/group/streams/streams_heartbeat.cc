// StreamsGroupHeartbeat (88). A join only adds the member. Every later heartbeat does what is due, in this order: a new group epoch, a new target assignment, the member's next step towards its target.
#include <fmt/format.h>

#include "base/strings/text.h"
#include "group/streams/streams_assignor.h"
#include "group/streams/streams_protocol.h"

namespace millrace::group {
namespace {

using StreamsRequest = wire::StreamsGroupHeartbeatRequest;
using StreamsResponse = wire::StreamsGroupHeartbeatResponse;
using StreamsMetadata = wire::StreamsGroupMemberMetadataValue;

constexpr size_t kStreamsMembersMax = 10'000;
constexpr size_t kStreamsMetadataBytesMax = 16 * 1024;
constexpr int64_t kTopicCreationIntervalMs = 1'000;
constexpr int64_t kDescriptionIntervalMs = 30'000;
constexpr int64_t kTaskStartMsMax = 10'000;
// Kafka's defaults. Members need them for warm-up tasks, which are never assigned here.
constexpr int32_t kAcceptableRecoveryLag = 10'000;
constexpr int32_t kTaskOffsetIntervalMs = 60'000;

Status check_streams_request(const StreamsRequest& r) {
  const auto invalid = [](const char* why) { return Error(ErrorCode::invalid_request, why); };
  for (const std::string* id : {&r.group_id, &r.member_id}) {
    if (id->empty() || id->size() > kIdBytesMax) return invalid("GroupId or MemberId is empty or too long.");
  }
  if (r.instance_id == "") return invalid("InstanceId is empty.");
  if (r.member_epoch < (r.instance_id ? kStaticLeaveEpoch : kLeaveEpoch))
    return invalid("MemberEpoch is below -1, or for a static member below -2.");
  const bool joins = r.member_epoch == kJoinEpoch;
  if (r.topology.has_value() != joins)
    return invalid("A join must have a topology, and other heartbeats must not.");
  if (joins && (r.rebalance_timeout_ms < 0 || r.topology->epoch < 0 || !r.active_tasks))
    return invalid("A join needs RebalanceTimeoutMs, a topology epoch and empty lists of tasks.");
  int64_t tasks = 0;
  for (const auto* list : {&r.active_tasks, &r.standby_tasks, &r.warmup_tasks}) {
    if (list->has_value() != r.active_tasks.has_value())
      return invalid("The three lists of tasks must be sent together.");
    if (!list->has_value()) continue;
    for (const auto& ids : **list) {
      if (ids.subtopology_id.size() > kSubtopologyIdBytesMax)
        return invalid("The id of a subtopology is too long.");
      tasks += std::ssize(ids.partitions);
    }
  }
  if (tasks > (joins ? 0 : kTasksMax)) return invalid("The member reports tasks that it cannot have.");
  return {};
}

// A heartbeat leaves out the fields that have not changed.
Result<StreamsMetadata> updated_metadata(StreamsMetadata m, const StreamsRequest& r,
                                         const ClientContext& client) {
  if (r.topology) {
    m.instance_id = r.instance_id;
    m.rack_id.reset();
    m.user_endpoint.reset();
    m.client_id = client.client_id;
    m.client_host = client.client_host;
    m.topology_epoch = r.topology->epoch;
    m.process_id = r.process_id.value_or(r.member_id);
  }
  if (r.rack_id) m.rack_id = r.rack_id;
  if (r.rebalance_timeout_ms >= 0) m.rebalance_timeout_ms = r.rebalance_timeout_ms;
  if (r.user_endpoint) m.user_endpoint = {r.user_endpoint->host, r.user_endpoint->port};
  if (r.client_tags) {
    m.client_tags.clear();
    for (const auto& tag : *r.client_tags) m.client_tags.push_back({tag.key, tag.value});
  }
  if (wire::encode_versioned(m, 0).size() > kStreamsMetadataBytesMax)
    return Error(ErrorCode::invalid_request, "The member's ids, endpoint and tags are too long.");
  return m;
}

// Members that were killed stay in the group until their sessions end. INVALID_REQUEST would stop the new release of the application, so it gets an error after which it tries again.
Status check_topology_may_change(const StreamsGroup& group, Now now) {
  if (!group.has_running_members()) return {};
  const int64_t silence_ms = 2 * int64_t{group.heartbeat_interval_ms(group.members.size(), false)};
  for (const auto& [member_id, member] : group.members) {
    const int64_t last_heartbeat_ms = member.session_deadline_ms - group.config.session_timeout_ms;
    if (member.epoch != kStaticLeaveEpoch && now.mono_ms - last_heartbeat_ms < silence_ms)
      return Error(ErrorCode::invalid_request,
                   "The group's members have another topology. Stop all instances before you start the "
                   "changed application.");
  }
  return Error(ErrorCode::coordinator_load_in_progress,
               "The new topology is accepted when the sessions of the old members have ended.");
}

// How much longer the first assignment waits for further members.
int64_t initial_delay_left_ms(const StreamsGroup& group, const StreamsPlan& plan, Now now) {
  const int64_t waited_ms = group.members.empty() ? 0 : now.wall_ms - group.first_join_ms;
  return waited_ms < 0 ? 0 : std::max<int64_t>(plan.initial_delay_ms - waited_ms, 0);
}

// The member's value for each of the keys in `rack_tags`; empty if it lacks that tag.
std::vector<std::string> racks_of(const StreamsMetadata& metadata, std::string_view rack_tags) {
  std::vector<std::string> racks;
  for (const std::string_view key : split_list(rack_tags)) {
    const auto tag = std::ranges::find(metadata.client_tags, key, &StreamsMetadata::KeyValue::key);
    racks.push_back(tag == metadata.client_tags.end() ? "" : tag->value);
  }
  return racks;
}

std::vector<Tasks> calculate_targets(const StreamsGroup& group) {
  std::vector<TaskCandidate> candidates;
  for (const auto& [member_id, member] : group.members)
    candidates.push_back(
        {member.metadata.process_id, member.target, racks_of(member.metadata, group.plan.inputs.rack_tags)});
  return assign_tasks(group.plan.layout, candidates, static_cast<size_t>(group.plan.inputs.standby_replicas));
}

std::vector<StreamsResponse::TopicPartition> input_partitions(const TaskLayout& layout,
                                                              const TaskSet& tasks) {
  std::map<std::string, std::vector<int32_t>> by_topic;
  for (const TaskId& task : tasks) {
    const auto sub = layout.subtopologies.find(task.subtopology);
    if (sub == layout.subtopologies.end()) continue;
    for (const std::string& topic : sub->second.inputs) {
      if (task.partition < layout.partitions.at(topic)) by_topic[topic].push_back(task.partition);
    }
  }
  std::vector<StreamsResponse::TopicPartition> list;
  for (auto& [topic, partitions] : by_topic) list.push_back({topic, std::move(partitions)});
  return list;
}

// Which instance answers interactive queries for which partitions. The list shows the target assignment, so its epoch is the assignment epoch, and stays valid when the coordinator moves. `new_targets` is empty unless this request has calculated them.
std::vector<StreamsResponse::EndpointToPartitions> list_endpoints(const StreamsGroup& group,
                                                                  const std::vector<Tasks>& new_targets) {
  std::map<std::pair<std::string, uint16_t>, Tasks> by_endpoint;  // the threads of an instance share one
  size_t index = 0;
  for (const auto& [member_id, member] : group.members) {
    const Tasks& target = new_targets.empty() ? member.target : new_targets[index++];
    const auto& endpoint = member.metadata.user_endpoint;
    if (!endpoint) continue;
    Tasks& tasks = by_endpoint[{endpoint->host, endpoint->port}];
    tasks.active.insert(target.active.begin(), target.active.end());
    tasks.standby.insert(target.standby.begin(), target.standby.end());
  }
  std::vector<StreamsResponse::EndpointToPartitions> list;
  for (const auto& [endpoint, tasks] : by_endpoint)
    list.push_back({{endpoint.first, endpoint.second},
                    input_partitions(group.plan.layout, tasks.active),
                    input_partitions(group.plan.layout, tasks.standby)});
  return list;
}

// A reply with the group's status, the heartbeat interval and the topics to create. `waiting`: the member expects more tasks.
StreamsHeartbeatReply status_reply(StreamsGroup& group, const StreamsPlan& plan, bool waiting, Now now) {
  StreamsHeartbeatReply reply;
  StreamsResponse& r = reply.response;
  const auto add = [&](StreamsStatus code, std::string detail) {
    r.status->push_back({static_cast<int8_t>(code), std::move(detail)});
  };
  if (const int64_t left_ms = initial_delay_left_ms(group, plan, now); left_ms > 0)
    add(StreamsStatus::assignment_delayed,
        fmt::format("The first assignment waits {} ms for further members.", left_ms));
  if (plan.layout.problem) add(*plan.layout.problem, plan.layout.problem_detail);
  if (group.shutdown_by)
    add(StreamsStatus::shutdown_application,
        fmt::format("Member {} has asked the application to shut down.", *group.shutdown_by));
  // Kafka Streams logs a warning for each status. It waits for missing source topics for a multiple of the interval.
  r.heartbeat_interval_ms =
      plan.layout.problem == StreamsStatus::missing_source_topics
          ? group.config.heartbeat_interval_ms
          : group.heartbeat_interval_ms(group.members.size(), waiting && r.status->empty());
  r.acceptable_recovery_lag_legacy = kAcceptableRecoveryLag;
  r.acceptable_recovery_lag = kAcceptableRecoveryLag;
  r.task_offset_interval_ms = kTaskOffsetIntervalMs;
  if (!plan.layout.missing_topics.empty() && now.mono_ms >= group.next_creation_ms) {
    group.next_creation_ms = now.mono_ms + kTopicCreationIntervalMs;
    reply.topics_to_create = plan.layout.missing_topics;
  }
  return reply;
}

void send_tasks(const Tasks& tasks, StreamsResponse& response) {
  list_tasks(tasks.active, response.active_tasks.emplace());
  list_tasks(tasks.standby, response.standby_tasks.emplace());
  response.warmup_tasks.emplace();
}

bool includes_tasks(const Tasks& all, const Tasks& some) {
  return std::includes(all.active.begin(), all.active.end(), some.active.begin(), some.active.end()) &&
         std::includes(all.standby.begin(), all.standby.end(), some.standby.begin(), some.standby.end());
}

// A member that is still starting new tasks reports its previous ones, which would look like a confirmed revocation. So for a limited time nothing is taken from it.
bool is_starting_lost_tasks(const StreamsMember& member, const Tasks& target, Now now) {
  return member.unreported_since_ms && now.mono_ms < *member.unreported_since_ms + kTaskStartMsMax &&
         !includes_tasks(target, member.current.assigned);
}

// Kafka Streams joins with a new member id after each start. The new member gets the tasks of the one that has left, and the others notice nothing.
StreamsHeartbeatReply replace_static_member(StreamsGroup& group, const std::string& old_id,
                                            const std::string& new_id, const StreamsMetadata& metadata,
                                            Now now, Output& out) {
  const StreamsMember& old = group.members.at(old_id);
  // Another process may already have a copy of one of the tasks, so its next heartbeat has to find the free ones.
  const bool is_same_process = metadata.process_id == old.metadata.process_id;
  CurrentTasks current;
  current.state = CurrentTasks::State::unreleased;
  if (is_same_process) current = group.reconcile(old, old.target, group.assignment_epoch, Tasks());
  if (!is_same_process || metadata.user_endpoint != old.metadata.user_endpoint ||
      metadata.client_tags != old.metadata.client_tags)
    write_next_epoch(out, group, group.inputs);
  write_record(out, wire::StreamsGroupMemberMetadataKey{group.id, new_id}, metadata);
  write_target(out, {group.id, new_id}, old.target);
  write_current(out, {group.id, new_id}, {}, group.assignment_epoch, current);
  if (old_id != new_id) write_removal(out, group.id, old_id);
  StreamsHeartbeatReply reply =
      status_reply(group, group.plan, current.state != CurrentTasks::State::stable, now);
  reply.response.member_epoch = group.assignment_epoch;
  send_tasks(current.assigned, reply.response);
  return reply;
}

// What only version 1 of the response can say.
void ask_for_details(StreamsGroup& group, const StreamsMetadata& metadata, Now now,
                     StreamsResponse& response) {
  if (group.description.empty() && now.mono_ms >= group.next_description_ms) {
    group.next_description_ms = now.mono_ms + kDescriptionIntervalMs;
    response.topology_description_required = true;
  }
  const std::string& keys = group.plan.inputs.rack_tags;
  if (std::ranges::contains(racks_of(metadata, keys), ""))
    response.status->push_back(
        {static_cast<int8_t>(StreamsStatus::missing_client_tags),
         fmt::format("The member needs a value for each of these client tags: {}.", bounded_text(keys))});
}

// The three steps that the head of this file names. The group's plan must be up to date.
StreamsHeartbeatReply advance_streams_member(StreamsGroup& group, const StreamsRequest& request,
                                             const std::optional<Tasks>& owned, bool member_changed, Now now,
                                             Output& out) {
  const auto at = group.members.find(request.member_id);
  const StreamsMember& member = at->second;
  int32_t group_epoch = group.epoch;
  if (member_changed || group.plan.inputs != group.inputs) {
    write_next_epoch(out, group, group.plan.inputs);
    ++group_epoch;
  }

  int32_t target_epoch = group.assignment_epoch;
  const Tasks* target = &member.target;
  std::vector<Tasks> new_targets;
  // The change of a member is not in `group` before its record is applied.
  if (group_epoch > target_epoch && !member_changed && group.may_assign(now) &&
      initial_delay_left_ms(group, group.plan, now) == 0) {
    new_targets = calculate_targets(group);
    target_epoch = group_epoch;
    target = &new_targets[static_cast<size_t>(std::distance(group.members.begin(), at))];
    write_targets(out, group, new_targets, target_epoch, now);
  }

  std::optional<CurrentTasks> step;
  const bool behind = member.epoch != target_epoch || member.current.state != CurrentTasks::State::stable;
  if (behind && !is_starting_lost_tasks(member, *target, now))
    step = group.reconcile(member, *target, target_epoch, owned);
  const CurrentTasks& current = step ? *step : member.current;
  const int32_t epoch =
      !step || current.state == CurrentTasks::State::unrevoked ? member.epoch : target_epoch;
  const bool changed = step && *step != member.current;
  if (changed || epoch != member.epoch)
    write_current(out, {group.id, request.member_id}, member, epoch, current);

  const bool waiting = current.state == CurrentTasks::State::unreleased ||
                       (group_epoch > target_epoch && current.assigned.empty());
  StreamsHeartbeatReply reply = status_reply(group, group.plan, waiting, now);
  reply.response.member_epoch = epoch;
  // After a lost response the member reports its tasks again.
  if (changed || (owned && *owned != current.assigned)) send_tasks(current.assigned, reply.response);
  reply.response.endpoint_information_epoch = target_epoch;
  if (request.endpoint_information_epoch != target_epoch)
    reply.response.partitions_by_user_endpoint = list_endpoints(group, new_targets);
  return reply;
}

}  // namespace

void StreamsProtocol::handle(Token token, const StreamsRequest& request, const ClientContext& client, Now now,
                             Output& out) {
  out.only_records = true;
  Result<StreamsHeartbeatReply> done = request.member_epoch == kJoinEpoch
                                           ? join(request, client, now, out)
                                           : heartbeat(request, client, now, out);
  StreamsHeartbeatReply reply;
  if (done.ok()) {
    reply = std::move(*done);
    reply.response.member_id = request.member_id;
  } else {
    set_error(reply.response, done.error());
  }
  out.reply(token, std::move(reply));
}

Result<StreamsHeartbeatReply> StreamsProtocol::join(const StreamsRequest& request,
                                                    const ClientContext& client, Now now, Output& out) {
  TRY(check_streams_request(request));
  const Topology topology = topology_of(*request.topology);
  TRY(check_topology(topology));
  if (wire::encode_versioned(topology, 0).size() > shard_.limits.group_record_bytes_max)
    return Error(ErrorCode::streams_invalid_topology, "The topology is too large to be stored.");
  TRY_ASSIGN(const StreamsMetadata metadata, updated_metadata({}, request, client));

  std::optional<StreamsGroup> created;
  if (!contains(request.group_id)) created = new_group(request.group_id);
  StreamsGroup& group = created ? *created : *open(request.group_id);
  const bool new_topology = created || topology != group.topology;
  if (new_topology) TRY(check_topology_may_change(group, now));
  const size_t size_max = std::min(group.config.size_max, kStreamsMembersMax);
  const std::string* holder = group.static_member(request.instance_id);
  const bool has_left = holder != nullptr && group.members.at(*holder).epoch == kStaticLeaveEpoch;
  if (holder != nullptr && *holder != request.member_id && !has_left)
    return Error(ErrorCode::unreleased_instance_id,
                 "The member with this instance id has not left the group.");
  const auto known = group.members.find(request.member_id);
  if (known != group.members.end() && known->second.metadata.instance_id != request.instance_id)
    return Error(ErrorCode::invalid_request, "The member has joined with another instance id.");
  if (group.members.size() >= size_max && known == group.members.end() && !has_left)
    return Error(ErrorCode::group_max_size_reached,
                 fmt::format("The group already has {} members.", size_max));
  if (created) TRY(shard_.claim(group.id, kType, out));

  // The application may have been changed, and have other processors with the same topics.
  if (new_topology || (!group.description.empty() && !group.has_running_members()))
    write_record(out, wire::StreamsGroupTopologyKey{group.id}, topology);
  if (has_left && !new_topology) {
    plan_of(group);
    return replace_static_member(group, *holder, request.member_id, metadata, now, out);
  }
  // These are static members that have left.
  for (auto left = group.members.begin(); new_topology && left != group.members.end(); ++left)
    write_removal(out, group.id, left->first);

  const StreamsPlan plan = make_plan(group.id, topology);
  write_record(out, wire::StreamsGroupMemberMetadataKey{group.id, request.member_id}, metadata);
  write_next_epoch(out, group, plan.inputs);
  StreamsHeartbeatReply reply = status_reply(group, plan, true, now);
  reply.response.member_epoch = group.assignment_epoch;
  if (known != group.members.end() && !new_topology) {
    // The member keeps its tasks: this may be a delayed copy of its first join. A member that really joins again confirms pending revocations with its next heartbeat.
    touch(group, known->second, now);
    reply.response.member_epoch = known->second.epoch;
    send_tasks(known->second.current.assigned, reply.response);
  } else {
    write_current(out, {group.id, request.member_id}, {}, group.assignment_epoch, {});
    send_tasks({}, reply.response);
  }
  return reply;
}

Result<StreamsHeartbeatReply> StreamsProtocol::heartbeat(const StreamsRequest& request,
                                                         const ClientContext& client, Now now, Output& out) {
  TRY(check_streams_request(request));
  StreamsGroup* group = open(request.group_id);
  if (group == nullptr) return shard_.not_found(request.group_id, kType);
  const auto found = group->members.find(request.member_id);
  if (found == group->members.end() ||
      (request.instance_id && request.instance_id != found->second.metadata.instance_id)) {
    return group->static_member(request.instance_id) != nullptr
               ? Error(ErrorCode::fenced_instance_id, "Another member has taken over this instance id.")
               : Error(ErrorCode::unknown_member_id, "The group has no such member.");
  }
  StreamsMember& member = found->second;
  const bool shuts_down = request.shutdown_application && !group->shutdown_by;
  if (request.member_epoch < 0) {
    if (shuts_down) group->shutdown_by = request.member_id;
    if (request.member_epoch == kLeaveEpoch) {
      remove_members(*group, {request.member_id}, now, out);
    } else {
      // Its tasks wait for its return until the session ends. Those that it was giving up are free now.
      const CurrentTasks kept = group->reconcile(member, member.current.assigned, member.epoch, Tasks());
      write_current(out, {group->id, request.member_id}, member, kStaticLeaveEpoch, kept);
    }
    StreamsHeartbeatReply reply;
    reply.response.member_epoch = request.member_epoch;
    return reply;
  }

  std::optional<Tasks> owned;
  if (request.active_tasks) owned = Tasks{task_set(*request.active_tasks), task_set(*request.standby_tasks)};
  TRY(member.check_epoch(request.member_epoch, owned && includes_tasks(member.current.assigned, *owned)));
  if (shuts_down) group->shutdown_by = request.member_id;
  TRY_ASSIGN(const StreamsMetadata metadata, updated_metadata(member.metadata, request, client));
  const bool member_changed = metadata != member.metadata;
  if (member_changed)
    write_record(out, wire::StreamsGroupMemberMetadataKey{group->id, request.member_id}, metadata);
  if (owned == member.current.assigned) member.unreported_since_ms.reset();
  touch(*group, member, now);
  plan_of(*group);
  StreamsHeartbeatReply reply = advance_streams_member(*group, request, owned, member_changed, now, out);
  if (client.api_version >= 1) ask_for_details(*group, metadata, now, reply.response);
  return reply;
}

}  // namespace millrace::group
