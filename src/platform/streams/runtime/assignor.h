// Decides which thread of which instance runs each task. A pure function, which the group's leader calls.
//
// Tasks stay where they are unless a move improves the balance. Instances get equal shares of all tasks and of
// those of each sub-topology. A task with state moves only after its new instance has caught up as a standby
// (KIP-441); that instance then starts another rebalance.
#pragma once

#include <set>
#include <vector>

#include "platform/streams/runtime/task_id.h"

namespace millrace::streams {

using TaskIds = std::set<TaskId>;

/// What a member of the group, which is one thread, has now.
struct MemberHoldings {
  std::string instance{};  ///< equal for the threads of one process
  TaskIds active{};
  TaskIds caught_up{};  ///< standbys within acceptable.recovery.lag
  TaskIds stored{};     ///< the instance has some state
};

struct MemberTasks {
  TaskIds active{};
  TaskIds standby{};
  TaskIds warming_up{};  ///< the standbys that are meant to become active
  bool operator==(const MemberTasks&) const = default;
};

/// One result for each of `members`, which must not be empty. Each of `tasks` is active exactly once. Those that
/// are `stateful` get `standbys` standbys on other instances, as far as there are any.
std::vector<MemberTasks> assign_tasks(const TaskIds& tasks, const TaskIds& stateful, size_t standbys,
                                      const std::vector<MemberHoldings>& members);

}  // namespace millrace::streams
