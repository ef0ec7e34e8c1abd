#include "group/streams/streams_group.h"

#include <array>

namespace millrace::group {
namespace {

std::array<const TaskSet*, 4> all_sets(const CurrentTasks& c) {
  return {&c.assigned.active, &c.assigned.standby, &c.revoking.active, &c.revoking.standby};
}

// Without a report the member may still run any of its tasks.
bool may_run_any(const std::optional<Tasks>& owned, const Tasks& tasks) {
  const auto overlap = [](const TaskSet& a, const TaskSet& b) {
    return std::ranges::any_of(a, [&](const TaskId& task) { return b.contains(task); });
  };
  return owned ? overlap(tasks.active, owned->active) || overlap(tasks.standby, owned->standby)
               : !tasks.empty();
}

bool task_is_free(const StreamsGroup& group, const StreamsMember& member, const TaskId& task, bool active) {
  const auto held = group.holders.find(task);
  if (held == group.holders.end()) return true;
  return std::ranges::none_of(held->second, [&](const std::string& holder_id) {
    const StreamsMember& holder = group.members.at(holder_id);
    if (&holder == &member) return false;
    return holder.metadata.process_id == member.metadata.process_id ||
           (active && holder.current.active_since.contains(task));
  });
}

}  // namespace

bool StreamsGroup::has_running_members() const {
  return std::ranges::any_of(members,
                             [](const auto& member) { return member.second.epoch != kStaticLeaveEpoch; });
}

const std::string* StreamsGroup::static_member(const std::optional<std::string>& instance_id) const {
  if (!instance_id) return nullptr;
  const auto found = std::ranges::find_if(
      members, [&](const auto& member) { return member.second.metadata.instance_id == instance_id; });
  return found == members.end() ? nullptr : &found->first;
}

void StreamsGroup::set_topology(Topology changed) {
  description = std::exchange(changed.description, {});
  if (description.empty()) next_description_ms = 0;
  topology = std::move(changed);
  plan = {};
  subtopology_of.clear();
  for (const auto& sub : topology.subtopologies) {
    for (const std::string& topic : inputs_of(sub)) subtopology_of[topic] = sub.subtopology_id;
  }
}

void StreamsGroup::set_current(const std::string& member_id, CurrentTasks current) {
  CurrentTasks& kept = members.at(member_id).current;
  for (const TaskSet* tasks : all_sets(kept)) {
    for (const TaskId& task : *tasks) {
      std::set<std::string>& ids = holders[task];
      ids.erase(member_id);
      if (ids.empty()) holders.erase(task);
    }
  }
  kept = std::move(current);
  for (const TaskSet* tasks : all_sets(kept)) {
    for (const TaskId& task : *tasks) holders[task].insert(member_id);
  }
}

CurrentTasks StreamsGroup::reconcile(const StreamsMember& member, const Tasks& target, int32_t target_epoch,
                                     const std::optional<Tasks>& owned) const {
  const CurrentTasks& before = member.current;
  if (may_run_any(owned, before.revoking)) return before;

  CurrentTasks next;
  for (const auto role : {&Tasks::active, &Tasks::standby}) {
    for (const TaskId& task : before.assigned.*role)
      (((target.*role).contains(task) ? next.assigned : next.revoking).*role).insert(task);
  }
  if (may_run_any(owned, next.revoking)) {
    next.state = CurrentTasks::State::unrevoked;
  } else {
    next.revoking = {};
    for (const auto role : {&Tasks::active, &Tasks::standby}) {
      for (const TaskId& task : target.*role) {
        if (task_is_free(*this, member, task, role == &Tasks::active)) (next.assigned.*role).insert(task);
      }
    }
    if (next.assigned != target) next.state = CurrentTasks::State::unreleased;
  }
  for (const TaskSet* tasks : {&next.assigned.active, &next.revoking.active}) {
    for (const TaskId& task : *tasks)
      next.active_since[task] =
          before.assigned.active.contains(task) ? before.active_since.at(task) : target_epoch;
  }
  return next;
}

}  // namespace millrace::group
