// Requests for partitions whose log is at rest: files are opened on the pool, never on a data loop.
#include "broker_rig.h"
#include "support/partition_rig.h"
#include "wire/messages/fetch.h"
#include "wire/messages/offset_for_leader_epoch.h"

namespace millrace::broker {
namespace {

constexpr int kOldEpoch = 5;  // of the records; the partition is led in the next one
constexpr int kRestingBatches = 3;

struct RestingLogsRig : test_rig::BrokerRig {
  partition::rig::Rig door;
  std::string opened_on_a_loop;

  RestingLogsRig() {
    add_partition(1, kOldEpoch + 2);
    door.lead();
    for (int i = 0; i < kRestingBatches; ++i) (void)door.append();
    REQUIRE(door.partition->lead({LeaderEpoch(kOldEpoch + 1), {BrokerId(1)}, 1}).ok());
    (void)door.append();
    door.run_all();
    for (int i = 0; i < 2; ++i) door.partition->keep_house(door.clock.now());
    REQUIRE(door.partition->resting().has_value());
    REQUIRE(door.partition->lead({LeaderEpoch(kOldEpoch + 2), {BrokerId(1)}, 1}).ok());
    auto hosted = std::make_shared<HostedTopic>();
    hosted->id = topic;
    hosted->partitions.push_back(door.partition);
    auto v = view();
    v->hosted.insert_or_assign(topic, std::move(hosted));
    show(v);
    door.files.fault = [this](test::DiskOp op, const std::string& path) {
      if (op == test::DiskOp::open && !files.in_pool && !in_partition_pool) opened_on_a_loop = path;
      return ErrorCode::none;
    };
  }
  bool in_partition_pool = false;  // that of the partition's own disk
};

}  // namespace

TEST_CASE("where an old epoch of a log at rest ends is looked up on the pool", "[resting]") {
  RestingLogsRig r;
  wire::OffsetForLeaderEpochRequest request;
  auto& t = request.topics.emplace_back();
  t.topic = "orders";
  auto& p = t.partitions.emplace_back();
  p.current_leader_epoch = kOldEpoch + 2;
  SECTION("of its last records nothing has to be looked up") {
    p.leader_epoch = kOldEpoch + 1;
    const auto answer = r.ask(std::move(request), 4);
    REQUIRE(answer->has_value());
    CHECK((*answer)->topics.at(0).partitions.at(0).end_offset == kRestingBatches + 1);
    CHECK(r.door.partition->resting().has_value());
  }
  SECTION("of older ones") {
    p.leader_epoch = kOldEpoch;
    const auto answer = r.ask(std::move(request), 4);
    r.loop.settle();
    REQUIRE(answer->has_value());
    CHECK((*answer)->topics.at(0).partitions.at(0).error_code == 0);
    CHECK((*answer)->topics.at(0).partitions.at(0).end_offset == kRestingBatches);
  }
  CHECK(r.opened_on_a_loop == "");
}

TEST_CASE("a consumer that names an old epoch is answered from a log at rest", "[resting]") {
  RestingLogsRig r;
  wire::FetchRequest request;
  request.max_wait_ms = 500;
  request.min_bytes = 1;
  request.max_bytes = 1 << 20;
  request.session_epoch = -1;
  auto& t = request.topics.emplace_back();
  t.topic = "orders";
  auto& p = t.partitions.emplace_back();
  p.fetch_offset = 1;
  p.last_fetched_epoch = kOldEpoch;
  p.partition_max_bytes = 1 << 20;
  const auto answer = r.ask(std::move(request), 12);
  r.loop.settle();
  REQUIRE(answer->has_value());
  const auto& read = (*answer)->responses.at(0).partitions.at(0);
  CHECK(read.error_code == 0);
  CHECK(read.records.view.size() > 0);
  CHECK(r.opened_on_a_loop == "");
}

TEST_CASE("the first fetch of another replica has a log at rest opened on the pool", "[resting]") {
  RestingLogsRig r;
  r.connection->listener = test_rig::kInternal;
  partition::Partition::Leadership both;
  both.epoch = LeaderEpoch(kOldEpoch + 2);
  both.isr = {BrokerId(1)};
  both.replicas = 2;
  both.partition_epoch = 1;
  both.brokers = {{BrokerId(1), BrokerEpoch(11), true}, {BrokerId(2), BrokerEpoch(12), true}};
  REQUIRE(r.door.partition->as_leader().on_assignment(both));
  const auto fetch = [&] {
    wire::FetchRequest request;
    request.replica_state.replica_id = 2;
    request.replica_state.replica_epoch = 12;
    request.max_bytes = 1 << 20;
    request.session_epoch = -1;
    request.topics.emplace_back().topic_id = r.topic;
    auto& p = request.topics.front().partitions.emplace_back();
    p.current_leader_epoch = kOldEpoch + 2;
    p.partition_max_bytes = 1 << 20;
    const auto answer = r.ask(std::move(request), 17);
    r.loop.settle();
    REQUIRE(answer->has_value());
    return static_cast<ErrorCode>((*answer)->responses.at(0).partitions.at(0).error_code);
  };
  CHECK(fetch() == ErrorCode::not_leader_or_follower);  // asked again a moment later
  CHECK(r.opened_on_a_loop == "");
  r.in_partition_pool = true;
  r.door.run_all();
  r.in_partition_pool = false;
  r.loop.settle();
  CHECK(r.door.partition->resting() == std::nullopt);
  CHECK(fetch() == ErrorCode::none);
}

}  // namespace millrace::broker
