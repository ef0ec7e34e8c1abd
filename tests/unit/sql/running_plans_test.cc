// Plans in the test driver with what `millrace sql test` lacks: the record cache, chosen partitions and older commands.
#include <fmt/format.h>

#include "platform/sql/functions/registry.h"
#include "platform/sql/planner/queries.h"
#include "platform/sql/planner/query_plan.h"
#include "platform/sql/planner/settings.h"
#include "platform/sql/syntax/parser.h"
#include "platform/streams/test_driver.h"
#include "support/catch.h"

namespace millrace::sql {
namespace {

class RunningPlan {
 public:
  using Rows = std::map<std::string, std::string>;

  /// The last statement is the query. Its result must have the topic "out".
  RunningPlan(std::initializer_list<std::string> statements, streams::TestDriverOptions options,
              const char* version = kPlanVersion) {
    Change change;
    for (const std::string& statement : statements) {
      Result<Change> applied =
          sql::apply({statement, {{kPlanVersionKey, version}}}, change.catalog, functions);
      if (!applied) FAIL(applied.error().message);
      change = std::move(*applied);
    }
    catalog = change.catalog;
    plan = change.query->plan;
    driver = std::make_unique<streams::TestDriver>(*build_topology(plan, "app", nullptr), options);
  }

  /// An empty value is a tombstone.
  void write(const std::string& topic, std::string_view key, std::string_view value, int64_t time_ms,
             std::optional<int32_t> partition = std::nullopt) {
    const auto content = value.empty() ? std::nullopt : std::optional(to_bytes(value));
    REQUIRE(driver->pipe({topic, to_bytes(key), content, time_ms, {}, partition}).ok());
  }

  const Rows& rows() {
    REQUIRE(driver->commit().ok());
    for (const streams::TestRecord& result : driver->take_output()) {
      const std::string key(as_text(*result.key));
      if (result.value) {
        rows_[key] = as_text(*result.value);
      } else {
        rows_.erase(key);
      }
    }
    return rows_;
  }

  FunctionRegistry functions;
  Catalog catalog;
  std::shared_ptr<const QueryPlan> plan;
  std::unique_ptr<streams::TestDriver> driver;

