#include "client/sticky_assignor.h"

#include <algorithm>
#include <random>
#include <set>

#include "support/catch.h"

namespace millrace::client {
namespace {

TEST_CASE("cooperative assignment never gives a partition two owners, and settles") {
  std::mt19937 random(1);
  for (int run = 0; run < 500; ++run) {
    CAPTURE(run);
    const bool uniform = run % 2 == 0;
    std::vector<MemberSubscription> members;
    for (size_t m = 1 + random() % 5; m > 0; --m) {
      members.push_back({std::to_string(m), std::nullopt, {"a", "b"}});
      if (!uniform && m > 1) members.back().topics = {random() % 2 == 0 ? "a" : "b"};
    }
    const std::map<std::string, int32_t> counts{{"a", 7}, {"b", 6}};
    for (const auto& [topic, count] : counts) {
      for (int32_t p = 0; p < count; ++p) {
        if (const size_t m = random() % 4; m < members.size()) members[m].owned.push_back({topic, p});
      }
    }
    std::set<TopicPartition> assigned;
    for (int round = 0; assigned.size() < 13; ++round) {
      REQUIRE(round < (uniform ? 2 : 4));
      Assignment next = assign_cooperative(members, counts);
      assigned.clear();
      for (const auto& m : members) {
        for (const TopicPartition& where : next[m.member_id]) {
          const auto other_owner = [&](const auto& o) {
            return &o != &m && std::ranges::contains(o.owned, where);
          };
          REQUIRE((assigned.insert(where).second && std::ranges::contains(m.topics, where.topic) &&
                   std::none_of(members.begin(), members.end(), other_owner)));
        }
        if (uniform) REQUIRE(next[m.member_id].size() >= std::min(m.owned.size(), 13 / members.size()));
      }
      for (auto& m : members) m.owned = next[m.member_id];
    }
    for (const auto& m : members) {
      if (uniform) REQUIRE(m.owned.size() - 13 / members.size() <= 1);
    }
  }
}

TEST_CASE("of two claims to a partition the later generation counts") {
  const Partitions claim{{"t", 0}};
  Assignment out = assign_cooperative({{"a", {}, {"t"}, claim, 3}, {"b", {}, {"t"}, claim, 4}}, {{"t", 1}});
  CHECK(out["a"].empty());
  CHECK(out["b"] == claim);
}

}  // namespace
}  // namespace millrace::client
