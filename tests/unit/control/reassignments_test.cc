#include <set>

#include "unit/control/cluster_fixture.h"

using namespace millrace;
using namespace millrace::control;

TEST_CASE("a reassignment is done when all of its target is in sync") {
  Cluster c(5);
  c.create("t", {{1, 2, 3}});
  REQUIRE(c.reassign("t", {{4, 5, 3}}).ok());
  const meta::Partition moving = c.partition("t");
  CHECK(moving.replicas == ids({4, 5, 3, 1, 2}));
  CHECK(moving.adding_replicas == ids({4, 5}));
  CHECK(moving.removing_replicas == ids({1, 2}));
  CHECK(moving.leader == BrokerId(1));
  CHECK(moving.directories.size() == 5);
  CHECK(moving.directories[0] == Cluster::directory(4));
  CHECK(moving.directories[3] == Cluster::directory(1));
  auto listed = list_reassignments(c.image(), c.controller().index(), std::nullopt);
  REQUIRE(listed.size() == 1);
  CHECK(listed[0].adding == ids({4, 5}));
  CHECK(
      list_reassignments(c.image(), c.controller().index(), {{{"t", PartitionId(0)}, {"x", PartitionId(0)}}})
          .size() == 1);

  REQUIRE(c.alter("t", 0, {1, 2, 3, 4}).outcome.ok());
  CHECK(c.partition("t").adding_replicas == ids({4, 5}));
  const AlteredPartition last = c.alter("t", 0, {1, 2, 3, 4, 5});
  CHECK(last.outcome.error == ErrorCode::new_leader_elected);
  const meta::Partition done = c.partition("t");
  CHECK(done.replicas == ids({4, 5, 3}));
  CHECK(done.isr == ids({4, 5, 3}));
  CHECK(done.leader == BrokerId(4));
  CHECK(done.leader_epoch == moving.leader_epoch + 1);
  CHECK(done.adding_replicas.empty());
  CHECK(done.removing_replicas.empty());
  CHECK(done.directories.size() == 3);
  CHECK(list_reassignments(c.image(), c.controller().index(), std::nullopt).empty());
  CHECK(c.controller().index().replicas_on(BrokerId(1)).empty());
}

TEST_CASE("replicas that are only taken away go at once, and followers learn it by the leader epoch") {
  Cluster c(3);
  c.create("t", {{1, 2, 3}});
  REQUIRE(c.reassign("t", {{1, 2}}).ok());
  CHECK(c.partition("t").replicas == ids({1, 2}));
  CHECK(c.partition("t").isr == ids({1, 2}));
  CHECK(c.partition("t").leader_epoch == LeaderEpoch(1));
  // Another order is another preferred leader, nothing else.
  REQUIRE(c.reassign("t", {{2, 1}}).ok());
  CHECK(c.partition("t").replicas == ids({2, 1}));
  CHECK(c.partition("t").leader == BrokerId(1));
  CHECK(c.partition("t").leader_epoch == LeaderEpoch(1));
  REQUIRE(c.reassign("t", {{2, 1}}).ok());
  CHECK(c.last().empty());
}

TEST_CASE("a dead broker is replaced while it is dead") {
  Cluster c(4);
  c.create("t", {{1, 2, 3}});
  c.crash(3);
  REQUIRE(c.reassign("t", {{1, 2, 4}}).ok());
  REQUIRE(c.alter("t", 0, {1, 2, 4}).outcome.ok());
  CHECK(c.partition("t").replicas == ids({1, 2, 4}));
}

