// Runs tests/sql/*.sql, and tests what such files cannot show.

#include <fmt/core.h>

#include "platform/sql/formats/row_codec.h"
#include "platform/sql/functions/registry.h"
#include "platform/sql/planner/inserts.h"
#include "platform/sql/planner/query_plan.h"
#include "platform/sql/syntax/parser.h"
#include "platform/sql/testing/sandbox.h"
#include "platform/sql/testing/test_command.h"
#include "platform/sql/testing/test_file.h"
#include "support/catch.h"

namespace millrace::sql {
namespace {

struct SandboxWithStream {
  static constexpr std::string_view kCreate =
      "CREATE STREAM s (k STRING KEY, n INT) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON');";

  SandboxWithStream() { REQUIRE(run(kCreate).ok()); }
  Status run(std::string_view text) { return sandbox.execute(*parse_statement(text)); }
  Prepared prepared(std::string_view text) { return *prepare(*parse_statement(text), sandbox.environment()); }

  FunctionRegistry functions;
  Sandbox sandbox{functions};
};

class UnreachableSchemas final : public Schemas {
  Result<KnownSchema> find(const serde::SchemaTag&) override { return ErrorCode::io_error; }
  Result<KnownSchema> latest(const std::string&) override { return ErrorCode::io_error; }
  Result<KnownSchema> add(const NewSchema&) override { return ErrorCode::io_error; }
};

}  // namespace

TEST_CASE("statements: the test files pass") {
  CHECK(run_sql_tests({MILLRACE_SOURCE_DIR "/tests/sql"}, "") == 0);
}

TEST_CASE_METHOD(SandboxWithStream, "statements: each kind of assertion can fail") {
  const std::pair<const char*, const char*> cases[] = {
      {"ASSERT VALUES s (n) VALUES (2);", "actual:   N=1"},
      {"ASSERT VALUES s (n) VALUES (NULL);", "expected: N=null"},
      {"ASSERT VALUES s (n) VALUES (1); ASSERT VALUES s (n) VALUES (1);", "Expected another record"},
      {"ASSERT NULL VALUES s (k) KEY ('a');", "(tombstone)"},
      {"ASSERT TABLE s;", "is a stream"},
      {"ASSERT STREAM s (k STRING, n INT);", "Expected schema"},
      {"ASSERT STREAM s WITH (KAFKA_TOPIC='S');", "Expected KAFKA_TOPIC"},
      {"SELECT n FROM s; --@rows:", "actual:   [1]"},
      {"SELECT n FROM s; --@answer: BIGINT", "Unexpected answer"},
      {"SELECT n FROM s; --@refused:", "there was none"},
      {"SELECT x FROM s; --@expected.message: other", "Unexpected error"},
      {"SELECT x FROM s; SELECT y FROM s; --@expected.error: any", "'X' cannot be resolved"},
      {"--@consume: s | a | {}", "Unexpected record"},
      {"--@end: s", "Unexpected record"},
      {"--@logged: x", "Unexpected processing log"},
      {"--@row: [1]", "Unknown directive"}};
  for (const auto& [line, expected] : cases) {
    const std::string text = fmt::format("{}\nINSERT INTO s VALUES ('a', 1);\n{}", kCreate, line);
    const std::string failure = run_test_file("t.sql", text, functions).at(0).failure;
    CAPTURE(line, failure);
    CHECK((failure.starts_with("t.sql:3: ") && failure.contains(expected)));
  }
}

TEST_CASE_METHOD(SandboxWithStream, "statements: a command names what it needs, and keeps its query id") {
  const Catalog before = sandbox.environment().catalog;
  REQUIRE(run("CREATE STREAM other AS SELECT * FROM s;").ok());
  Prepared table = prepared(
      "CREATE TABLE t WITH (VALUE_FORMAT='AVRO') AS SELECT k, COUNT(*) FROM s "
      "WINDOW TUMBLING (SIZE 1 SECOND, RETENTION 9 SECONDS) GROUP BY k;");
  CHECK(table.topics_read.at(0) == "s");
  CHECK(table.topics_written.at(0) == "T");
  CHECK(table.create_topic.value().configs["cleanup.policy"] == "compact,delete");
  CHECK(table.create_topic.value().configs["retention.ms"] == "9000");
  CHECK(table.register_schemas.at(0).subject == "T-value");
  CHECK(sql::apply(table.command, before, functions)->query->id == "CTAS_T_1");
  CHECK(!sql::apply(table.command, table.change.catalog, functions).ok());
  table.command.facts["plan.version"] = "4";
  CHECK(sql::apply(table.command, before, functions).code() == ErrorCode::unsupported_version);
}

TEST_CASE_METHOD(SandboxWithStream,
                 "statements: a stored command keeps the types that were inferred for it") {
  REQUIRE(sandbox.environment()
              .schemas
              ->add({.subject = "m-value", .text = R"({"type":"record","name":"M","fields":[
      {"name":"at","type":{"type":"long","logicalType":"timestamp-micros"}}]})"})
              .ok());
  Command command =
      prepared("CREATE STREAM m WITH (KAFKA_TOPIC='m', PARTITIONS=1, VALUE_FORMAT='AVRO', TIMESTAMP='at');")
          .command;
  // As stored before microseconds were inferred as BIGINT.
  command.facts.at("value.columns") = "STRUCT<`AT` TIMESTAMP>";
  CHECK(command.facts.erase("timestamp.units") == 1);
  const SourcePtr source = sql::apply(command, {}, functions)->catalog.sources.at("M");
  CHECK(source->timestamp_units == 1);
  Arena arena;
  const Bytes data = {0, 0, 0, 0, 1, 0xd2, 0x0f};  // 1,001 microseconds
  CHECK((*make_codec(source->value, sandbox.environment().schemas)->decode(data, arena))[0] ==
        Value::integer(1));
}

