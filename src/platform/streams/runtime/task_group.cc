// The user data, in the protocol's flexible types. `tasks` is an array of (sub-topology, partition), two int32.
// A later release may append fields; any other change needs a new protocol name.
//
//   subscription   join number int64, instance string, endpoint string, tasks: all, active, caught up, stored
//   assignment     tasks: active, standby, warming up; array of members (endpoint string, tasks: active, standby)
#include "platform/streams/runtime/task_group.h"

#include "client/range_assignor.h"
#include "platform/blocking/session.h"
#include "wire/messages/describe_groups.h"
#include "wire/reader.h"
#include "wire/writer.h"

namespace millrace::streams {
namespace {

constexpr const char* kTaskProtocol = "millrace-streams";
constexpr int32_t kRebalanceTimeoutMs = 60'000;

void write_tasks(wire::Writer& out, const TaskIds& tasks) {
  out.write_count(tasks.size(), true);
  for (const TaskId task : tasks) {
    out.write_u32(static_cast<uint32_t>(task.sub_topology));
    out.write_i32(task.partition);
  }
}

TaskIds read_tasks(wire::Reader& in) {
  TaskIds tasks;
  for (size_t left = in.read_count(true, 8); left > 0; --left) {
    const size_t sub_topology = in.read_u32();
    tasks.insert({sub_topology, in.read_i32()});
  }
  return tasks;
}

bool has_no_members(client::Session& session, const std::string& group) {
  wire::DescribeGroupsRequest request;
  request.groups = {group};
  const auto error_of = [](const wire::DescribeGroupsResponse& r) {
    return r.groups.empty() ? ErrorCode::corrupt : error_from_wire(r.groups[0].error_code);
  };
  const auto found = session.call(client::Target::coordinator(group), std::move(request), error_of);
  return found.ok() && !found->groups.empty() && found->groups[0].members.empty();
}

}  // namespace

TaskGroup::TaskGroup(blocking::Session& session, const Instance& instance, const TopicLayout& layout,
                     Wakeup& wakeup, const std::string& name, MemberHoldings holdings)
    : session_(session),
      instance_(instance),
      layout_(layout),
      wakeup_(wakeup),
      holdings_(std::move(holdings)) {
  client::MembershipOptions options;
  options.group = instance.topology->application_id;
  if (!instance.options.instance_id.empty()) options.instance_id = name;
  options.session_timeout_ms = static_cast<int32_t>(instance.options.session_timeout_ms);
  options.rebalance_timeout_ms = kRebalanceTimeoutMs;
  options.heartbeat_interval_ms = instance.options.heartbeat_interval_ms;
  // The coordinator delays the first rebalance of an empty group to wait for more members. A query starts
  // sooner without that.
  options.skip_initial_delay = has_no_members(session, options.group);
  session_.on_loop([&] {
    membership_ = std::make_unique<client::Membership>(session_.client(), options, protocol());
    membership_->start();
  });
}

TaskGroup::~TaskGroup() {
  const auto leave = [this](client::Done<void> done) { membership_->leave([done] { done({}); }); };
  (void)session_.wait<void>(leave, false);  // cannot fail
  session_.on_loop([this] { membership_.reset(); });
}

client::GroupProtocol TaskGroup::protocol() {
  client::GroupProtocol p;
  p.type = client::kConsumerProtocolType;
  // The coordinator refuses a member that has no protocol in common with the others.
  const std::string& definition = instance_.options.definition;
  p.offers = [this, name = kTaskProtocol + (definition.empty() ? "" : "-" + definition)] {
    return client::GroupProtocol::Offers{{name, subscription()}};
  };
  p.assign = [this](const std::string&, const auto& members, const auto& done) { done(assign(members)); };
  p.on_assigned = [this](const client::Generation& generation) {
    if (const Status taken = assigned(generation); !taken.ok()) fail(taken.error());
  };
  p.on_rebalance = [this](std::function<void()> ready) {
    join_ = std::move(ready);
    rebalance_begun_ = true;
    wakeup_.notify();
  };
  p.on_lost = [this](const auto&) {
    fail(Error(ErrorCode::illegal_generation, "this member was removed from the group, or cannot reach it"));
  };
  p.on_heartbeat = [this](bool rebalancing) {
    // A member that is busy with one record keeps its tasks in a rebalance, but only until the rebalance timeout.
    const int64_t now = session_.mono_ms();
    if (rebalancing && now + 2 * instance_.options.session_timeout_ms > stable_ms_ + kRebalanceTimeoutMs)
      return;
    // An old response may have waited while the process stood still; the next one is current.
    const int64_t previous = std::exchange(heartbeat_ms_, now);
    confirmed_ms_ = has_lease() ? now : previous;
    if (!rebalancing) stable_ms_ = confirmed_ms_;
  };
  p.on_failed = [this](Error why) {
    if (why.code == ErrorCode::inconsistent_group_protocol)
      why.message = "another server runs other statements for this query; give all servers the same file";
    fail(std::move(why));
  };
  return p;
}

Bytes TaskGroup::subscription() {
  wire::Writer out;
  out.write_i64(++joins_);  // only a changed subscription starts a rebalance
  out.write_string(instance_.id, true);
  out.write_string(instance_.options.endpoint, true);
  write_tasks(out, layout_.tasks);
  for (const TaskIds* tasks : {&holdings_.active, &holdings_.caught_up, &holdings_.stored})
    write_tasks(out, *tasks);
  std::vector<std::string> topics;
  for (const SubTopology& sub : instance_.topology->sub_topologies) {
    for (const size_t input : sub.inputs) topics.push_back(instance_.topology->topics[input].name);
  }
  return client::encode_subscription(topics, {}, -1, out.take_bytes());
}

Result<client::GroupProtocol::Assignments> TaskGroup::assign(
    const std::vector<client::JoinedMember>& members) const {
  if (members.empty()) return Error(ErrorCode::corrupt, "the group has no members");
  const Topology& topology = *instance_.topology;
  std::vector<MemberHoldings> holdings;
  std::vector<std::string> endpoints;
  TaskIds all;  // another member may know of new partitions
  for (const client::JoinedMember& member : members) {
    TRY_ASSIGN(const client::MemberSubscription offer, client::decode_subscription(member.metadata));
    wire::Reader in{ByteView(offer.user_data)};
    in.read_i64();
    MemberHoldings& held = holdings.emplace_back();
    held.instance = in.read_string(true);
    endpoints.push_back(in.read_string(true));
    for (TaskIds* tasks : {&all, &held.active, &held.caught_up, &held.stored}) tasks->merge(read_tasks(in));
    TRY(in.status());
  }
  TaskIds stateful;
  for (const TaskId task : all) {
    if (task.sub_topology >= topology.sub_topologies.size())
      return Error(ErrorCode::inconsistent_group_protocol, "another instance runs a different topology");
    if (!topology.sub_topologies[task.sub_topology].stores.empty()) stateful.insert(task);
  }
  const auto shares = assign_tasks(all, stateful, static_cast<size_t>(instance_.options.standbys), holdings);
  client::GroupProtocol::Assignments assignments;
  for (size_t i = 0; i < members.size(); ++i) {
    wire::Writer out;
    for (const TaskIds* tasks : {&shares[i].active, &shares[i].standby, &shares[i].warming_up})
      write_tasks(out, *tasks);
    out.write_count(members.size(), true);
    for (size_t other = 0; other < members.size(); ++other) {
      out.write_string(endpoints[other], true);
      write_tasks(out, shares[other].active);
      write_tasks(out, shares[other].standby);
    }
    client::Partitions partitions;
    for (const TaskId task : shares[i].active) {
      for (const client::TopicPartition& where : layout_.inputs(topology, task)) partitions.push_back(where);
    }
    assignments[members[i].member_id] = client::encode_assignment(partitions, out.take_bytes());
  }
  return assignments;
}

Status TaskGroup::assigned(const client::Generation& generation) {
  confirmed_ms_ = stable_ms_ = heartbeat_ms_ = session_.mono_ms();
  Bytes user_data;
  TRY(client::decode_assignment(generation.assignment, &user_data));
  GroupAssignment next{.identity = membership_->identity()};
  wire::Reader in(user_data);
  TaskIds named;
  for (TaskIds* tasks : {&next.tasks.active, &next.tasks.standby, &next.tasks.warming_up}) {
    *tasks = read_tasks(in);
    named.insert(tasks->begin(), tasks->end());
  }
  for (size_t left = in.read_count(true, 3); left > 0; --left) {
    const std::string endpoint = in.read_string(true);
    for (const TaskId task : read_tasks(in)) next.hosts[task].active = endpoint;
    for (const TaskId task : read_tasks(in)) next.hosts[task].standbys.push_back(endpoint);
  }
  // A member that the leader did not know gets nothing. It joins again, because the hosts are incomplete.
  if (!user_data.empty()) TRY(in.status());
  for (const auto& [task, hosts] : next.hosts) named.insert(task);
  if (!std::includes(layout_.tasks.begin(), layout_.tasks.end(), named.begin(), named.end()))
    return Error(ErrorCode::illegal_generation,
                 "the group has tasks for partitions that this member does not know");
  const std::lock_guard lock(mutex_);
  assignment_ = std::move(next);
  wakeup_.notify();
  return {};
}

void TaskGroup::fail(Error why) {
  const std::lock_guard lock(mutex_);
  if (status_.ok()) status_ = std::move(why);
  // Ends a request in which the stream thread may be waiting.
  session_.cancel();
  wakeup_.notify();
}

bool TaskGroup::has_lease() const {
  return session_.mono_ms() - confirmed_ms_ < instance_.options.session_timeout_ms;
}

Status TaskGroup::status() const {
  const std::lock_guard lock(mutex_);
  return status_;
}

std::optional<GroupAssignment> TaskGroup::take_assignment() {
  const std::lock_guard lock(mutex_);
  return std::exchange(assignment_, std::nullopt);
}

void TaskGroup::rejoin(MemberHoldings holdings) {
  session_.on_loop([&] {
    holdings_ = std::move(holdings);
    membership_->rejoin();
    rebalance_begun_ = false;
    if (join_) std::exchange(join_, nullptr)();
  });
}

}  // namespace millrace::streams
