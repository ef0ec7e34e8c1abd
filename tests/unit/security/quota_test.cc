#include "security/quotas/quota.h"

#include <cmath>
#include <thread>

#include "security/ip_address.h"
#include "security/quotas/client_match.h"
#include "security/quotas/connection_counts.h"
#include "security/quotas/quota_usage.h"
#include "support/catch.h"

namespace millrace::security {
namespace {

/// "-" leaves the type out, "*" is its default.
QuotaEntity client_entity(std::string_view user, std::string_view client_id) {
  QuotaEntity entity;
  if (user != "-") entity["user"] = user == "*" ? std::nullopt : std::optional<std::string>(user);
  if (client_id != "-")
    entity["client-id"] = client_id == "*" ? std::nullopt : std::optional<std::string>(client_id);
  return entity;
}

TEST_CASE("quota: each more specific entity takes precedence, and has its own way of sharing") {
  const std::pair<std::string_view, std::string_view> rising[] = {{"-", "*"},   {"-", "app"},  {"*", "-"},
                                                                  {"*", "*"},   {"*", "app"},  {"ann", "-"},
                                                                  {"ann", "*"}, {"ann", "app"}};
  QuotaTable table;
  double limit = 0;
  for (const auto& [user, client_id] : rising) {
    CAPTURE(user, client_id);
    table.insert_or_assign(client_entity(user, client_id), QuotaValues{{QuotaKind::produce, ++limit}});
    const auto shared = std::make_shared<const QuotaTable>(table);
    const ClientQuotas own(shared, "ann", "app");
    CHECK(own.per_second(QuotaKind::produce) == limit);
    CHECK(own.per_second(QuotaKind::fetch) == 0);
    CHECK(own.is_for(shared, "app"));
    CHECK_FALSE(own.is_for(std::make_shared<const QuotaTable>(table), "app"));

    MetricsRegistry metrics;
    QuotaUsage usage(1000, 1000, metrics);
    CHECK(usage.charge(own, QuotaKind::produce, 100 * limit, 0) == 99'000);
    CHECK((usage.charge({shared, "bob", "app"}, QuotaKind::produce, 0, 0) > 0) == (user == "-"));
    CHECK((usage.charge({shared, "ann", "other"}, QuotaKind::produce, 0, 0) > 0) == (client_id == "-"));
  }
}

TEST_CASE("quota: values and entities that are refused") {
  const QuotaEntity ann = client_entity("ann", "-");
  for (const double value : {0.0, -1.0, 1.5, 1e19, std::nan("")})
    CHECK_FALSE(check_quota(ann, "producer_byte_rate", value).ok());
  CHECK(check_quota(ann, "request_percentage", 0.5).ok());
  CHECK_FALSE(check_quota(ann, "connection_creation_rate", 1).ok());
  CHECK_FALSE(check_quota_entity({{"ip", "::1"}, {"user", "ann"}}).ok());
  CHECK_FALSE(check_quota_entity(client_entity("", "-")).ok());
}

constexpr BucketDepth kTestDepth{.burst_ms = 11'000, .debt_ms_max = 60'000};

TEST_CASE("quota: a client that waits as it is told gets its rate") {
  TokenBuckets buckets;
  const Rate rate("a", 1e6);
  int64_t now_ms = 0;
  for (int i = 0; i < 100'000; ++i) now_ms += buckets.take(rate, kTestDepth, 1110, now_ms);
  CHECK(now_ms == 100'000);
  CHECK(buckets.take(rate, kTestDepth, 12e6, now_ms + 3'600'000) == 1000);
  CHECK(buckets.take({"b", 1}, kTestDepth, 1e18, 0) == 60'000);
  CHECK(buckets.take({"b", 2}, kTestDepth, 1, 0) == 0);
}

TEST_CASE("quota: threads share a bucket") {
  TokenBuckets buckets;
  const Rate rate("a", 1000);
  buckets.take(rate, kTestDepth, 11'000, 0);
  const auto use = [&] {
    for (int i = 0; i < 25'000; ++i) buckets.take(rate, kTestDepth, 1, 0);
  };
  std::thread other(use);
  use();
  other.join();
  CHECK(buckets.wait_ms(rate, kTestDepth, 0, 0) == 50'000);
}

TEST_CASE("quota: many new names neither cancel a debt nor inherit one") {
  TokenBuckets buckets;
  const Rate debtor("debtor", 1);
  CHECK(buckets.take(debtor, kTestDepth, 21, 0) == 10'000);
  Rate neighbour = debtor;
  for (int i = 0; i < 20; ++i) {
    neighbour.key += TokenBuckets::kBuckets;
    CHECK(buckets.take(neighbour, kTestDepth, 11, 0) == 0);
  }
  CHECK(buckets.wait_ms(debtor, kTestDepth, 0, 0) == 10'000);
}

TEST_CASE("quota: connections above a rate are delayed, then refused") {
  MetricsRegistry metrics;
  ConnectionCounts counts("NODES", metrics);
  const AdmissionRules rules{.broker = {.per_second = 5}, .address = {.per_second = 2}};
  for (const int64_t delay_ms : {0, 0, 500, 1000}) CHECK(*counts.admit("L", "::1", rules, 0) == delay_ms);
  for (int i = 0; i < 10; ++i) CHECK_FALSE(counts.admit("L", "::1", rules, 0).ok());
  CHECK(*counts.admit("L", "::2", rules, 0) == 0);
  CHECK(*counts.admit("L", "::3", rules, 0) == 200);
  CHECK(*counts.admit("NODES", "::1", rules, 0) == 0);
  CHECK(*counts.admit("L", "::1", rules, 2000) == 0);
  CHECK_FALSE(counts.admit("M", "::4", {.listener = {.per_second = 0}}, 0).ok());
}

TEST_CASE("quota: addresses have one spelling") {
  CHECK(canonical_address("0:0:0:0:0:0:0:1") == "::1");
  CHECK(canonical_address("[2001:DB8:0:0:1:0:0:01]") == "2001:db8::1:0:0:1");
  CHECK(canonical_address("::ffff:10.0.0.1") == "10.0.0.1");
  for (const char* same : {"::", "1::", "1:0:2:3:4:5:6:7", "127.0.0.1"})
    CHECK(canonical_address(same) == same);
  for (const char* bad : {"", "host", "1.2.3", "1.2.3.256", ":::", "1::2::3", "1:2:3:4::5:6:7:8", "::10000"})
    CHECK_FALSE(canonical_address(bad).has_value());
  CHECK(parse_address_limits("10.0.0.1:5, [0::1]:7")->at("::1") == 7);
  for (const char* bad : {"10.0.0.1", "10.0.0.1:-1", "host:1", "7"})
    CHECK_FALSE(parse_address_limits(bad).ok());
}

TEST_CASE("quota: all selectors of a subscription must match as a whole") {
  const ClientProperties client{"x", "orders-1", "librdkafka", "2.1", "::1", "40000"};
  CHECK(ClientMatch::parse("")->matches(client));
  CHECK(ClientMatch::parse("client_id=orders-.*, client_source_address = ::1")->matches(client));
  CHECK_FALSE(ClientMatch::parse("client_id=orders,client_source_address=::1")->matches(client));
  for (const char* bad : {"client_id", "user=x", "client_id=("}) CHECK_FALSE(ClientMatch::parse(bad).ok());
}

}  // namespace
}  // namespace millrace::security