TEST_CASE("a dead replica that stays holds a move up only if too few are in sync without it") {
  Cluster c(5);
  c.create("t", {{1, 2, 3}, {1, 2, 3}, {1, 2, 3}}, {{"min.insync.replicas", "2"}});
  c.crash(2);
  REQUIRE(c.reassign("t", {{4, 2, 3}}, 0).ok());
  (void)c.alter("t", 0, {1, 3, 4});
  CHECK(c.partition("t", 0).replicas == ids({4, 2, 3}));
  CHECK(c.partition("t", 0).isr == ids({4, 3}));
  // Taken away at once, 3 would leave one replica of the two that are needed.
  REQUIRE(c.reassign("t", {{1, 2}}, 1).ok());
  CHECK(c.partition("t", 1).removing_replicas == ids({3}));
  CHECK(c.partition("t", 1).isr == ids({1, 3}));
  (void)c.restart(2);
  REQUIRE(c.alter("t", 1, {1, 2, 3}).outcome.ok());
  CHECK(c.partition("t", 1).replicas == ids({1, 2}));
}

TEST_CASE("a reassignment can be cancelled or replaced") {
  Cluster c(6);
  c.create("t", {{1, 2, 3}});
  CHECK(c.reassign("t", std::nullopt).error == ErrorCode::no_reassignment_in_progress);
  REQUIRE(c.reassign("t", {{4, 5, 3}}).ok());
  REQUIRE(c.alter("t", 0, {1, 2, 3, 4}).outcome.ok());
  SECTION("cancelled") {
    REQUIRE(c.reassign("t", std::nullopt).ok());
    CHECK(c.partition("t").isr == ids({3, 1, 2}));
    CHECK(c.partition("t").adding_replicas.empty());
    CHECK(c.partition("t").removing_replicas.empty());
    CHECK(c.partition("t").replicas.size() == 3);
    CHECK(c.controller().index().replicas_on(BrokerId(4)).empty());
  }
  SECTION("replaced") {
    REQUIRE(c.reassign("t", {{6, 2, 3}}).ok());
    CHECK(c.partition("t").adding_replicas == ids({6}));
    CHECK(c.partition("t").removing_replicas == ids({1}));
    CHECK(c.partition("t").isr == ids({3, 1, 2}));
    (void)c.alter("t", 0, {1, 2, 3, 6});
    CHECK(c.partition("t").replicas == ids({6, 2, 3}));
  }
  SECTION("replaced, while only what the first one added is in sync") {
    for (const int32_t gone : {1, 2, 3}) c.crash(gone);
    REQUIRE(c.partition("t").isr == ids({4}));
    REQUIRE(c.reassign("t", {{6, 2, 3}}).ok());
    CHECK(c.partition("t").leader == BrokerId(4));
    CHECK(c.partition("t").isr == ids({4}));
    CHECK(c.partition("t").removing_replicas == ids({1, 4}));
    (void)c.restart(3);
    (void)c.alter("t", 0, {3, 4, 6});
    CHECK(c.partition("t").removing_replicas == ids({1, 4}));  // the good copy on 4 stays while 2 is behind
    (void)c.restart(2);
    (void)c.alter("t", 0, {2, 3, 4, 6});
    CHECK(c.partition("t").replicas == ids({6, 2, 3}));
    CHECK(c.partition("t").isr.size() == 3);
  }
  SECTION("replaced by where it was, and what was added is all that is in sync") {
    c.create("lone", {{1}});
    REQUIRE(c.reassign("lone", {{2}}).ok());
    (void)c.alter("lone", 0, {1, 2});
    REQUIRE(c.partition("lone").replicas == ids({2}));
    REQUIRE(c.reassign("lone", {{3, 5}}).ok());
    REQUIRE(c.alter("lone", 0, {2, 3}).outcome.ok());
    c.crash(2);
    REQUIRE(c.partition("lone").isr == ids({3}));
    REQUIRE(c.reassign("lone", {{2}}).ok());
    CHECK(c.partition("lone").leader == BrokerId(3));
    CHECK(c.partition("lone").replicas == ids({2, 3}));
    (void)c.restart(2);
    (void)c.alter("lone", 0, {2, 3});
    CHECK(c.partition("lone").replicas == ids({2}));
    CHECK(c.partition("lone").leader == BrokerId(2));
  }
  SECTION("not cancelled into nothing") {
    c.crash(1);
    c.crash(2);
    c.crash(3);
    REQUIRE(c.partition("t").leader == BrokerId(4));
    REQUIRE(c.partition("t").isr == ids({4}));
    // 3 left last, from an ISR that was not larger than the minimum: it has all there is.
    CHECK(c.partition("t").elr == ids({3}));
    // But it may never come back, and 4 has the only live copy.
    CHECK(c.reassign("t", std::nullopt).error == ErrorCode::invalid_replica_assignment);
    CHECK(c.partition("t").leader == BrokerId(4));
  }
  SECTION("nor so that it depends on what a dead broker had not synced") {
    for (const char* durability : {"fsync", "replicated"}) {
      c.create(durability, {{1, 2}}, {{"durability", durability}, {"min.insync.replicas", "2"}});
      REQUIRE(c.reassign(durability, {{3, 4}}).ok());
      REQUIRE(c.alter(durability, 0, {1, 2, 3}).outcome.ok());
    }
    c.crash(1);
    c.crash(2);
    REQUIRE(c.partition("replicated").isr == ids({3}));
    REQUIRE(c.partition("replicated").elr == ids({2}));
    CHECK(c.reassign("replicated", std::nullopt).error == ErrorCode::invalid_replica_assignment);
    CHECK(c.reassign("fsync", std::nullopt).error == ErrorCode::invalid_replica_assignment);
  }
}

