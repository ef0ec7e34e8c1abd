#include "client/admin/moves/balance_plan.h"

#include <algorithm>
#include <numeric>
#include <random>

#include "support/catch.h"

namespace millrace::client {
namespace {

size_t rack_count(const BalanceInput& input, const std::vector<int32_t>& replicas) {
  std::set<std::string> racks;
  for (const int32_t id : replicas) racks.insert(input.layout.brokers.at(id).rack);
  return racks.size();
}

/// Carries out plans until there is none, and checks each move. Returns the number of moves for each goal.
std::map<BalanceGoal, int> balance_fully(BalanceInput& input) {
  std::map<BalanceGoal, int> counts;
  for (int round = 0;; ++round) {
    REQUIRE(round < 500);
    const std::vector<BalanceMove> plan = plan_balance(input);
    if (plan.empty()) return counts;
    REQUIRE(plan.size() <= input.moves_max);
    for (const auto& [move, goal, relieved] : plan) {
      ++counts[goal];
      REQUIRE(std::set<int32_t>(move.to.begin(), move.to.end()).size() == move.from.size());
      if (input.lost.empty()) REQUIRE(rack_count(input, move.to) >= rack_count(input, move.from));
      for (const int32_t id : move.to) {
        if (std::ranges::contains(move.from, id)) continue;
        input.disks.at(id).used_bytes += input.bytes.at({move.topic, move.partition});
        REQUIRE_FALSE(input.disks.at(id).exceeds(70));
      }
    }
    for (const auto& [move, goal, relieved] : plan) {
      if (goal != BalanceGoal::leaders && goal != BalanceGoal::lost_broker)
        input.disks.at(relieved).used_bytes -= input.bytes.at({move.topic, move.partition});
      input.layout = after(input.layout, {move});
    }
  }
}

void add_balanced_partition(BalanceInput& input, const std::vector<int32_t>& replicas, int64_t bytes) {
  const auto number = static_cast<int32_t>(input.layout.partitions.size());
  input.layout.partitions.push_back({"t", number, replicas});
  input.bytes[{"t", number}] = bytes;
  for (const int32_t id : replicas) input.disks[id].used_bytes += bytes;
}

}  // namespace

TEST_CASE("the balancer relieves a full disk, and does not fill it again for the sake of equal numbers") {
  BalanceInput input;
  input.layout.brokers = {{1, {}}, {2, {}}};
  input.disks = {{1, {0, 100}}, {2, {0, 1000}}};
  for (int i = 0; i < 9; ++i) {
    add_balanced_partition(input, {1}, 10);
    add_balanced_partition(input, {2}, 10);
  }
  CHECK(balance_fully(input) == std::map<BalanceGoal, int>{{BalanceGoal::disk_use, 1}});
  CHECK(input.disks[1].used_bytes == 80);
}

TEST_CASE("the balancer gives nothing to a broker whose directory has no room for it") {
  BalanceInput input;
  input.layout.brokers = {{1, {}}, {2, {}}, {3, {}}};
  input.disks = {{1, {0, 1000}}, {2, {0, 42}}, {3, {0, 1000, 9}}};
  for (int i = 0; i < 4; ++i) add_balanced_partition(input, {1, 2}, 10);
  CHECK(plan_balance(input).empty());
}

TEST_CASE("the balancer comes to rest on any cluster") {
  std::map<BalanceGoal, int> used;
  for (uint32_t seed = 1; seed <= 300; ++seed) {
    INFO("seed " << seed);
    std::mt19937 dice(seed);
    const bool is_plain = seed % 3 == 0;  // no racks, and large disks
    BalanceInput input;
    std::vector<int32_t> ids(4 + dice() % 6);
    std::iota(ids.begin(), ids.end(), 0);
    for (const int32_t id : ids) {
      input.layout.brokers[id].rack = is_plain ? "" : std::to_string(dice() % 3);
      input.disks[id].total_bytes = is_plain ? 100'000 : 300 + static_cast<int64_t>(dice() % 1500);
    }
    for (int i = 0; i < 40; ++i) {
      std::shuffle(ids.begin(), ids.end() - 1, dice);
      const std::vector<int32_t> replicas(ids.begin(), ids.begin() + 1 + static_cast<int>(dice() % 3));
      add_balanced_partition(input, replicas, static_cast<int64_t>(dice() % 100));
    }
    used.merge(balance_fully(input));
    std::set<int64_t> counts;
    for (const auto& [id, load] : loads_of(input.layout)) counts.insert(load.replicas);
    if (is_plain) CHECK(*counts.rbegin() - *counts.begin() <= 1);
    input.lost = {0};
    input.disks.erase(0);
    used.merge(balance_fully(input));
    if (is_plain) CHECK(loads_of(input.layout).at(0).replicas == 0);
  }
  CHECK(used.size() == 5);
}

}  // namespace millrace::client
