// A client leaves a broker that is paused or cut off, and stays with one that is only slow. Times are virtual.
#include "support/catch.h"
#include "unit/client/fake_cluster.h"
#include "wire/messages/create_topics.h"
#include "wire/messages/describe_log_dirs.h"
#include "wire/messages/fetch.h"
#include "wire/messages/list_offsets.h"

namespace millrace::client::testing {
namespace {

constexpr int64_t kMoveMs = 2'000;

// Three brokers. Broker 1 leads t-0, and is the controller and the first bootstrap address.
struct FaultRig {
  VirtualLoop loop;
  FakeCluster cluster{loop, 3};
  Client client;
  std::vector<int> served;  // the brokers that have answered the test's requests

  explicit FaultRig(std::vector<io::Endpoint> bootstrap = {{"broker-1", 9092}})
      : client(loop, cluster, loop, {.bootstrap = std::move(bootstrap)}) {
    cluster.add_topic("t", {1, 2});
    serve<wire::ListOffsetsRequest>();
    serve<wire::CreateTopicsRequest>();
    serve<wire::DescribeLogDirsRequest>();
  }

  template <class Request>
  void serve() {
    cluster.on<Request>([this](int broker, const Request&) {
      served.push_back(broker);
      return typename Request::Response();
    });
  }

  /// The outcome is empty until the call has ended.
  template <class Request>
  std::shared_ptr<std::optional<ErrorCode>> start(Target target, CallOptions options = {},
                                                  Request request = {}) {
    auto outcome = std::make_shared<std::optional<ErrorCode>>();
    client.call<Request>(std::move(target), std::move(request), options, nullptr,
                         [outcome](const auto& response) { *outcome = response.code(); });
    return outcome;
  }

  /// The broker that has served the request within kMoveMs, or -1.
  template <class Request>
  int server_of(Target target, CallOptions options = {}) {
    const auto outcome = start<Request>(std::move(target), options);
    loop.run(kMoveMs);
    return *outcome == ErrorCode::none ? served.back() : -1;
  }
  int leader() { return server_of<wire::ListOffsetsRequest>(Target::leader("t", 0)); }
};

TEST_CASE("a new client passes over paused bootstrap brokers") {
  FaultRig rig({{"broker-1", 9092}, {"broker-2", 9092}, {"broker-3", 9092}});
  rig.cluster.pause(1);
  rig.cluster.pause(2);
  CHECK(rig.server_of<wire::DescribeLogDirsRequest>(Target::any()) == 3);
}

TEST_CASE("a client that knows only a cut-off broker finds the others") {
  FaultRig rig;
  rig.cluster.isolate(1);
  rig.cluster.fence(1, 3);
  CHECK(rig.server_of<wire::DescribeLogDirsRequest>(Target::any()) == 2);
  CHECK(rig.leader() == 3);
}

TEST_CASE("a cut-off broker that looks healthy is left when errors repeat") {
  FaultRig rig;
  rig.cluster.isolate(1, false);
  rig.cluster.fence(1, 3);
  CHECK(rig.leader() == 3);
}

TEST_CASE("a cut-off broker is used if no other one answers") {
  FaultRig rig;
  rig.cluster.isolate(1);
  rig.cluster.pause(2);
  rig.cluster.pause(3);
  CHECK(rig.server_of<wire::DescribeLogDirsRequest>(Target::any()) == 1);
}

TEST_CASE("a read that a paused broker has got goes to another broker") {
  FaultRig rig;
  (void)rig.start<wire::DescribeLogDirsRequest>(Target::any());
  rig.loop.run(100);
  rig.cluster.pause(1);
  CHECK(rig.server_of<wire::DescribeLogDirsRequest>(Target::any()) == 2);
  CHECK(rig.cluster.count(wire::ApiKey::describe_log_dirs) == 3);
}

TEST_CASE("a change is not sent to a controller that was paused a while ago") {
  FaultRig rig;
  REQUIRE(rig.server_of<wire::CreateTopicsRequest>(Target::controller()) == 1);
  rig.cluster.pause(1);
  CHECK(rig.server_of<wire::CreateTopicsRequest>(Target::controller(), {.repeat_after_loss = false}) == 2);
  CHECK(rig.cluster.count(wire::ApiKey::create_topics) == 2);
}

TEST_CASE("a paused leader keeps its requests until the cluster has fenced it") {
  FaultRig rig;
  REQUIRE(rig.leader() == 1);
  rig.cluster.pause(1);
  const auto repeated = rig.start<wire::ListOffsetsRequest>(Target::leader("t", 0));
  const auto single =
      rig.start<wire::ListOffsetsRequest>(Target::leader("t", 0), {.repeat_after_loss = false});
  const auto connecting = rig.start<wire::ListOffsetsRequest>(Target::leader("t", 0, Purpose::fetch));
  const auto only_there = rig.start<wire::DescribeLogDirsRequest>(Target::broker(1));
  rig.loop.run(10'000);
  CHECK_FALSE((*repeated || *single || *connecting || *only_there));
  CHECK(rig.cluster.count(wire::ApiKey::list_offsets) == 3);

  rig.cluster.fence(1, 3);
  rig.loop.run(kMoveMs);
  CHECK(*repeated == ErrorCode::none);
  CHECK(*connecting == ErrorCode::none);
  CHECK(*single == ErrorCode::timed_out);
  CHECK(*only_there == ErrorCode::timed_out);
  CHECK(rig.served == std::vector{1, 3, 3});
}

TEST_CASE("a leader that was paused and replaced while the client was idle is left") {
  FaultRig rig;
  REQUIRE(rig.leader() == 1);
  rig.cluster.pause(1);
  rig.cluster.fence(1, 3);
  rig.loop.run(60'000);
  CHECK(rig.leader() == 3);
}

TEST_CASE("a broker that was fenced while a probe was connecting is used again") {
  FaultRig rig;
  REQUIRE(rig.leader() == 1);
  rig.cluster.delay_connections(1, 4'000);
  rig.cluster.drop_connections();
  const auto outcome = rig.start<wire::ListOffsetsRequest>(Target::leader("t", 0));
  rig.cluster.fence(1, 3);
  rig.loop.run(60'000);
  REQUIRE(*outcome == ErrorCode::none);
  REQUIRE(rig.served.back() == 3);

  rig.cluster.pause(2);
  rig.cluster.pause(3);
  CHECK(rig.server_of<wire::DescribeLogDirsRequest>(Target::any()) == 1);
}

TEST_CASE("a healthy broker may take its time") {
  FaultRig rig;
  rig.cluster.no_answer<wire::DescribeLogDirsRequest>();
  const auto outcome = rig.start<wire::DescribeLogDirsRequest>(Target::any());
  rig.loop.run(20'000);
  CHECK_FALSE(*outcome);
  CHECK(rig.cluster.count(wire::ApiKey::describe_log_dirs) == 1);
}

TEST_CASE("a fetch causes no probe while it may wait") {
  FaultRig rig;
  rig.cluster.no_answer<wire::FetchRequest>();
  REQUIRE(rig.leader() == 1);
  const size_t before = rig.cluster.count(wire::ApiKey::metadata);
  wire::FetchRequest request;
  request.max_wait_ms = 5'000;
  (void)rig.start(Target::broker(1, Purpose::fetch), {}, request);
  rig.loop.run(5'000);
  CHECK(rig.cluster.count(wire::ApiKey::metadata) == before);
  rig.loop.run(kMoveMs);
  CHECK(rig.cluster.count(wire::ApiKey::metadata) > before);
}

}  // namespace
}  // namespace millrace::client::testing
