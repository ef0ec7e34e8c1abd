#include "support/catch.h"
#include "unit/streams/text_topology.h"

namespace millrace::streams::text {
namespace {

TEST_CASE("topology: a new key cuts it in two, with Kafka Streams' internal topics") {
  Builder b;
  b.aggregate(b.rekey(b.events("in"), by_initial()), concatenation("all", {WindowKind::tumbling, 60'000}));
  const TopologyPtr topology = *b.build();
  const std::string expected = R"(Topologies:
   Sub-topology: 0
    Source: SOURCE-0 (topics: [in])
      --> REKEY-1
    Processor: REKEY-1 (stores: [])
      --> NULL-KEY-FILTER-2
      <-- SOURCE-0
    Processor: NULL-KEY-FILTER-2 (stores: [])
      --> SINK-3
      <-- REKEY-1
    Sink: SINK-3 (topic: app-all-repartition)
      <-- NULL-KEY-FILTER-2

   Sub-topology: 1
    Source: SOURCE-4 (topics: [app-all-repartition])
      --> AGGREGATE-5
    Processor: AGGREGATE-5 (stores: [all])
      --> none
      <-- SOURCE-4

)";
  CHECK(topology->describe() == expected);
  const Topic& changelog = topology->topics[topology->find_topic("app-all-changelog").value()];
  CHECK(changelog.configs.at("cleanup.policy") == "compact,delete");
  CHECK(changelog.configs.at("retention.ms") == "-1");
  CHECK(topology->partition_counts({{"in", 6}})->topics == std::vector{6, 6, 6});
  CHECK(topology->partition_counts({}).code() == ErrorCode::unknown_topic_or_partition);
}

TEST_CASE("topology: joined topics need the same number of partitions") {
  Builder b;
  const Table left = b.rows("l"), right = b.rows("r");
  const auto counts = [&] { return (*b.build())->partition_counts({{"l", 8}, {"r", 3}}); };
  SECTION("by primary key") {
    b.join(left, right, pairing(JoinKind::inner));
    CHECK_THAT(counts().error().message, Catch::Matchers::StartsWith("joined topics"));
  }
  SECTION("a repartition topic adapts") {
    b.join(b.rekey(b.to_stream(left), by_initial()), right, pairing(JoinKind::inner));
    CHECK(counts()->topics == std::vector{8, 8, 3, 3, 3});
  }
  SECTION("two repartition topics get the greater count") {
    const Stream first = b.rekey(b.to_stream(left), by_initial());
    b.join(first, b.rekey(b.to_stream(right), by_initial()), pairing(JoinKind::inner), {1, 1});
    CHECK(counts()->topics == std::vector{8, 8, 3, 3, 8, 8, 8, 8});
  }
  SECTION("by foreign key each side keeps its count") {
    b.join(left, right, initial(), pairing(JoinKind::inner), {"all", formats()});
    CHECK(counts()->topics == std::vector{8, 8, 3, 3, 3, 3, 8, 8});
  }
}

TEST_CASE("topology: wrong aggregations are refused") {
  const std::pair<Aggregation, const char*> cases[] = {
      {concatenation("t"), "used twice"},
      {concatenation(""), "needs a name"},
      {concatenation("a", {}, Emit::on_close), "only windows"},
      {concatenation("a", {WindowKind::tumbling, 0}), "positive"},
      {concatenation("a", {WindowKind::sliding, INT64_MAX}), "out of range"},
      {concatenation("a", {WindowKind::session, 1, 0, -1}), "out of range"},
      {concatenation("a", {WindowKind::hopping, 5, 6}), "at most its size"},
      {concatenation("a", {WindowKind::hopping, 86'400'000, 1}), "too many windows"}};
  for (const auto& [aggregation, reason] : cases) {
    Builder b;
    b.aggregate(b.to_stream(b.rows("t")), aggregation);
    const std::string message = b.build().error().message;
    CAPTURE(message);
    CHECK(message.contains(reason));
  }
}

}  // namespace
}  // namespace millrace::streams::text
