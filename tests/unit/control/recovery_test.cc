// Unclean elections, resets, restores, and the commands that could remove a good copy.
#include <set>
#include "unit/control/cluster_fixture.h"

namespace millrace::control {
namespace {

struct Recovering : Cluster {
  /// Only broker 1 is in sync, and it is down.
  Recovering() : Cluster(4) {
    create("t", {{1, 2, 3}}, {{"min.insync.replicas", "1"}});
    REQUIRE(alter("t", 0, {1}).outcome.ok());
    crash(1);
  }

  void report(int32_t id, int32_t last_epoch, int64_t start, int64_t end,
              LogReport::State state = LogReport::State::open, int64_t epoch_start = 0) {
    BrokerHeartbeat h = beat(id);
    h.logs.emplace().push_back({key("t"), partition("t").leader_epoch, state, LeaderEpoch(last_epoch),
                                Offset(start), Offset(end), Offset(epoch_start)});
    REQUIRE(run(h).outcome.ok());
  }
  void report_lost(int32_t id) { report(id, -1, 0, 0, LogReport::State::lost); }
  ErrorCode elect(ElectionType type) {
    return run(ElectLeaders{type, {{{"t", PartitionId(0)}}}}).partitions.at(0).outcome.error;
  }
  int32_t leader() const { return partition("t").leader.v; }
};

TEST_CASE("an unclean election takes the best log") {
  Recovering c;
  c.report(2, 0, 0, 100);
  SECTION("the higher offset") {
    c.report(3, 0, 0, 101);
  }
  SECTION("the higher epoch before the higher offset") {
    c.report(3, 1, 0, 50);
  }
  SECTION("a log whose records were all deleted") {
    c.report(3, -1, 100, 100);
  }
  SECTION("an unknown log before an empty one") {
    c.report(2, -1, 0, 0);
  }
  CHECK(c.elect(ElectionType::unclean_preview) == ErrorCode::none);
  CHECK(c.leader() == -1);
  CHECK(c.elect(ElectionType::unclean) == ErrorCode::none);
  CHECK(c.leader() == 3);
  CHECK(c.partition("t").unclean_epoch == c.partition("t").leader_epoch);
  CHECK(
      *meta::decode_snapshot(meta::encode_snapshot(c.image()))->partition(c.key("t").topic, PartitionId(0)) ==
      c.partition("t"));
}

TEST_CASE("a log that an unclean election has given up does not win the next one") {
  Recovering c;
  c.report(2, 0, 0, 5);
  c.report(3, 0, 0, 5);
  REQUIRE(c.elect(ElectionType::unclean) == ErrorCode::none);
  REQUIRE(c.leader() == 2);
  const LeaderEpoch elected = c.partition("t").leader_epoch;
  c.crash(2);
  // Without new records, and each time of the replica that was not in the ISR.
  int32_t down = 2, up = 3;
  for (int more_elections = GENERATE(0, 1, 2); more_elections > 0; --more_elections) {
    c.report(up, elected.v, 0, 15, LogReport::State::open, 5);
    REQUIRE(c.elect(ElectionType::unclean) == ErrorCode::none);
    REQUIRE(c.leader() == up);
    c.restart(down);
    c.crash(up);
    std::swap(down, up);
  }
  c.restart(1);
  // This broker has the new records, and has forgotten its high watermark in a crash.
  c.report(up, elected.v, 0, 15, LogReport::State::open, 5);
  SECTION("with its higher high watermark") {
    BrokerHeartbeat h = c.beat(1);
    LogReport log{c.key("t"), c.partition("t").leader_epoch, LogReport::State::open, LeaderEpoch(0)};
    log.log_end = log.high_watermark = Offset(20);
    h.logs = {log};
    REQUIRE(c.run(h).outcome.ok());
  }
  SECTION("with its higher log start") {
    c.report(1, -1, 20, 20);
  }
  CHECK(c.elect(ElectionType::reset) == ErrorCode::invalid_request);
  CHECK(c.elect(ElectionType::unclean) == ErrorCode::none);
  CHECK(c.leader() == up);
}

TEST_CASE("an empty log does not win by an epoch in which it wrote nothing") {
  Recovering c;
  c.report(2, 2, 10, 10);
  const int64_t end = GENERATE(10, 11);
  c.report(3, 1, 0, end);
  CHECK(c.elect(ElectionType::unclean) == ErrorCode::none);
  CHECK(c.leader() == (end > 10 ? 3 : 2));
}

TEST_CASE("an unclean election waits for the reports of all live replicas") {
  Recovering c;
  c.fail_over();
  c.report(2, 0, 0, 100);
  CHECK(c.run(ElectLeaders{ElectionType::unclean, std::nullopt, true}).waits);
  CHECK(c.elect(ElectionType::unclean) == ErrorCode::request_timed_out);
  c.crash(3);
  CHECK(c.elect(ElectionType::unclean) == ErrorCode::none);
}

TEST_CASE("a partition is reset only if no live replica has records") {
  Recovering c;
  c.report_lost(2);
  c.report(3, 0, 0, 1);
  CHECK(c.elect(ElectionType::reset) == ErrorCode::invalid_request);
  c.crash(3);
  CHECK(c.elect(ElectionType::unclean) == ErrorCode::eligible_leaders_not_available);
  int32_t expected = 2;
  SECTION("on a replica that has lost its log") {}
  SECTION("on another broker") {
    c.crash(2);
    expected = 4;
  }
  CHECK(c.elect(ElectionType::reset) == ErrorCode::none);
  CHECK(c.leader() == expected);
  CHECK(c.partition("t").replicas.size() == 3);
  CHECK(c.partition("t").reset_epoch == c.partition("t").leader_epoch);
  CHECK(c.elect(ElectionType::reset) == ErrorCode::election_not_needed);
}

TEST_CASE("a last leader that has crashed without fsync yields to a log that continues its own") {
  Recovering c;

  c.crash(2);
  REQUIRE(c.run(c.registration(2)).outcome.ok());
  RegisterBroker crashed = c.registration(1);
  crashed.unsynced = {c.key("t")};
  REQUIRE(c.run(crashed).outcome.ok());
  c.report(3, 0, 0, 5);
  c.report(1, 0, 0, 10);
  CHECK(c.leader() == -1);  // broker 2 is starting

  int32_t expected = 2;
  SECTION("with more records of the same epoch") {
    c.report(2, 0, 0, 11);
  }
  SECTION("with a later epoch") {
    c.report(2, 1, 0, 11, LogReport::State::open, 10);
  }
  SECTION("but not to one that has diverged") {
    c.report(2, 1, 0, 11, LogReport::State::open, 9);
    expected = 1;
  }
  CHECK(c.leader() == expected);
}

TEST_CASE("a restored last leader is compared with all other replicas") {
  Recovering c;
  RegisterBroker restored = c.registration(1);
  restored.restored = true;
  REQUIRE(c.run(restored).outcome.ok());
  c.report(1, 0, 0, 10);
  c.report(2, 0, 0, 20);
  c.report(3, -1, 0, 0, LogReport::State::offline);
  CHECK(c.leader() == -1);
  c.report_lost(3);
  CHECK(c.leader() == 2);
}

TEST_CASE("a reset on another broker names the replaced one only once") {
  Recovering c;
  RegisterBroker restored = c.registration(1);
  restored.restored = true;
  REQUIRE(c.run(restored).outcome.ok());
  for (const int32_t broker : {1, 2, 3}) c.crash(broker);
  const Outcome reset =
      c.run(ElectLeaders{ElectionType::reset, {{{"t", PartitionId(0)}}}}).partitions.at(0).outcome;
  CAPTURE(reset.message);
  CHECK(c.leader() == 4);
  CHECK(reset.message.contains("broker 1 is down"));
  CHECK(reset.message.find("broker 1 is down") == reset.message.rfind("broker 1 is down"));
}

TEST_CASE("no move deletes a good copy and keeps an outdated one") {
  Cluster c(5);
  c.create("t", {{1, 2, 3}});
  c.crash(2);
  SECTION("a lower replication factor") {
    REQUIRE(c.reassign("t", {{1, 2}}).ok());
    CHECK(c.partition("t").replicas == ids({1, 2, 3}));
    c.restart(2);
    (void)c.alter("t", 0, {1, 2, 3});
    CHECK(c.partition("t").replicas == ids({1, 2}));
  }
  SECTION("a cancellation") {
    REQUIRE(c.reassign("t", {{1, 4, 5}}).ok());
    REQUIRE(c.alter("t", 0, {1, 3, 4}).outcome.ok());
    c.crash(3);
    CHECK(c.reassign("t", std::nullopt).error == ErrorCode::invalid_replica_assignment);
  }
}

TEST_CASE("producer ids are not repeated after a restore or by another cluster") {
  constexpr int64_t kTodayMs = 1'800'000'000'000;
  Cluster c(1);
  const auto block = [&](int64_t wall_ms, bool recorded) {
    c.fail_over();
    c.live(7, {1});
    Now now = c.now();
    now.wall_ms = wall_ms;
    auto decision = c.controller().handle(AllocateProducerIds{BrokerId(1), c.broker(1).epoch}, now);
    if (recorded) c.append(decision.records, true);
    CHECK(decision.reply.first.v < (int64_t{1} << 53));
    return decision.reply.first;
  };
  SECTION("with correct clocks") {
    (void)block(kTodayMs - 1, true);
  }
  SECTION("after a clock was years ahead") {
    (void)block(kTodayMs * 2, true);
  }
  SECTION("after a clock was beyond all bounds") {
    (void)block(INT64_MAX, true);
  }
  const ProducerId forgotten = block(kTodayMs, false);
  CHECK(std::abs(block(kTodayMs + 1, false) - forgotten) >= Controller::kProducerIdBlock);
  c.append({meta::ClusterRecord{Cluster::uuid(1), BrokerEpoch(1)}}, true);
  CHECK(std::abs(block(kTodayMs, false) - forgotten) >= Controller::kProducerIdBlock);
}

}  // namespace
}  // namespace millrace::control
