#include "group/consumer/assignors.h"

#include <algorithm>
#include <random>

#include "group/consumer/balance.h"
#include "unit/group/consumer_rig.h"

namespace millrace::group::testing {

TEST_CASE("assignors: random pools are balanced, and a second run moves nothing") {
  std::mt19937 random(1);
  for (int run = 0; run < 300; ++run) {
    INFO("run " << run);
    std::vector<RackSet> racks(1 + random() % 8, kAnyRack);
    if (run % 2 == 0) std::generate(racks.begin(), racks.end(), [&] { return RackSet{1} << random() % 3; });
    std::vector<BalancePool> pools(1 + random() % 4);
    for (BalancePool& pool : pools) {
      for (size_t m = 0; m < racks.size(); ++m) {
        if (random() % 2 == 0 || (m + 1 == racks.size() && pool.members.empty())) pool.members.push_back(m);
      }
      pool.units.resize(random() % 30);
      for (BalanceUnit& unit : pool.units) unit = {random() % 10, 1 + random() % 7};
    }
    balance(pools, racks);
    std::vector<size_t> loads(racks.size());
    for (const BalancePool& pool : pools) {
      for (const BalanceUnit& unit : pool.units) ++loads.at(unit.owner);
    }
    std::vector<BalancePool> again = pools;
    balance(again, racks);
    for (size_t i = 0; i < pools.size(); ++i) {
      size_t least = SIZE_MAX;
      for (const size_t m : pools[i].members) least = std::min(least, loads[m]);
      for (size_t u = 0; u < pools[i].units.size(); ++u) {
        const size_t owner = pools[i].units[u].owner;
        REQUIRE((std::ranges::contains(pools[i].members, owner) && loads[owner] <= least + 1));
        REQUIRE(again[i].units[u].owner == owner);
      }
    }
  }
}

TEST_CASE_METHOD(ConsumerRig, "assignors: uniform moves only what a new member gets") {
  add_topic("u", 6);
  std::vector<PartitionSet> before;
  for (size_t count = 1; count <= 13; ++count) {
    std::vector<Subscriber> members(count, {{"t", "u", "missing"}, "", {}});
    for (size_t i = 0; i < before.size(); ++i) members[i].previous = before[i];
    const std::vector<PartitionSet> after = assign_uniform(image, members);
    CHECK(after.back().size() == 12 / count);
    for (size_t i = 0; i < before.size(); ++i) CHECK(std::ranges::includes(before[i], after[i]));
    if (count == 2) CHECK(after == std::vector{all_of("t"), all_of("u")});  // as in Kafka
    before = after;
  }
}

TEST_CASE_METHOD(ConsumerRig, "assignors: range keeps equal partition numbers together") {
  const Uuid t = image.topic("t")->id;
  const Uuid u = add_topic("u", 6);
  const auto sets = assign_range(image, std::vector<Subscriber>(4, {{"t", "u"}, "", {}}));
  CHECK(sets[1] == PartitionSet{{t, 2}, {t, 3}, {u, 2}, {u, 3}});
  CHECK(sets[3] == PartitionSet{{t, 5}, {u, 5}});
}

TEST_CASE_METHOD(ConsumerRig, "assignors: members get the partitions of their racks") {
  const Uuid r = add_topic("r", 6, 3);
  const int64_t without_racks = topic_hash(image, "r");
  for (int32_t id = 0; id < 3; ++id) {
    meta::Broker broker;
    broker.id = BrokerId(id);
    broker.epoch = BrokerEpoch(id + 1);
    broker.rack = std::to_string(id);
    REQUIRE(image.apply(meta::RegisterBrokerRecord{broker}).ok());
  }
  CHECK(topic_hash(image, "r") != without_racks);
  for (const auto assign : {assign_uniform, assign_range}) {
    std::vector<Subscriber> members = {{{"r"}, "2", {}}, {{"r"}, "0", {}}, {{"r"}, "1", {}}};
    const std::vector<PartitionSet> local = {{{r, 2}, {r, 5}}, {{r, 0}, {r, 3}}, {{r, 1}, {r, 4}}};
    CHECK(assign(image, members) == local);
    members[0].rack = members[1].rack = "1";
    for (const PartitionSet& set : assign(image, members)) CHECK(set.size() == 2);
  }
}

}  // namespace millrace::group::testing
