#include "platform/connect/cluster/worker_group.h"

#include <nlohmann/json.hpp>

#include "platform/serde/json/document.h"

namespace millrace::connect {
namespace {

/// [["connector", 0], ...]
serde::Json json_of_tasks(const TaskSet& tasks) {
  serde::Json out = serde::Json::array();
  for (const TaskId& id : tasks) out.push_back(serde::Json::array({id.connector, id.task}));
  return out;
}

/// Leaves out what it cannot read: the bytes come from the group.
TaskSet tasks_in(const serde::Json& object, std::string_view key) {
  TaskSet out;
  const serde::Json* list = serde::find_member(object, key);
  if (list == nullptr || !list->is_array()) return out;
  for (const serde::Json& id : *list) {
    if (id.is_array() && id.size() == 2 && id[0].is_string() && id[1].is_number_unsigned() &&
        id[1] <= INT32_MAX)
      out.insert({id[0].get<std::string>(), id[1].get<int32_t>()});
  }
  return out;
}

/// [{"worker": ..., "tasks": ..., "awaited_ms": ...}, ...]
serde::Json json_of_placement(const Placement& placement) {
  std::map<std::string, TaskSet> by_worker;
  for (const auto& [id, worker] : placement.workers) by_worker[worker].insert(id);
  serde::Json out = serde::Json::array();
  for (const auto& [worker, tasks] : by_worker) {
    out.push_back({{"worker", worker}, {"tasks", json_of_tasks(tasks)}});
    if (placement.awaited.contains(worker)) out.back()["awaited_ms"] = placement.awaited.at(worker);
  }
  return out;
}

Placement placement_in(const serde::Json& message) {
  Placement out;
  const serde::Json* list = serde::find_member(message, "placement");
  if (list == nullptr || !list->is_array()) return out;
  for (const serde::Json& entry : *list) {
    const std::string worker = serde::text_member(entry, "worker");
    for (const TaskId& id : tasks_in(entry, "tasks")) out.workers[id] = worker;
    if (const auto until_ms = serde::integer_member(entry, "awaited_ms")) out.awaited[worker] = *until_ms;
  }
  return out;
}

}  // namespace

WorkerGroup::WorkerGroup(blocking::Session& session, const WorkerConfig& config, std::string worker,
                         std::function<void()> changed)
    : session_(session), config_(config), worker_(std::move(worker)), changed_(std::move(changed)) {}

WorkerGroup::View WorkerGroup::update(const TaskSet& wanted, const TaskSet& running) {
  constexpr int64_t kAttemptPauseMs = 2'000;
  std::unique_lock lock(mutex_);
  wanted_ = wanted;
  running_ = running;
  running_.insert(view_.assigned.begin(), view_.assigned.end());
  View view = view_;
  const auto is_released = [&](const TaskId& id) {
    return !view_.assigned.contains(id) && !running.contains(id);
  };
  const auto is_over = [&](const auto& awaited) { return session_.wall_ms() >= awaited.second; };
  const bool is_due =
      std::ranges::any_of(reported_, is_released) ||
      (view_.leads && (planned_ != wanted || std::ranges::any_of(placement_.awaited, is_over)));
  const bool rejoins = is_due && !std::exchange(rejoining_, true);
  const bool has_failed = std::exchange(failed_, false);
  lock.unlock();

  if (has_failed) {
    membership_.reset();
    next_attempt_ms_ = session_.mono_ms() + kAttemptPauseMs;
  }
  if (membership_ && rejoins) membership_->rejoin();
  if (membership_ || session_.mono_ms() < next_attempt_ms_) return view;
  membership_ = std::make_unique<blocking::BlockingMembership>(
      session_,
      client::MembershipOptions{.group = config_.group,
                                .session_timeout_ms = config_.session_timeout_ms,
                                .rebalance_timeout_ms = config_.session_timeout_ms,  // a worker joins at once
                                .heartbeat_interval_ms = config_.heartbeat_interval_ms,
                                .skip_initial_delay = true},
      protocol());
  return view;
}

client::GroupProtocol WorkerGroup::protocol() {
  client::GroupProtocol p;
  p.type = "connect";
  p.offers = [this] { return client::GroupProtocol::Offers{{"millrace-1", offer()}}; };
  p.assign = [this](const std::string&, const auto& joined, auto done) { done(lead(joined)); };
  p.on_assigned = [this](const client::Generation& generation) { take(generation); };
  p.on_rebalance = [](const std::function<void()>& ready) { ready(); };
  p.on_lost = [this](const std::function<void()>& ready) {
    lose("");
    ready();
  };
  p.on_failed = [this](const Error& error) {
    lose(error.code == ErrorCode::inconsistent_group_protocol
             ? fmt::format(
                   "group {} has members that are not Millrace's workers; stop them, or use another group.id "
                   "and other topics",
                   config_.group)
             : fmt::format("cannot join group {}: {}", config_.group, error_name(error.code)));
  };
  return p;
}

Bytes WorkerGroup::offer() {
  const std::lock_guard lock(mutex_);
  rejoining_ = true;
  TaskSet stopping = running_;
  std::erase_if(stopping, [this](const TaskId& id) { return view_.assigned.contains(id); });
  reported_ = running_;
  reported_.insert(view_.assigned.begin(), view_.assigned.end());
  // The count makes each offer new, and only a new offer of a follower starts a rebalance.
  return to_bytes(as_bytes(serde::dump_json({{"worker", worker_},
                                             {"join", ++joins_},
                                             {"assigned", json_of_tasks(view_.assigned)},
                                             {"stopping", json_of_tasks(stopping)}})));
}

client::GroupProtocol::Assignments WorkerGroup::lead(const std::vector<client::JoinedMember>& joined) {
  const std::lock_guard lock(mutex_);
  std::vector<GroupMember> members;
  joined_workers_.clear();
  for (const client::JoinedMember& member : joined) {
    const serde::Json offer = serde::parse_json_or_null(as_text(member.metadata));
    members.push_back(
        {serde::text_member(offer, "worker"), tasks_in(offer, "assigned"), tasks_in(offer, "stopping")});
    joined_workers_.insert(members.back().worker);
  }
  client::GroupProtocol::Assignments out;
  if (members.empty()) return out;
  planned_ = wanted_;
  const Assignment assignment =
      assign_tasks(members, planned_, placement_, session_.wall_ms(), config_.rebalance_delay_ms);
  const serde::Json placement = json_of_placement(assignment.placement);
  for (size_t i = 0; i < joined.size(); ++i) {
    out[joined[i].member_id] = to_bytes(as_bytes(serde::dump_json(
        {{"leader", instance_}, {"tasks", json_of_tasks(assignment.tasks[i])}, {"placement", placement}})));
  }
  return out;
}

void WorkerGroup::take(const client::Generation& generation) {
  const serde::Json message = serde::parse_json_or_null(as_text(generation.assignment));
  {
    const std::lock_guard lock(mutex_);
    view_ = {tasks_in(message, "tasks"), generation.id, serde::string_member(message, "leader") == instance_,
             joined_workers_};
    placement_ = placement_in(message);
    for (const auto& [id, worker] : placement_.workers) {
      if (worker == worker_ && !view_.assigned.contains(id)) view_.of_namesakes.insert(id);
    }
    rejoining_ = false;
  }
  changed_();
}

void WorkerGroup::lose(std::string trouble) {
  {
    const std::lock_guard lock(mutex_);
    failed_ = !trouble.empty();
    view_ = {.trouble = std::move(trouble)};
    rejoining_ = true;
  }
  changed_();
}

}  // namespace millrace::connect
