// Requests of a broker to itself and to other brokers.
#include "broker/request/broker_requests.h"

#include "led_partitions_rig.h"
#include "support/scripted_stream.h"
#include "wire/messages/write_txn_markers.h"

namespace millrace::broker {
namespace {

struct RequestsRig : test_rig::LedPartitionsRig {
  std::vector<Result<wire::WriteTxnMarkersResponse>> answers;

  RequestsRig() : LedPartitionsRig(2, {1, 2}) {}
  void send_marker(int to) {
    wire::WriteTxnMarkersRequest request;
    request.markers.emplace_back().topics.push_back({"orders", {0, 1}, {}});
    loop.in_tick([&] {
      requests_of(broker.loop_state(0))
          .send(BrokerId(to), 2, request, 5'000,
                [this](Result<wire::WriteTxnMarkersResponse> r) { answers.push_back(std::move(r)); });
    });
    loop.settle();
  }
};

TEST_CASE("a broker writes its own markers without a socket; a slow partition fails alone") {
  RequestsRig r;
  r.send_marker(1);
  r.run_disks();
  r.follower_has(Offset(1));  // in partition 0 only
  CHECK(r.answers.empty());
  r.loop.advance(2'000);
  r.loop.settle();
  REQUIRE(r.answers.size() == 1);
  const auto& partitions = r.answers[0]->markers.at(0).topics.at(0).partitions;
  CHECK(partitions.at(0).error_code == 0);
  CHECK(error_from_wire(partitions.at(1).error_code) == ErrorCode::request_timed_out);
  CHECK(r.connects.attempts.empty());
}

TEST_CASE("requests to another broker do not wait for each other, and each ends once") {
  RequestsRig r;
  for (size_t i = 0; i <= BrokerRequests::kConnectionsMax; ++i) r.send_marker(2);
  REQUIRE(r.connects.attempts.size() == BrokerRequests::kConnectionsMax);
  CHECK(r.connects.attempts[1].to.port == 9093);
  const auto peer = std::make_shared<test::ScriptedPeer>(r.loop);
  r.loop.in_tick([&] {
    r.connects.attempts[1].done(peer->stream());
    peer->feed(Bytes{0, 0, 0, 10, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0});  // to ApiVersions
    peer->feed(Bytes{0, 0, 0, 7, 0, 0, 0, 2, 0, 1, 0});            // a response without markers
  });
  r.send_marker(9);
  REQUIRE(r.answers.size() == 2);
  CHECK(r.answers[0].ok());
  CHECK(r.answers[1].code() == ErrorCode::broker_not_available);
  r.send_marker(2);
  CHECK(peer->sends == 3);
  r.loop.advance(5'000);
  r.loop.settle();
  CHECK(r.answers.size() == BrokerRequests::kConnectionsMax + 3);
  CHECK(r.answers.back().code() == ErrorCode::timed_out);
}

}  // namespace
}  // namespace millrace::broker