TEST_CASE_METHOD(SandboxWithStream, "statements: a pull query reads only the windows that can match") {
  REQUIRE(run("CREATE TABLE t AS SELECT k, COUNT(*) FROM s WINDOW SESSION (1 HOUR) GROUP BY k;").ok());
  const auto select =
      parse_statement("SELECT * FROM t WHERE k = 'a' AND WINDOWSTART BETWEEN 2 AND 5 AND 9 >= WINDOWEND");
  const streams::TableQuery read = plan_select(select->query, sandbox.environment())->lookup.reads.at(0);
  CHECK(as_text(read.key.value()) == "a");
  CHECK(fmt::format("{} {} {} {}", read.start_min_ms, read.start_max_ms, read.end_min_ms, read.end_max_ms) ==
        "2 5 0 9");
}

TEST_CASE_METHOD(SandboxWithStream, "statements: aliases cannot multiply a query without limit") {
  std::string text =
      fmt::format("SELECT '{}' AS x, COUNT(*) FROM s GROUP BY k HAVING k IN (x", std::string(100'000, 'a'));
  for (int i = 0; i < 1000; ++i) text += ", x";
  CHECK(run(text + ") EMIT CHANGES;").error().message.ends_with("too large."));
}

TEST_CASE_METHOD(SandboxWithStream, "statements: a copy of a sandbox continues by itself") {
  REQUIRE(run("CREATE TABLE t AS SELECT k, SUM(n) FROM s GROUP BY k;").ok());
  REQUIRE(run("INSERT INTO s VALUES ('a', 1);").ok());
  const auto rows = [](Sandbox& of) {
    REQUIRE(of.execute(*parse_statement("SELECT * FROM t;")).ok());
    return of.take_rows();
  };
  Sandbox copy(sandbox);
  REQUIRE(copy.execute(*parse_statement("INSERT INTO s VALUES ('a', 2);")).ok());
  CHECK(rows(copy) == std::vector<std::string>{R"(["a",3])"});
  CHECK((copy.consume("T") && copy.consume("T") && !copy.consume("T")));
  Sandbox later(sandbox);
  CHECK(rows(later) == std::vector<std::string>{R"(["a",1])"});
}

TEST_CASE_METHOD(SandboxWithStream, "statements: rows are inserted from JSON objects") {
  Inserter inserter(*insert_target({"S"}, sandbox.environment().catalog), nullptr);
  const InsertedRecord inserted = *inserter.from_json(R"({"n": 1, "k": "a", "ROWTIME": 5})");
  CHECK(as_text(inserted.key.value()) == "a");
  CHECK(as_text(inserted.value.value()) == R"({"N":1})");
  CHECK(inserted.timestamp_ms.value() == 5);
  for (const char* wrong : {"null", "[]", R"({"n": "x"})", R"({"n": 1.5})"})
    CHECK(!inserter.from_json(wrong).ok());
}

TEST_CASE("statements: an unreachable registry does not make a record invalid") {
  const auto codec =
      make_codec({.format = DataFormat::avro, .columns = {{"N", TypeId::integer}}, .schema_name = "R"},
                 std::make_shared<UnreachableSchemas>());
  Arena arena;
  Bytes data = {0, 0, 0, 0, 1, 0};
  CHECK(codec->decode(data, arena).code() == ErrorCode::io_error);
  CHECK(codec->encode(arena.record({Value()}), data).code() == ErrorCode::io_error);
}

TEST_CASE("statements: the format of state is stable, and damage is refused or well-typed") {
  const SqlType type = *resolve_type(
      *parse_type("STRUCT<a INT, b MAP<STRING, DECIMAL(3, 1)>, c ARRAY<BOOLEAN>, d DOUBLE, e INT>"));
  const auto codec = make_internal_codec(type);
  Arena arena;
  const Value row = arena.record({Value::integer(-2), arena.map({Value::string("k"), Value::decimal(15, 1)}),
                                  arena.array({Value::boolean(true), Value()}), Value::real(2), Value()});
  Bytes data;
  REQUIRE(codec->encode(row, data).ok());
  CHECK(data == Bytes{1, 4, 1, 3, 1, 2, 1, 1, 'k', 1, 2, 1, 15, 1, 2, 1, 2, 0, 1, 64, 0, 0, 0, 0, 0, 0, 0});
  CHECK(*codec->decode(data, arena) == row);
  for (size_t i = 0; i < data.size(); ++i) {
    CHECK(!codec->decode(ByteView(data).first(i), arena).ok());
    for (const uint8_t byte : Bytes{0, 1, 3, 127, 255}) {
      Bytes damaged = data;
      damaged[i] = byte;
      if (const Result<Value> read = codec->decode(damaged, arena))
        CHECK(value_as_json(type, *read).starts_with('{'));
    }
  }
}

}  // namespace millrace::sql
