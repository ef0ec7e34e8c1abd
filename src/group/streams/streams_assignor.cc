#include "group/streams/streams_assignor.h"

#include <algorithm>
#include <tuple>

#include "base/assert.h"

namespace millrace::group {
namespace {

// Members and processes are named by their index.
class TaskAssignor {
 public:
  TaskAssignor(const TaskLayout& layout, const std::vector<TaskCandidate>& members)
      : result_(members.size()) {
    for (const auto& [id, sub] : layout.subtopologies) {
      for (int32_t p = 0; p < sub.tasks; ++p) tasks_.push_back({{id, p}, sub.stateful});
    }
    std::map<std::string, size_t> processes;
    for (size_t m = 0; m < members.size(); ++m) {
      process_of_.push_back(processes.try_emplace(members[m].process_id, processes.size()).first->second);
      members_of_.resize(processes.size());
      members_of_[process_of_[m]].push_back(m);
      if (racks_of_.size() < processes.size()) racks_of_.push_back(members[m].racks);
      by_load_.emplace(0, m);
      for (const TaskId& id : members[m].previous.active) {
        if (Task* task = find(id)) task->was_active.push_back(m);
      }
      for (const TaskId& id : members[m].previous.standby) {
        if (Task* task = find(id)) task->was_standby.push_back(m);
      }
    }
    set_quotas(members);
  }

  void assign_active() {
    // In order of partitions, so that a member with too many tasks keeps some of each subtopology.
    std::multimap<int32_t, Task*> by_partition;
    for (Task& task : tasks_) by_partition.emplace(task.id.partition, &task);
    for (const auto& [partition, task] : by_partition) offer_active(*task, task->was_active);
    for (Task& task : tasks_) offer_active(task, task.was_standby);
    for (Task& task : tasks_) {
      for (const size_t m : task.was_active) offer_active(task, members_of_[process_of_[m]]);
      for (const size_t m : task.was_standby) offer_active(task, members_of_[process_of_[m]]);
    }
    for (const bool stateful : {true, false}) {
      for (Task& task : tasks_) {
        if (task.stateful != stateful || !task.processes.empty()) continue;
        give(task, least_loaded([&](size_t m) { return load(m) < quota_[m]; }), &Tasks::active);
      }
    }
  }

  void assign_standby(size_t replicas) {
    const size_t copies = std::min(replicas + 1, members_of_.size());
    size_t all = 0;
    for (const Task& task : tasks_) all += task.stateful ? copies : 1;
    const size_t load_max = (all + result_.size() - 1) / result_.size();
    const auto needs_copy = [&](const Task& task) { return task.stateful && task.processes.size() < copies; };
    for (const auto holders : {&Task::was_standby, &Task::was_active}) {
      for (Task& task : tasks_) {
        for (const size_t m : task.*holders) {
          if (needs_copy(task) && !has_copy(m, task) && load(m) < load_max &&
              new_racks(process_of_[m], task) == most_new_racks(task))
            give(task, m, &Tasks::standby);
        }
      }
    }
    for (Task& task : tasks_) {
      while (needs_copy(task)) {
        const size_t most = most_new_racks(task);
        const auto fits = [&](size_t m) {
          return !has_copy(m, task) && new_racks(process_of_[m], task) == most;
        };
        give(task, least_loaded(fits), &Tasks::standby);
      }
    }
  }

  std::vector<Tasks> take_result() { return std::move(result_); }

 private:
  struct Task {
    TaskId id;
    bool stateful = false;
    std::vector<size_t> was_active{};   // members
    std::vector<size_t> was_standby{};  // members
    std::vector<size_t> processes{};    // that have got a copy
  };

  Task* find(const TaskId& id) {
    const auto at =
        std::partition_point(tasks_.begin(), tasks_.end(), [&](const Task& t) { return t.id < id; });
    return at != tasks_.end() && at->id == id ? &*at : nullptr;
  }

  // The remainder of the division goes to the processes in proportion to their members, and among equals to the members that had most tasks.
  void set_quotas(const std::vector<TaskCandidate>& members) {
    std::set<std::tuple<size_t, int64_t, size_t>> order;
    for (const std::vector<size_t>& threads : members_of_) {
      std::set<std::pair<int64_t, size_t>> busiest;
      for (const size_t m : threads) busiest.emplace(-std::ssize(members[m].previous.active), m);
      size_t rank = 0;
      for (const auto& [had, m] : busiest) order.emplace(rank++ * members.size() / threads.size(), had, m);
    }
    quota_.assign(members.size(), tasks_.size() / members.size());
    auto next = order.begin();
    for (size_t i = 0; i < tasks_.size() % members.size(); ++i) ++quota_[std::get<2>(*next++)];
  }

  size_t load(size_t member) const { return result_[member].active.size() + result_[member].standby.size(); }
  // Whether the member's process has a copy of the task.
  bool has_copy(size_t member, const Task& task) const {
    return std::count(task.processes.begin(), task.processes.end(), process_of_[member]) > 0;
  }

  // The number of tags in which the process differs from all that have a copy of the task.
  size_t new_racks(size_t process, const Task& task) const {
    size_t count = 0;
    for (size_t tag = 0; const std::string& rack : racks_of_[process]) {
      const auto is_there = [&](size_t other) { return racks_of_[other][tag] == rack; };
      count += rack.empty() || std::ranges::any_of(task.processes, is_there) ? 0u : 1u;
      ++tag;
    }
    return count;
  }
  size_t most_new_racks(const Task& task) const {
    size_t most = 0;
    for (size_t p = 0; p < racks_of_.size() && most < racks_of_[p].size(); ++p)
      most = std::max(most, new_racks(p, task));
    return most;
  }

  template <class Fits>
  size_t least_loaded(Fits fits) const {
    const auto at = std::ranges::find_if(by_load_, [&](const auto& e) { return fits(e.second); });
    ASSERT(at != by_load_.end());
    return at->second;
  }

  void offer_active(Task& task, const std::vector<size_t>& members) {
    for (const size_t m : members) {
      if (!task.processes.empty()) return;
      if (load(m) < quota_[m]) give(task, m, &Tasks::active);
    }
  }

  void give(Task& task, size_t member, TaskSet Tasks::* role) {
    by_load_.erase({load(member), member});
    (result_[member].*role).insert(task.id);
    by_load_.emplace(load(member), member);
    task.processes.push_back(process_of_[member]);
  }

  std::vector<Task> tasks_;  // in order of ids
  std::vector<Tasks> result_;
  std::vector<size_t> quota_;  // of active tasks
  std::vector<size_t> process_of_;
  std::vector<std::vector<size_t>> members_of_;
  std::vector<std::vector<std::string>> racks_of_;  // by process
  std::set<std::pair<size_t, size_t>> by_load_;     // load, member
};

}  // namespace

std::vector<Tasks> assign_tasks(const TaskLayout& layout, const std::vector<TaskCandidate>& members,
                                size_t standby_replicas) {
  if (members.empty()) return {};
  TaskAssignor assignor(layout, members);
  assignor.assign_active();
  assignor.assign_standby(standby_replicas);
  return assignor.take_result();
}

}  // namespace millrace::group