 private:
  Rows rows_;
};

constexpr char kPlanStream[] =
    "CREATE STREAM s (k STRING KEY, n INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='DELIMITED');";
constexpr char kPlanTable[] =
    "CREATE TABLE t (k STRING PRIMARY KEY, n INT) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='DELIMITED');";
constexpr char kPlanResult[] = "CREATE TABLE r WITH (KAFKA_TOPIC='out', VALUE_FORMAT='JSON') AS ";

}  // namespace

TEST_CASE("plans: between the partitions of a table, the later timestamp wins") {
  RunningPlan query({kPlanTable, std::string(kPlanResult) + "SELECT * FROM t;"}, {.partitions = 3});
  for (int32_t partition = 0; partition < 3; ++partition) {
    const int32_t other = (partition + 1) % 3;
    const int64_t time_ms = int64_t{100} * partition;
    query.write("t", "a", "1", time_ms + 20, partition);
    query.write("t", "a", "2", time_ms + 10, other);
    CHECK(query.rows() == RunningPlan::Rows{{"a", R"({"N":1})"}});
    query.write("t", "a", "3", time_ms + 15, partition);  // within a partition, the offset
    CHECK(query.rows() == RunningPlan::Rows{{"a", R"({"N":3})"}});
    query.write("t", "a", "", time_ms + 40, other);
    REQUIRE(query.driver->restart().ok());
    query.write("t", "a", "4", time_ms + 30, partition);
    CHECK(query.rows().empty());
  }
}

TEST_CASE("plans: the latest value of a key in several partitions is that with the later timestamp") {
  RunningPlan query(
      {kPlanStream,
       std::string(kPlanResult) +
           "SELECT k, EARLIEST_BY_OFFSET(n) AS a, LATEST_BY_OFFSET(n, 2) AS b FROM s GROUP BY k;"},
      {.partitions = 3});
  query.write("s", "a", "3", 30, 0);
  query.write("s", "a", "4", 25, 0);  // within a partition, the offset
  query.write("s", "a", "1", 10, 1);
  query.write("s", "a", "2", 20, 2);
  CHECK(query.rows() == RunningPlan::Rows{{"a", R"({"A":1,"B":[3,4]})"}});
}

TEST_CASE("plans: collections that grow in memory give the rows of the plain way") {
  const std::string collected = "COLLECT_LIST(n), HISTOGRAM(CAST(n AS STRING)), SUM(1000 / n)";
  const std::string of_stream =
      collected + ", COLLECT_SET(n), COUNT_DISTINCT(n), LATEST_BY_OFFSET(CAST(n AS STRING)) FROM s ";
  const std::string select = GENERATE_COPY(
      "SELECT k, " + of_stream + "GROUP BY k;",
      "SELECT k, " + of_stream +
          "WINDOW HOPPING (SIZE 600 MILLISECONDS, ADVANCE BY 300 MILLISECONDS) GROUP BY k;",
      "SELECT k, " + of_stream + "WINDOW SESSION (30 MILLISECONDS) GROUP BY k;",
      "SELECT k, " + of_stream + "GROUP BY k HAVING COUNT(*) NOT BETWEEN 200 AND 400;",
      "SELECT k, " + of_stream + "WINDOW SESSION (30 MILLISECONDS) GROUP BY k HAVING COUNT(*) < 180;",
      "SELECT n % 2 AS odd, COLLECT_LIST(k + 'in a long list'), SUM(n) FROM t GROUP BY n % 2;");
  CAPTURE(select);
  RunningPlan plain({kPlanStream, kPlanTable, kPlanResult + select}, {});
  RunningPlan cached({kPlanStream, kPlanTable, kPlanResult + select}, {.cache = true});
  const bool of_table = select.contains("FROM t");
  for (int64_t i = 0; i < 900; ++i) {
    const int64_t time_ms =
        100 + i + i / 400 * 40 - (i % 97 == 0 ? 45 : 0);  // with gaps, and late records in them
    for (RunningPlan* query : {&plain, &cached})
      query->write(of_table ? "t" : "s", std::to_string(i % (of_table ? 70 : 2)), std::to_string(i * 7 % 211),
                   time_ms);
    if (i % 300 == 299) CHECK(cached.rows() == plain.rows());
  }
  CHECK(cached.driver->take_problems().size() == plain.driver->take_problems().size());
  CHECK(!plain.rows().empty());
}

TEST_CASE("plans: a query of the first version keeps its types and its state, also when it is replaced") {
  const std::string select = "SELECT k, SUM(n) AS total FROM s GROUP BY k;";
  RunningPlan query({kPlanStream, kPlanResult + select}, {}, kFirstPlanVersion);
  CHECK(query.plan->columns[1].type == TypeId::integer);
  CHECK((*build_topology(query.plan, "app", nullptr))->topics.size() == 3);  // input, changelog and result
  query.write("s", "a", "1500000000", 0);
  query.write("s", "a", "1500000000", 0);
  CHECK(query.rows() == RunningPlan::Rows{{"a", R"({"TOTAL":1500000000})"}});
  CHECK(query.driver->take_problems().at(0).contains("create it again"));

  const Environment environment{
      query.catalog, query.functions, {}, [](const std::string&) { return std::optional(TopicShape()); }};
  const auto replacement =
      parse_statement("CREATE OR REPLACE" + (kPlanResult + select).substr(sizeof("CREATE") - 1));
  const Command command = prepare(*replacement, environment)->command;
  const auto replaced = sql::apply(command, query.catalog, query.functions)->query->plan;
  CHECK((replaced->narrow_types && !replaced->places_keys));
}

TEST_CASE("plans: a table's sum of the first version cannot skip an overflow") {
  RunningPlan query(
      {kPlanTable, std::string(kPlanResult) + "SELECT n > 0 AS g, SUM(n) FROM t GROUP BY n > 0;"}, {},
      kFirstPlanVersion);
  query.write("t", "a", "1500000000", 0);
  const Status piped = query.driver->pipe({"t", to_bytes("b"), to_bytes("1500000000"), 0, {}, std::nullopt});
  REQUIRE(!piped.ok());
  CHECK(piped.error().message.contains("cannot be skipped"));
}

}  // namespace millrace::sql