TEST_CASE("reassignments are refused, with the code that is true") {
  Limits limits;
  limits.partitions_per_request = 1;
  Cluster c(4, {}, limits);
  c.create("t", {{1, 2, 3}});
  CHECK(c.reassign("none", {{1}}).error == ErrorCode::unknown_topic_or_partition);
  CHECK(c.reassign("t", {{1}}, 1).error == ErrorCode::unknown_topic_or_partition);
  CHECK(c.reassign("t", std::vector<int32_t>{}).error == ErrorCode::invalid_replica_assignment);
  CHECK(c.reassign("t", {{1, 1}}).error == ErrorCode::invalid_replica_assignment);
  CHECK(c.reassign("t", {{1, 9}}).error == ErrorCode::invalid_replica_assignment);
  Reassignment narrow{{"t", PartitionId(0)}, ids({1, 2})};
  CHECK(c.run(AlterReassignments{{narrow}, false}).partitions[0].outcome.error ==
        ErrorCode::invalid_replication_factor);
  CHECK(c.last().empty());
  const auto many = c.run(AlterReassignments{{narrow, narrow}, true});
  CHECK(many.partitions[0].outcome.error == ErrorCode::policy_violation);
  Cluster d(2);
  d.create("t", {{1, 2}});
  narrow.replicas = ids({2, 1});
  const auto twice = d.run(AlterReassignments{{narrow, narrow}, true});
  CHECK(twice.partitions[0].outcome.ok());
  CHECK(twice.partitions[1].outcome.error == ErrorCode::invalid_request);
}

TEST_CASE("topics are created beside dead brokers, and deleted with replicas on them") {
  Cluster c(3);
  c.crash(3);
  NewTopic t;
  t.name = "t";
  t.partitions = 3;
  t.replication_factor = 3;
  REQUIRE(c.run(CreateTopics{{t}, false}).topics[0].outcome.ok());
  for (const meta::Partition& p : c.image().topic("t")->partitions) {
    CHECK(p.isr.size() == 2);
    CHECK(p.leader != BrokerId(3));
    CHECK(p.elr.empty());
  }
  CHECK(c.controller().index().replicas_on(BrokerId(3)).size() == 3);
  REQUIRE(c.run(DeleteTopics{{{"t", {}}}}).topics[0].outcome.ok());
  CHECK(c.controller().index().replicas_on(BrokerId(3)).empty());
  CHECK(c.controller().index().led_by(BrokerId(1)) == 0);
  (void)c.restart(3);
}
