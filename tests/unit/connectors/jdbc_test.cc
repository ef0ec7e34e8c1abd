#include "platform/connectors/database/dialect.h"
#include "platform/connectors/database/drivers.h"
#include "platform/connectors/jdbc/commit_horizon.h"
#include "platform/connectors/jdbc/target_tables.h"
#include "support/catch.h"
#include "support/connect_context.h"

namespace millrace::connectors::jdbc {
namespace {

using database::OpenTransaction;

int64_t horizon_after(CommitHorizon& horizon, int64_t now_ms, const std::vector<OpenTransaction>& open) {
  horizon.observe(now_ms, open);
  return horizon.time_ms();
}

TEST_CASE("changes are combined only as far as the table's constraints allow") {
  using database::Operation;
  const std::vector<database::Column> all{
      {.name = "id"}, {.name = "mail"}, {.name = "serial", .auto_increment = true}};
  database::TableConstraints table{
      .unique_keys = {{"id"}}, .has_foreign_keys = false, .has_triggers = false, .exact_columns = {"id"}};
  const auto rules = [&](Operation operation) {
    return WriteRules::of(table, operation, std::span(all).first(2), 1, all);
  };
  CHECK(rules(Operation::upsert).batching == Batching::by_key);

  SECTION("keys that no change can collide in do not count") {
    table.unique_keys = {{"serial"}, {"id"}, {"id", "mail"}};
    CHECK(rules(Operation::upsert).batching == Batching::by_key);
  }
  SECTION("a second key, also one on an expression") {
    table.unique_keys.push_back(GENERATE(std::vector<std::string>{"mail"}, std::vector<std::string>{}));
    CHECK(rules(Operation::upsert).batching == Batching::one_by_one);
    CHECK(rules(Operation::upsert).has_second_key);
    CHECK(rules(Operation::insert).batching == Batching::in_order);
  }
  SECTION("a key that is not unique") {
    table.unique_keys = {{"id", "mail"}};
    CHECK(rules(Operation::upsert).batching == Batching::one_by_one);
  }
  SECTION("a key that is not compared by its bytes") {
    table.exact_columns.clear();
    CHECK(rules(Operation::upsert).batching == Batching::in_order);
  }
  SECTION("a foreign key") {
    table.has_foreign_keys = true;
    CHECK(rules(Operation::upsert).batching == Batching::in_order);
  }
  SECTION("a table of which nothing is known") {
    table = {};
    CHECK(rules(Operation::insert).batching == Batching::one_by_one);
  }
}

TEST_CASE("a transaction without a known start began after the last list that did not have it") {
  CommitHorizon horizon(false, -1);
  CHECK(horizon_after(horizon, 1000, {{"a", ""}}) == CommitHorizon::kUnknownMs);
  CHECK(horizon_after(horizon, 2000, {{"b", ""}}) == 1000);
  CHECK(horizon_after(horizon, 3000, {{"b", ""}, {"c", ""}}) == 1000);
  CHECK(horizon_after(horizon, 4000, {{"c", ""}, {"d", "", 3500}}) == 2000);
  CHECK(horizon_after(horizon, 1500, {{"c", ""}}) < 1500);  // the clock was set back
  CHECK(horizon_after(horizon, 5000, {}) == 5000);
}

TEST_CASE(
    "a transaction is as old as the statement that has waited for it, and a steady load does not stop the "
    "horizon") {
  CommitHorizon horizon(true, -1);
  CHECK(horizon_after(horizon, 1000, {{"", "statement", 200}}) == 200);
  CHECK(horizon_after(horizon, 2000, {{.id = "a", .description = "", .is_successor = true}}) == 200);
  CHECK(horizon_after(horizon, 3000, {{.id = "b", .description = "", .is_successor = true}}) == 2000);
}

TEST_CASE("a reader holds back times but not numbers, and only up to the limit") {
  const std::vector<OpenTransaction> reader{{"a", "the reader", 500, false}};
  CommitHorizon numbers(true, -1), times(false, 1000);
  CHECK(horizon_after(numbers, 1000, reader) == 1000);
  CHECK(horizon_after(times, 1000, reader) == 500);
  CHECK(times.observe(2000, reader) == std::vector<std::string>{"the reader"});
  CHECK(times.observe(3000, reader).empty());
  CHECK(times.time_ms() == 3000);
}

TEST_CASE("every time is read back from its SQL text") {
  for (int64_t micros = -200'000'000'000'000'000; micros < 400'000'000'000'000'000;
       micros += 299'999'999'999'983) {
    const serde::Time time = serde::Time::of(micros, 1'000'000);
    std::string text;
    serde::append_timestamp(time, "+00", text);
    const auto parsed = serde::parse_timestamp(text);
    REQUIRE((parsed && parsed->is_utc && parsed->time == time && time.count(1'000'000) == micros));
  }
  CHECK(serde::parse_timestamp("1970-01-01T00:53:28+00:53:28").value().time == serde::Time());
  for (const char* text : {"", "0000-00-00", "2026-02-29", "2026-01-01 24:00:01", "2026-01-01 10",
                           "2026-01-01 10:00+", "2026-01-01 10:00+24", "2026-01-01 10:00+01:60"})
    CHECK(!serde::parse_timestamp(text));
}

TEST_CASE("the URLs of the Java drivers") {
  const connect::TestContext context;
  const auto parse = [&](std::string_view url) { return database::parse_jdbc_url(url, context).value(); };
  const database::Address two =
      parse("jdbc:postgresql://[::1]:1,b/shop?user=u&password=a%26b+%&socketTimeout=2");
  REQUIRE(two.hosts.size() == 2);
  CHECK((two.hosts[0].name == "::1" && two.hosts[0].port == 1 && two.hosts[1].port == 5432));
  CHECK((two.database == "shop" && two.password == "a&b+%" && two.socket_timeout_ms == 2000));
  CHECK(parse("jdbc:postgresql://postgres:5432/").database.empty());
  CHECK(parse("jdbc:mysql://h/d?useSSL=false&allowPublicKeyRetrieval=true").tls ==
        database::TlsMode::disable);
  CHECK(parse("jdbc:mysql://h/d?useSSL=true&verifyServerCertificate=false").tls ==
        database::TlsMode::require);
  CHECK(parse("jdbc:mysql://h/d?sslMode=VERIFY_IDENTITY").tls == database::TlsMode::verify_full);
  for (const char* url : {"", "jdbc:", "jdbc:oracle:thin:@h", "jdbc:mysql://h:0/d",
                          "jdbc:mysql://h/d?sslmode=x", "jdbc:sqlite::memory:"})
    CHECK(database::parse_jdbc_url(url, context).code() == ErrorCode::invalid_config);
}

TEST_CASE("a fault of the setup with the state of a bad row rejects no row") {
  const auto error = [](const char* scheme, const char* state, int32_t number) {
    return database::error_of_state(database::Dialect::of_scheme(scheme)->state_of(state, number), "");
  };
  CHECK(connect::is_transient(error("snowflake", "22000", 90073)));             // the warehouse's quota
  CHECK(error("snowflake", "22000", 90106).code == ErrorCode::invalid_config);  // no current schema
  CHECK(error("snowflake", "22018", 100038).code == ErrorCode::invalid_record);
  CHECK(error("sqlserver", "23000", 544).code == ErrorCode::invalid_config);
  CHECK(error("sqlserver", "23000", 547).code == ErrorCode::invalid_record);
}

}  // namespace
}  // namespace millrace::connectors::jdbc
