// The replicas that acks=all needs when nothing sets min.insync.replicas.
#include "meta/min_insync.h"

#include "unit/control/cluster_fixture.h"

using namespace millrace;
using namespace millrace::control;

namespace {

std::string shown(const Cluster& c, const std::string& topic) {
  const meta::ConfigValues no_file;
  const meta::ConfigView view(c.image(), BrokerId(1), no_file);
  return view.shown_topic(topic, *meta::find_topic_option(meta::kMinInsyncReplicas)).value.value_or("none");
}

}  // namespace

TEST_CASE("half of the replicas, rounded up, unless a number is set") {
  for (size_t n = 1; n <= 5; ++n)
    CHECK(meta::min_insync_replicas(0, n) == std::vector<size_t>{0, 1, 1, 2, 2, 3}[n]);
  CHECK(meta::min_insync_replicas(2, 3) == 2);
  CHECK(meta::min_insync_replicas(2, 1) == 1);
  CHECK(meta::min_insync_replicas(9, 3) == 3);
}

TEST_CASE("a topic with two replicas goes on with one, and a set number holds") {
  Cluster c(3);
  c.create("two", {{1, 2}});
  c.create("set", {{1, 2}}, {{"min.insync.replicas", "2"}});
  c.create("three", {{1, 2, 3}});
  REQUIRE(c.alter("two", 0, {1}).outcome.ok());
  REQUIRE(c.alter("set", 0, {1}).outcome.ok());
  REQUIRE(c.alter("three", 0, {1}).outcome.ok());
  // What is committed with one in sync the other does not have.
  CHECK(c.partition("two").elr.empty());
  CHECK(c.partition("set").elr == ids({2}));
  CHECK(c.partition("three").elr == ids({2, 3}));
  CHECK(shown(c, "two") == "1");
  CHECK(shown(c, "set") == "2");
  CHECK(shown(c, "three") == "2");
  CHECK(shown(c, "not there") == "2");  // what it would have, with three replicas
}

TEST_CASE("a reassignment changes the number, and the eligible replicas go with it") {
  Cluster c(4);
  SECTION("fewer replicas: one in sync suffices from the first record on") {
    c.create("t", {{1, 2, 3}});
    REQUIRE(c.alter("t", 0, {1}).outcome.ok());
    REQUIRE(c.partition("t").elr == ids({2, 3}));
    REQUIRE(c.reassign("t", std::vector<int32_t>{1, 2}).ok());
    CHECK(c.partition("t").elr.empty());
    CHECK(shown(c, "t") == "1");
  }
  SECTION("more replicas: two are needed when they are there, not before") {
    c.create("t", {{1}});
    REQUIRE(c.reassign("t", std::vector<int32_t>{1, 2, 3}).ok());
    CHECK(meta::min_insync_replicas(0, c.partition("t")) == 1);
    REQUIRE(c.alter("t", 0, {1, 2}).outcome.ok());
    CHECK(meta::min_insync_replicas(0, c.partition("t")) == 1);
    REQUIRE(c.alter("t", 0, {1, 2, 3}).outcome.ok());
    CHECK(c.partition("t").adding_replicas.empty());
    CHECK(meta::min_insync_replicas(0, c.partition("t")) == 2);
    CHECK(shown(c, "t") == "2");
    REQUIRE(c.alter("t", 0, {1}).outcome.ok());
    CHECK(c.partition("t").elr == ids({2, 3}));
  }
  SECTION("moved to others") {
    c.create("t", {{1, 2, 3}});
    REQUIRE(c.reassign("t", std::vector<int32_t>{4, 2, 3}).ok());
    CHECK(meta::min_insync_replicas(0, c.partition("t")) == 2);
  }
}
