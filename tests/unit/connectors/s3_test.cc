// The parts of the S3 sink that need no store. tests/e2e/connect/test_s3*.py have the rest.
#include <catch2/catch.hpp>

#include "platform/connectors/s3/bucket.h"
#include "platform/connectors/s3/options.h"
#include "platform/connectors/s3/partitioner.h"
#include "platform/connectors/s3/plan.h"
#include "platform/connectors/s3/projection.h"
#include "platform/serde/time/iso_time.h"

namespace millrace::connectors::s3 {

TEST_CASE("the host of an S3 bucket matches Amazon's certificates") {
  const auto place = [](std::string bucket, std::string region) {
    const Address address{
        {},   {"region", std::move(region)}, {"bucket", std::move(bucket)}, {"id", "k"}, {"secret", "s"}, "",
        false};
    const Endpoint endpoint = BucketConfig::at(address).value().endpoint;
    return endpoint.host + endpoint.path;
  };
  CHECK(place("acme", "eu-west-1") == "acme.s3.eu-west-1.amazonaws.com");
  CHECK(place("acme.backups", "eu-west-1") == "s3.eu-west-1.amazonaws.com/acme.backups");
  CHECK(place("acme", "cn-north-1") == "acme.s3.cn-north-1.amazonaws.com.cn");
  CHECK(place("acme", "eusc-de-east-1") == "acme.s3.eusc-de-east-1.amazonaws.eu");
}

TEST_CASE("an S3 plan fits into the metadata of an offset, with its first starts") {
  Plan plan{5, 3'000'000'005, 1'700'000'000'000};
  for (uint32_t i = 0; i < 1000; ++i) plan.starts.push_back({UINT32_MAX - i / 2, 2'990'000'000 + i});
  const std::string text = plan.to_text();
  CHECK(text.size() <= 4096);
  std::optional<Plan> read = Plan::parse(text);
  REQUIRE(read);
  CHECK((read->first == plan.first && read->end == plan.end && read->wall_ms == plan.wall_ms));
  CHECK(read->starts.size() >= 200);
  CHECK(read->take_start(UINT32_MAX) == 2'990'000'000);
  CHECK(read->take_start(UINT32_MAX) == 2'990'000'001);
  CHECK(!read->take_start(UINT32_MAX));
  for (const char* other :
       {"", "s3-plan-2 0 1 2", "s3-plan-1 0 1", "s3-plan-1 0 1 2 a:2", "s3-plan-1 0 -1 2"})
    CHECK(!Plan::parse(other));
}

TEST_CASE("the S3 schedule starts over at each local midnight") {
  const service::Settings settings({{"s3.bucket.name", "b"},
                                    {"format.class", "json"},
                                    {"flush.size", "1"},
                                    {"timezone", "Europe/London"}});
  const Partitioner partitioner = *Partitioner::of(*service::Options::read(kOptions, settings));
  const auto next = [&](std::string_view now, int64_t hours) {
    return serde::iso_time(partitioner.next_on_schedule(*serde::parse_iso_time(now), hours * 3'600'000));
  };
  CHECK(next("2026-07-01T10:00:00Z", 5) == "2026-07-01T14:00:00.000Z");
  CHECK(next("2026-07-01T14:00:00Z", 5) == "2026-07-01T19:00:00.000Z");
  CHECK(next("2026-07-01T19:00:00Z", 5) == "2026-07-01T23:00:00.000Z");
  // This day has 23 hours.
  CHECK(next("2026-03-29T12:00:00Z", 24) == "2026-03-29T23:00:00.000Z");
}

TEST_CASE("a value is projected only to a schema that has a place for it") {
  using serde::Type;
  using serde::Value;
  serde::SchemaPool pool;
  serde::Arena arena;
  const auto *small = pool.primitive(Type::int32), *real = pool.primitive(Type::float64);
  const auto* older = pool.record("", {{"gone", small}, {"list", pool.array(small)}});
  const auto* newer = pool.record("", {{"list", pool.array(real)}, {"added", pool.optional(small)}});
  const Value value = arena.record({Value::integer(1), arena.array({Value::integer(2)})});
  const Value projected = arena.record({arena.array({Value::real(2)}), Value()});
  CHECK(project(*older, *newer, value, arena) == projected);
  CHECK(!project(*newer, *older, projected, arena));
  CHECK(!project(*real, *small, Value::real(2), arena));
  CHECK(!project(*small, *pool.primitive(Type::int32, serde::Logical::date), Value::integer(2), arena));
  CHECK(!project(*pool.optional(small), *small, Value(), arena));
}

}  // namespace millrace::connectors::s3
