#include "link/client_traffic.h"

#include <deque>

#include "support/catch.h"

namespace millrace::link {
namespace {

Uuid counted_topic(uint8_t number) {
  Uuid id;
  id.bytes[0] = number;
  return id;
}

TEST_CASE("a steady client has its rate at every moment, and none after it stops") {
  ClientTraffic traffic(std::make_shared<std::atomic<int64_t>>(0), 0);
  for (int64_t ms = 0; ms < 30'000; ms += 10) {
    if (ms >= 5'000) REQUIRE(traffic.rate(traffic.topics()[0].produced_bytes, ms) == 100'000);
    traffic.on_request("app", ms);
    traffic.on_produced(counted_topic(1), 1'000, 1);
  }
  CHECK(traffic.rate(traffic.requests(), 30'000) == 100);
  CHECK(traffic.rate(traffic.requests(), 35'000) == 0);
}

TEST_CASE("100,000 clients share a bounded number of topic counters, and lose no bytes") {
  const auto supply = std::make_shared<std::atomic<int64_t>>(1'000);
  std::deque<ClientTraffic> clients;
  size_t counters = 0;
  uint64_t bytes = 0;
  for (int i = 0; i < 100'000; ++i) {
    ClientTraffic& client = clients.emplace_back(supply, 0);
    for (uint8_t topic = 1; topic <= 8; ++topic) client.on_fetched(counted_topic(topic), 1);
    counters += client.topics().size();
    for (const auto& topic : client.topics()) bytes += topic.fetched_bytes.present;
  }
  CHECK(counters <= 100'000 * (ClientTraffic::kOwnTopics + 1) + 1'000);
  CHECK(bytes == 800'000);
  clients.front().on_request(std::string(30'000, 'x'), ClientTraffic::kTopicKeptMs);
  CHECK((clients.front().topics().empty() && clients.front().client_id().size() <= 256));
  clients.clear();
  CHECK(*supply == 1'000);
}

}  // namespace
}  // namespace millrace::link
