// A broker with outdated metadata may ask a leader that was replaced and does not know it yet. Such a cut must not count.
#include "broker/backup/cut_run.h"

#include "broker/quorum/peers.h"
#include "broker/request/view_publisher.h"
#include "broker_rig.h"
#include "meta/coordinator_topics.h"

namespace millrace::broker {
namespace {

/// Broker 1 believes that it leads the only partitions of `orders` and of the transaction log, and both are empty.
struct CutRig : test_rig::BrokerRig {
  const Uuid transactions{{8}};
  const BrokerEnvironment env = environment();
  const BrokerConfig settings = config();
  ViewPublisher views{[] {}};
  Peers peers{{&loop, &connects, &clock, Trace()}, BrokerId(1)};
  std::vector<meta::Record> unseen;  // what the broker learns with the controller's answer
  bool is_reconciled = true;
  const BackupContext backup{env,
                             settings,
                             views,
                             context.controller(),
                             peers,
                             [this](const tier::CutMessage& request) { return answer_as_leader(request); },
                             [this](const control::CommitPoints&) {
                               records.append_range(std::exchange(unseen, {}));
                               views.publish(view());
                               return tier::Callback<>([](const tier::Done<void>& done) { done({}); });
                             }};

  CutRig() {
    add_partition(1);
    const meta::Partition led = std::get<meta::PartitionRecord>(records.back()).state;
    records.emplace_back(meta::TopicRecord{std::string(meta::kTransactionsTopic), transactions});
    records.emplace_back(meta::PartitionRecord{transactions, PartitionId(0), led});
    views.publish(view());
  }
  tier::CutMessage answer_as_leader(const tier::CutMessage& request) const {
    tier::CutMessage reply{request.step};
    if (request.step == tier::CutMessage::Step::reconcile && !is_reconciled) return reply;
    if (request.step == tier::CutMessage::Step::upload) return reply;
    const Uuid& asked_for = request.step == tier::CutMessage::Step::hold ? transactions : topic;
    reply.positions[{asked_for, PartitionId(0)}].cut.leader_epoch = LeaderEpoch(1);
    return reply;
  }
  /// Why a cut through the whole cluster fails; empty if it succeeds.
  std::string failure_of_cut() {
    std::optional<std::string> failure;
    loop.in_tick([&] {
      tier::spawn(make_cut(backup, {{}, clock.now().mono_ms + 1'000}),
                  [&](const Result<ClusterCut>& cut) { failure = cut ? "" : cut.error().message; });
    });
    loop.advance(2'000);
    REQUIRE(failure);
    return *failure;
  }
};

TEST_CASE("cut: it counts if only its in-sync replicas have changed", "[backup]") {
  CutRig rig;
  rig.unseen = {meta::PartitionChangeRecord{
      .topic_id = rig.topic, .partition = PartitionId(0), .isr = std::vector{BrokerId(1), BrokerId(2)}}};
  CHECK(rig.failure_of_cut().empty());
}

TEST_CASE("cut: it does not count if a leader or a coordinator was replaced", "[backup]") {
  CutRig rig;
  const bool of_coordinator = GENERATE(false, true);
  rig.unseen = {meta::PartitionChangeRecord{of_coordinator ? rig.transactions : rig.topic, PartitionId(0),
                                            BrokerId(2)}};
  CHECK(rig.failure_of_cut() == fmt::format("the leader of {}-0 has changed during the cut",
                                            of_coordinator ? meta::kTransactionsTopic : "orders"));
}

TEST_CASE("cut: it waits until the leaders have compared their state with the store", "[backup]") {
  CutRig rig;
  rig.is_reconciled = false;
  CHECK(rig.failure_of_cut() == "the leader of orders-0 has not read its manifest yet");
  rig.loop.in_tick([&] { rig.loop.call_after(500, [&] { rig.is_reconciled = true; }); });
  CHECK(rig.failure_of_cut().empty());
}

TEST_CASE("cut: it does not count if it lacks a new topic or partition", "[backup]") {
  CutRig rig;
  const meta::Partition led = *rig.views.image().partition(rig.topic, PartitionId(0));
  SECTION("a topic") {
    rig.unseen = {meta::TopicRecord{"bills", Uuid{{9}}},
                  meta::PartitionRecord{Uuid{{9}}, PartitionId(0), led}};
    CHECK(rig.failure_of_cut() == "partitions of bills were created during the cut");
  }
  SECTION("a partition") {
    rig.unseen = {meta::PartitionRecord{rig.topic, PartitionId(1), led}};
    CHECK(rig.failure_of_cut() == "partitions of orders were created during the cut");
  }
}

TEST_CASE("cut: a state counts when it has the records of the cut, from the cut's start on", "[backup]") {
  CutRig rig;
  const tier::CutPosition position{Offset(4), {Offset(8), Offset(10), LeaderEpoch(1), LeaderEpoch(1)}};
  const auto verdict = [&](int64_t start, int64_t end, int64_t compacted_end, const char* manifest = "m") {
    meta::Image image = rig.views.image();
    const meta::TierState state{.manifest = {manifest},
                                .start = Offset(start),
                                .end = Offset(end),
                                .epochs = {{LeaderEpoch(1), Offset(0)}},
                                .compacted_end = Offset(compacted_end)};
    REQUIRE(image.apply(meta::TierRecord{rig.topic, PartitionId(0), state}).ok());
    const auto taken = state_at_cut(image, {rig.topic, PartitionId(0)}, position);
    return !taken    ? "never"
           : !*taken ? "later"
                     : fmt::format("{} to {}", (*taken)->start.v, (*taken)->cut->end.v);
  };
  CHECK(verdict(0, 9, 0) == "later");
  CHECK(verdict(0, 12, 8) == "4 to 10");
  CHECK(verdict(0, 12, 9) == "never");
  CHECK(verdict(12, 9, 0) == "later");
  CHECK(verdict(12, 12, 0) == "4 to 10");
  CHECK(verdict(12, 12, 0, "") == "never");
}

}  // namespace
}  // namespace millrace::broker
