// The sticky task assignor of streams groups (KIP-1071), a pure function. A member is one stream thread; the members of one process share their state directory. The goals, the most important first:
//
// 1. The members' numbers of active tasks differ by at most one. The larger shares are spread over the processes.
// 2. A process has at most one copy of a task, active or standby.
// 3. A standby task is in other racks than the task's other copies.
// 4. A task stays with its member. If it must move, it goes to a process that has its state.
// 5. The tasks of each subtopology, and the standby tasks, are spread over the members.
#pragma once

#include <string>
#include <vector>

#include "group/streams/streams_topology.h"

namespace millrace::group {

struct TaskCandidate {
  std::string process_id;
  Tasks previous{};                  // may include tasks that no longer exist
  std::vector<std::string> racks{};  // the values of the group's rack tags; equally many for all members
};

/// The tasks of each member, in the order of `members`. Each stateful task gets `standby_replicas` standby copies, as far as there are processes for them.
std::vector<Tasks> assign_tasks(const TaskLayout& layout, const std::vector<TaskCandidate>& members,
                                size_t standby_replicas);

}  // namespace millrace::group
