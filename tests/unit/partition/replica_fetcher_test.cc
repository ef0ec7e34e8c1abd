// The fetch session of a follower, against a leader that the test plays.
#include "partition/replication/replica_fetcher.h"

#include "base/binary/endian.h"
#include "support/asked_network.h"
#include "support/partition_rig.h"
#include "support/scripted_stream.h"
#include "wire/headers.h"

namespace millrace::partition {
namespace {

constexpr int32_t kSessionId = 7;

struct FetcherRig : rig::Rig {
  struct Asked {
    wire::RequestHeader header;
    wire::FetchRequest request;
  };

  test::AskedNetwork network;
  std::shared_ptr<test::ScriptedPeer> leader = std::make_shared<test::ScriptedPeer>(loop);
  std::shared_ptr<ReplicaFetcher> fetcher;

  FetcherRig() {
    open();
    ReplicaFetcher::Environment environment;
    environment.loop = &loop;
    environment.network = &network;
    environment.disk = &disk;
    environment.clock = &clock;
    environment.self = self;
    fetcher = std::make_shared<ReplicaFetcher>(environment, BrokerId(2), io::Endpoint{"192.0.2.2", 7000},
                                               ReplicaFetcher::Settings());
    follow_in_new_epoch();
    REQUIRE(network.attempts.size() == 1);
    loop.in_tick([&] { network.attempts.front().done(leader->stream()); });
    network.attempts.clear();
    loop.settle();
    answer(next_request(), {});  // the greeting, whose answer is not read
  }
  ~FetcherRig() {
    fetcher->close();
    loop.settle();
  }

  void follow_in_new_epoch() {
    partition->follow(LeaderEpoch(++followed_epoch), BrokerId(2));
    fetcher->follow(partition);
    loop.settle();
  }

  Asked next_request() {
    Bytes& sent = leader->sent;
    REQUIRE(sent.size() > sizeof(int32_t));
    const auto end = sent.begin() + sizeof(int32_t) + load_be<int32_t>(sent.data());
    Bytes frame(sent.begin() + sizeof(int32_t), end);
    sent.erase(sent.begin(), end);
    wire::Reader reader(frame);
    Asked asked{wire::decode_request_header(reader).value(), {}};
    if (wire::api_key(asked.header) == wire::ApiKey::fetch)
      REQUIRE(decode(reader, asked.header.request_api_version, asked.request).ok());
    return asked;
  }

  void answer(const Asked& asked, const wire::FetchResponse& response) {
    const int16_t version = asked.header.request_api_version;
    wire::Writer writer;
    wire::encode_response_header(writer, wire::api_key(asked.header), version, asked.header.correlation_id);
    if (wire::api_key(asked.header) == wire::ApiKey::fetch) encode(writer, version, response);
    loop.in_tick([&] { leader->feed(writer.take_framed().flatten()); });
    loop.settle();
  }
};

wire::FetchResponse answer_without_records() {
  wire::FetchResponse response;
  response.session_id = kSessionId;
  response.responses.emplace_back().partitions.emplace_back().log_start_offset = 0;
  return response;
}

// The leader does not repeat a log start within a session, and the follower needs it to join the ISR.
TEST_CASE("a follower that drops an answer begins a new fetch session", "[fetcher]") {
  FetcherRig r;
  r.answer(r.next_request(), answer_without_records());
  const FetcherRig::Asked parked = r.next_request();
  REQUIRE(parked.request.session_id == kSessionId);
  REQUIRE(parked.request.session_epoch == 1);

  r.follow_in_new_epoch();
  REQUIRE(r.next_request().request.session_epoch == -1);  // it only ends the wait of the parked fetch
  r.answer(parked, answer_without_records());
  const FetcherRig::Asked next = r.next_request();
  CHECK(next.request.session_epoch == 0);
  CHECK(next.request.topics.size() == 1);
}

}  // namespace
}  // namespace millrace::partition
