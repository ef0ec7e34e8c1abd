#include "platform/connect/cluster/assignor.h"

#include <random>

#include "support/catch.h"

namespace millrace::connect {
namespace {

TEST_CASE("workers that come and go never share a task, and end up with equal loads") {
  for (unsigned seed = 0; seed < 200; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    std::vector<GroupMember> members{{"first"}};
    TaskSet wanted;
    Placement placement;
    const auto rebalance = [&] {
      const Assignment next = assign_tasks(members, wanted, placement, 0, 0);
      placement = next.placement;
      for (size_t i = 0; i < members.size(); ++i) {
        for (size_t other = 0; other < members.size(); ++other) {
          const auto runs_there = [&](const TaskId& id) {
            return members[other].assigned.contains(id) || members[other].stopping.contains(id) ||
                   next.tasks[other].contains(id);
          };
          if (other != i && std::ranges::any_of(next.tasks[i], runs_there)) FAIL("two workers have one task");
        }
      }
      for (size_t i = 0; i < members.size(); ++i) {
        members[i].stopping.merge(members[i].assigned);
        members[i].assigned = next.tasks[i];
        std::erase_if(members[i].stopping,
                      [&](const TaskId& id) { return next.tasks[i].contains(id) || random() % 2 == 0; });
      }
    };
    for (int step = 0; step < 20; ++step) {
      const auto choice = random() % 4;
      if (choice == 0) members.push_back({std::to_string(step)});
      if (choice == 1 && members.size() > 1)
        members.erase(members.begin() + std::ptrdiff_t(random() % members.size()));
      for (auto task = int32_t(random() % 5); choice == 2 && task >= 0; --task)
        wanted.insert({std::to_string(step), task});
      if (choice == 3 && !wanted.empty()) wanted.erase(wanted.begin());
      rebalance();
    }
    for (GroupMember& member : members) member.stopping.clear();
    rebalance();
    const std::vector<GroupMember> settled = members;
    rebalance();
    size_t total = 0;
    for (size_t i = 0; i < members.size(); ++i) {
      total += members[i].assigned.size();
      REQUIRE((members[i].assigned == settled[i].assigned));
      REQUIRE(members[i].assigned.size() - wanted.size() / members.size() <= 1);
    }
    REQUIRE(total == wanted.size());
  }
}

TEST_CASE("the tasks of a worker that has left wait until the first deadline") {
  const TaskSet wanted{{"a", 0}, {"a", 1}};
  const GroupMember stays[] = {{"stays", {{"a", 0}}}};
  Assignment next = assign_tasks(stays, wanted, {{{{"a", 0}, "stays"}, {{"a", 1}, "gone"}}}, 1000, 500);
  CHECK(next.tasks[0].size() == 1);
  next = assign_tasks(stays, wanted, next.placement, 1499, 500);
  CHECK(next.tasks[0].size() == 1);
  next = assign_tasks(stays, wanted, next.placement, 1500, 500);
  CHECK(next.tasks[0].size() == 2);
  CHECK(next.placement.awaited.empty());
}

}  // namespace
}  // namespace millrace::connect
