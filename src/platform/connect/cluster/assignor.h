// Divides the tasks among the workers of a group, incrementally (KIP-415): a task stays where it runs unless the
// numbers differ by more than one, and a task that moves gets its new worker only after the old one has stopped it.
#pragma once

#include "platform/connect/store/status_store.h"

namespace millrace::connect {

using TaskSet = std::set<TaskId>;

/// What a worker reports when it joins.
struct GroupMember {
  std::string worker;  ///< host:port; the same after a restart
  TaskSet assigned{};
  TaskSet stopping{};  ///< no longer assigned, and not ended yet
};

/// What every member remembers of a rebalance, so that the next leader knows it.
struct Placement {
  std::map<TaskId, std::string> workers{};
  /// Workers that have left, with the Unix time in milliseconds until which their tasks wait for them.
  std::map<std::string, int64_t> awaited{};
};

struct Assignment {
  std::vector<TaskSet> tasks;  ///< for each member
  Placement placement{};
};

/// `members` is not empty (asserted). A member that loses a task must join again when it has ended.
Assignment assign_tasks(std::span<const GroupMember> members, const TaskSet& wanted,
                        const Placement& previous, int64_t now_ms, int64_t delay_ms);

}  // namespace millrace::connect
