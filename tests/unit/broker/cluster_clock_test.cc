#include "broker/cluster/cluster_clock.h"

#include <deque>
#include <vector>

#include "support/catch.h"
#include "support/manual_loop.h"

using namespace millrace;

namespace {

constexpr int64_t kEightDaysMs = 8 * 86'400'000;

struct SkewedMachine final : io::Clock {
  SkewedMachine(const io::Clock& true_clock, int64_t skew) : truth(true_clock), skew_ms(skew) {}
  Now now() const override { return {truth.now().mono_ms, truth.now().wall_ms + skew_ms}; }
  int64_t mono_ns() const override { return truth.mono_ns(); }
  bool trusted() const { return clock.trusted(clock.now()); }
  int64_t error_ms() const { return clock.now().wall_ms - truth.now().wall_ms; }

  const io::Clock& truth;
  int64_t skew_ms;
  bool answers = true;
  broker::ClusterClock clock{*this, 10'000, Trace()};
};

struct SkewedMachines {
  SkewedMachines(std::initializer_list<int64_t> skews) {
    for (const int64_t skew : skews) nodes.emplace_back(truth, skew);
  }
  SkewedMachine& operator[](size_t i) { return nodes[i]; }
  void pass(int seconds) {
    for (; seconds > 0; --seconds) {
      truth.advance(1'000);
      for (SkewedMachine& node : nodes) {
        std::vector<BrokerId> others;
        for (size_t i = 0; i < nodes.size(); ++i) {
          if (&nodes[i] == &node) continue;
          others.emplace_back(static_cast<int32_t>(i));
          const auto reading = nodes[i].clock.reading();
          if (nodes[i].answers) node.clock.learn(others.back(), truth.now().mono_ms, reading);
        }
        node.clock.compare(others);
      }
    }
  }

  test::ManualClock truth;
  std::deque<SkewedMachine> nodes;
};

}  // namespace

TEST_CASE("a clock that jumps is distrusted at once, and the time of the cluster continues") {
  for (const int64_t skew_ms : {kEightDaysMs, -kEightDaysMs}) {
    SkewedMachines m{0, 0, 0};
    m.pass(1);
    REQUIRE(m[0].trusted());
    m[0].skew_ms = skew_ms;
    for (const int seconds : {0, 60}) {
      m.pass(seconds);
      CHECK_FALSE(m[0].trusted());
      CHECK(m[0].error_ms() == 0);
      CHECK(m[1].trusted());
    }
    CHECK_FALSE(m[0].clock.problem().empty());
    CHECK(m[1].clock.is_skewed(BrokerId(0)));
    CHECK_FALSE(m[1].clock.is_skewed(BrokerId(2)));
    m[0].skew_ms = 0;
    m.pass(1);
    CHECK_FALSE(m[1].clock.is_skewed(BrokerId(0)));
    CHECK(m[0].trusted());
    CHECK(m[0].clock.problem().empty());
  }
}

TEST_CASE("small steps of a clock add up") {
  SkewedMachines m{0, 0, 0};
  for (int i = 0; i < 10; ++i) {
    m[0].skew_ms += 4'000;
    m.pass(1);
  }
  CHECK_FALSE(m[0].trusted());
  CHECK(m[0].error_ms() <= 10'000);
}

TEST_CASE("a correction of all clocks is accepted") {
  SkewedMachines m{-kEightDaysMs, -kEightDaysMs};
  m.pass(1);
  m[0].skew_ms = m[1].skew_ms = 0;
  m.pass(1);
  CHECK(m[0].trusted());
  CHECK(m[0].error_ms() == 0);
}

TEST_CASE("a node that starts with a wrong clock takes the time of the last majority") {
  SkewedMachines m{0, 0};
  m.pass(1);
  m[1].answers = false;
  CHECK_FALSE(m.nodes.emplace_back(m.truth, kEightDaysMs).trusted());
  m.pass(20);
  CHECK_FALSE(m[2].trusted());
  CHECK(m[0].error_ms() == 0);
  CHECK(m[2].error_ms() == 0);
}

TEST_CASE("two nodes that never agreed delete nothing, and use the later clock") {
  SkewedMachines m{0, -kEightDaysMs};
  m.pass(1);
  for (const SkewedMachine& node : m.nodes) {
    CHECK_FALSE(node.trusted());
    CHECK(node.error_ms() == 0);
  }
}

TEST_CASE("a single node accepts a jump after as long as the jump was large") {
  SkewedMachines m{0};
  m.pass(1);
  m[0].skew_ms = 100'000;
  m.pass(99);
  CHECK_FALSE(m[0].trusted());
  const Now jumped = m[0].clock.now();
  SECTION("the clock stays") {}
  SECTION("the clock returns") {
    m[0].skew_ms = 0;
  }
  m.pass(1);
  CHECK(m[0].trusted());
  CHECK(m[0].clock.trusted(jumped) == (m[0].skew_ms != 0));
}

TEST_CASE("a silent node does not stop retention for ever") {
  SkewedMachines m{0, 0};
  m[1].answers = false;
  m.pass(3'599);
  CHECK_FALSE(m[0].trusted());
  CHECK_FALSE(m[0].clock.problem().empty());
  m.pass(1);
  CHECK(m[0].trusted());
}

TEST_CASE("a jump of the monotonic clock, too, needs a new confirmation") {
  SkewedMachines m{0, 0};
  m.pass(1);
  m[1].answers = false;
  m.truth.advance(kEightDaysMs);
  CHECK_FALSE(m[0].trusted());
  m.pass(1);
  CHECK_FALSE(m[0].trusted());
}
