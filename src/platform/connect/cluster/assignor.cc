#include "platform/connect/cluster/assignor.h"

namespace millrace::connect {
namespace {

size_t tasks_of_connector(const TaskSet& tasks, const std::string& connector) {
  return static_cast<size_t>(
      std::distance(tasks.lower_bound({connector, 0}), tasks.upper_bound({connector, INT32_MAX})));
}

/// Among equally loaded members the one with the fewest tasks of the connector, so that each connector is spread.
TaskSet& least_loaded(std::vector<TaskSet>& loads, const std::string& connector) {
  return *std::ranges::min_element(loads, {}, [&](const TaskSet& tasks) {
    return std::pair(tasks.size(), tasks_of_connector(tasks, connector));
  });
}

void balance_loads(std::vector<TaskSet>& loads) {
  while (true) {
    TaskSet& most = *std::ranges::max_element(loads, {}, &TaskSet::size);
    TaskSet& least = *std::ranges::min_element(loads, {}, &TaskSet::size);
    if (most.size() <= least.size() + 1) return;
    std::map<std::string_view, int64_t> surplus;
    for (const TaskId& id : most) ++surplus[id.connector];
    for (const TaskId& id : least) --surplus[id.connector];
    const std::string connector(
        std::ranges::max_element(surplus, {}, [](const auto& s) { return s.second; })->first);
    least.insert(most.extract(std::prev(most.upper_bound({connector, INT32_MAX}))));
  }
}

}  // namespace

Assignment assign_tasks(std::span<const GroupMember> members, const TaskSet& wanted,
                        const Placement& previous, int64_t now_ms, int64_t delay_ms) {
  ASSERT(!members.empty());
  Assignment out{std::vector<TaskSet>(members.size())};
  TaskSet free = wanted;
  for (size_t i = 0; i < members.size(); ++i) {
    for (const TaskId& id : members[i].assigned) out.tasks[i].insert(free.extract(id));
  }
  for (const auto& [id, worker] : previous.workers) {
    if (!free.contains(id)) continue;
    const auto member = std::ranges::find(members, worker, &GroupMember::worker);
    const int64_t until_ms =
        previous.awaited.contains(worker) ? previous.awaited.at(worker) : now_ms + delay_ms;
    if (member != members.end()) {
      out.tasks[static_cast<size_t>(member - members.begin())].insert(free.extract(id));
    } else if (now_ms < until_ms) {
      out.placement.awaited[worker] = until_ms;
      out.placement.workers[id] = worker;
      free.erase(id);
    }
  }
  for (const TaskId& id : free) least_loaded(out.tasks, id.connector).insert(id);
  balance_loads(out.tasks);

  // That is the goal. A task that another member may still run is withheld, and the placement keeps its destination.
  for (size_t i = 0; i < members.size(); ++i) {
    for (const TaskId& id : out.tasks[i]) out.placement.workers[id] = members[i].worker;
    for (size_t other = 0; other < members.size(); ++other) {
      if (other == i) continue;
      std::erase_if(out.tasks[i], [&](const TaskId& id) {
        return members[other].assigned.contains(id) || members[other].stopping.contains(id);
      });
    }
  }
  return out;
}

}  // namespace millrace::connect
