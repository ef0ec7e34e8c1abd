// The pure parts of the runtime. tests/e2e/sql/test_sql_failover.py runs the rest.
#include <algorithm>
#include <random>

#include "platform/streams/runtime/application_options.h"
#include "platform/streams/runtime/assignor.h"
#include "support/catch.h"

namespace millrace::streams {
namespace {

struct AssignedGroup {
  TaskIds tasks{};
  TaskIds stateful{};
  size_t standbys = 0;
  std::vector<MemberHoldings> members{};

  /// Every standby catches up afterwards. True if another rebalance follows.
  bool rebalance() {
    const std::vector<MemberTasks> shares = assign_tasks(tasks, stateful, standbys, members);
    bool again = false;
    for (const TaskId task : tasks) {
      std::set<std::string> all, ready, holders;
      std::vector<std::string> active;
      size_t copies = 0;
      for (size_t i = 0; i < members.size(); ++i) {
        const std::string& instance = members[i].instance;
        all.insert(instance);
        if (members[i].active.contains(task) || members[i].caught_up.contains(task)) ready.insert(instance);
        if (shares[i].active.contains(task)) active.push_back(instance);
        const size_t here = shares[i].active.count(task) + shares[i].standby.count(task);
        if (here > 0) holders.insert(instance);
        copies += here;
      }
      REQUIRE((active.size() == 1 && holders.size() == copies));
      if (!stateful.contains(task)) continue;
      REQUIRE((ready.empty() || ready.contains(active[0])));
      REQUIRE(copies >= std::min(all.size(), standbys + 1));
    }
    for (size_t i = 0; i < members.size(); ++i) {
      members[i].active = shares[i].active;
      members[i].caught_up = shares[i].standby;
      for (const TaskId task : stateful) {
        if (shares[i].active.contains(task) || shares[i].standby.contains(task))
          members[i].stored.insert(task);
      }
      again = again || !shares[i].warming_up.empty();
    }
    return again;
  }
};

TEST_CASE("a task with state moves to a new instance after its warm-up, one without at once") {
  const TaskIds all = {{0, 0}, {0, 1}, {1, 0}, {1, 1}};
  AssignedGroup group{all, {{1, 0}, {1, 1}}, 0, {{"old", all}, {"new"}}};
  CHECK(group.rebalance());
  CHECK(group.members[1].active == TaskIds{{0, 0}});
  CHECK_FALSE(group.rebalance());
  CHECK(group.members[1].active == TaskIds{{0, 0}, {1, 0}});
  CHECK(group.members[0].caught_up.empty());
}

TEST_CASE("after a restart of all instances, tasks return to their files") {
  const TaskIds all = {{0, 0}, {0, 1}};
  AssignedGroup group{
      all, all, 0, {{.instance = "a", .stored = {{0, 1}}}, {.instance = "b", .stored = {{0, 0}}}}};
  CHECK_FALSE(group.rebalance());
  CHECK(group.members[0].active == TaskIds{{0, 1}});
}

TEST_CASE("while instances come and go, assignments become balanced and then stay") {
  for (unsigned seed = 0; seed < 60; ++seed) {
    CAPTURE(seed);
    std::minstd_rand random(seed + 1);
    AssignedGroup group{.standbys = random() % 3};
    for (size_t sub = random() % 3 + 1; sub-- > 0;) {
      const bool stateful = random() % 4 != 0;
      for (auto p = static_cast<int32_t>(random() % 9); p >= 0; --p) {
        group.tasks.insert({sub, p});
        if (stateful) group.stateful.insert({sub, p});
      }
    }
    for (int change = 0; change < 10; ++change) {
      const std::string name = std::to_string(random() % 6);
      if (std::erase_if(group.members, [&](const auto& m) { return m.instance == name; }) == 0 ||
          group.members.empty())
        group.members.resize(group.members.size() + 1 + random() % 2, {name});
      for (int rounds = 1; group.rebalance(); ++rounds) REQUIRE(rounds < 6);
      const std::vector<MemberHoldings> settled = group.members;
      REQUIRE_FALSE(group.rebalance());
      std::map<std::string, size_t> loads;
      for (size_t i = 0; i < settled.size(); ++i) {
        REQUIRE(group.members[i].active == settled[i].active);
        loads[settled[i].instance] += settled[i].active.size();
      }
      for (const auto& [instance, load] : loads) REQUIRE(load - group.tasks.size() / loads.size() <= 1);
    }
  }
}

TEST_CASE("the options of an application have the keys of Kafka Streams") {
  const auto read = ApplicationOptions::read({{"processing.guarantee", "exactly_once_v2"},
                                              {"consumer.session.timeout.ms", "900"},
                                              {"session.timeout.ms", "5000"},
                                              {"topic.segment.ms", "7"}});
  REQUIRE(read.ok());
  CHECK(read->commit_interval_ms == 1000);
  CHECK(read->heartbeat_interval_ms == 300);
  CHECK(read->topic_configs.at("segment.ms") == "7");
  CHECK(ApplicationOptions::read({{"num.stream.threads", "0"}}).code() == ErrorCode::invalid_config);
  CHECK(ApplicationOptions::read({{"processing.guarantee", "twice"}}).code() == ErrorCode::invalid_config);
  CHECK(ApplicationOptions::knows("producer.compression.type"));
  CHECK_FALSE(ApplicationOptions::knows("commit.interval"));
}

}  // namespace
}  // namespace millrace::streams
