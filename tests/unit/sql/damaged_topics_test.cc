// Internal topics are bytes from outside: whoever may write them can put anything there.
#include <fmt/format.h>

#include "platform/sql/functions/registry.h"
#include "platform/sql/syntax/parser.h"
#include "platform/sql/testing/sandbox.h"
#include "sim/world/dice.h"
#include "support/catch.h"

namespace millrace::sql {
namespace {

using streams::TestRecord;
using streams::TopicRole;

constexpr const char* kSources[] = {"STREAM a (k STRING KEY", "STREAM b (k STRING KEY",
                                    "TABLE t (k STRING PRIMARY KEY", "TABLE u (k STRING PRIMARY KEY"};
constexpr const char* kTopics[] = {"a", "b", "t", "u"};

std::vector<std::string> queries_with_internal_topics() {
  std::vector<std::string> all{
      "STREAM q AS SELECT * FROM a JOIN t ON a.x = t.k",
      "STREAM q AS SELECT * FROM a JOIN b WITHIN 2 SECONDS GRACE PERIOD 1 SECOND ON a.x = b.x",
      "STREAM q AS SELECT * FROM a FULL JOIN b WITHIN 2 SECONDS GRACE PERIOD 1 SECOND ON a.x = b.x",
      "TABLE q AS SELECT * FROM t FULL JOIN u ON t.k = u.k",
      "TABLE q AS SELECT * FROM t LEFT JOIN u ON t.x = u.k",
      "TABLE q AS SELECT x, n, COUNT(*) c FROM a GROUP BY x, n",
      "TABLE q AS SELECT x, COUNT(*) c, SUM(n) s, SUM(m) d, AVG(n) v, COLLECT_LIST(n) l, HISTOGRAM(x) h, "
      "STDDEV_SAMPLE(n) e, CORRELATION(n, n) r FROM t GROUP BY x"};
  for (const char* window : {"TUMBLING (SIZE 2 SECONDS)", "HOPPING (SIZE 2 SECONDS, ADVANCE BY 1 SECOND)"})
    all.push_back(
        fmt::format("TABLE q AS SELECT x, COUNT(*) c FROM a WINDOW {} GROUP BY x EMIT FINAL", window));
  // One at a time, so that damage often hits the state of the function.
  for (const char* call :
       {"COUNT(n)", "SUM(n)", "SUM(m)", "AVG(n)", "MIN(n)", "MAX(x)", "COLLECT_LIST(n)", "COLLECT_SET(x)",
        "COUNT_DISTINCT(n)", "HISTOGRAM(x)", "TOPK(n, 2)", "TOPK(n, x, 2)", "TOPKDISTINCT(n, 2)",
        "LATEST_BY_OFFSET(n)", "EARLIEST_BY_OFFSET(n)", "LATEST_BY_OFFSET(n, 2)", "EARLIEST_BY_OFFSET(n, 2)",
        "STDDEV_SAMPLE(n)", "CORRELATION(n, n)"})
    all.push_back(
        fmt::format("TABLE q AS SELECT x, {} c FROM a WINDOW SESSION (2 SECONDS) GROUP BY x", call));
  return all;
}

void damage(std::optional<Bytes>& part, const std::optional<Bytes>& other, sim::Dice& dice) {
  const uint64_t how = dice.below(12);
  if (how == 0) return part.reset();
  if (how == 1 || !part || part->empty()) {
    part = other;
    return;
  }
  const size_t at = dice.index(part->size());
  if (how == 2) return part->resize(at);
  // Small numbers are the likeliest to give other valid types, lengths and nulls.
  const auto byte = static_cast<uint8_t>(dice.below(dice.percent(80) ? 4 : 256));
  (*part)[at] = byte;
  if (how < 6) {
    const size_t removed = dice.index(std::min<size_t>(part->size() - at, 10));
    part->erase(part->begin() + static_cast<std::ptrdiff_t>(at + 1),
                part->begin() + static_cast<std::ptrdiff_t>(at + 1 + removed));
  }
}

}  // namespace

TEST_CASE("damaged records in the internal topics of every kind of query crash nothing") {
  const FunctionRegistry functions;
  sim::Dice dice(1);
  size_t problems = 0;
  for (const std::string& text : queries_with_internal_topics()) {
    INFO(text);
    Sandbox sandbox(functions);
    const auto run = [&](const std::string& statement) {
      return sandbox.execute(*parse_statement(statement));
    };
    for (size_t i = 0; i < std::size(kSources); ++i) {
      REQUIRE(run(fmt::format(
                      "CREATE {}, x STRING, n INT, m DECIMAL(6, 2)) WITH (KAFKA_TOPIC='{}', FORMAT='JSON');",
                      kSources[i], kTopics[i]))
                  .ok());
    }
    const Status created = run(fmt::format("CREATE {};", text));
    INFO((created.ok() ? "" : created.error().message));
    REQUIRE(created.ok());
    const Environment& environment = sandbox.environment();
    const streams::TopologyPtr topology =
        *build_topology(environment.catalog.queries.begin()->second->plan, "q", environment.schemas);
    for (int round = 0; round < 60; ++round) {
      streams::TestDriver driver(topology, {.cache = round % 2 == 0});
      int64_t time_ms = 0;
      const auto feed = [&] {
        for (int i = 0; i < 6; ++i) {
          TestRecord input{
              "", to_bytes(fmt::format(R"("k{}")", dice.below(2))),
              to_bytes(fmt::format(R"({{"x":"k{}","n":{},"m":1.5}})", dice.below(2), dice.below(9))),
              time_ms += dice.between(0, 1'500)};
          do input.topic = kTopics[dice.index(std::size(kTopics))];
          while (!topology->find_topic(input.topic));
          REQUIRE(driver.pipe(input).ok());
        }
        REQUIRE(driver.commit().ok());
      };
      feed();
      for (const TopicRole role : {TopicRole::repartition, TopicRole::changelog}) {
        const std::vector<TestRecord> written = driver.take_output(role);
        for (TestRecord one : written) {
          const TestRecord& other = written[dice.index(written.size())];
          if (dice.percent(20)) {
            damage(one.key, other.key, dice);
          } else {
            damage(one.value, other.value, dice);
          }
          if (role == TopicRole::changelog) {
            driver.append_to_changelog(one);
          } else {
            REQUIRE(driver.pipe(one).ok());
          }
        }
      }
      REQUIRE(driver.restart().ok());
      feed();
      problems += driver.take_problems().size();
    }
  }
  CHECK(problems > 1000);
}

}  // namespace millrace::sql
