#include "unit/control/controller_fixture.h"

namespace millrace::control {
namespace {

using security::ScramMechanism;

security::Acl read_acl(const std::string& topic) {
  return {.resource_type = security::ResourceType::topic,
          .resource_name = topic,
          .principal = "User:ann",
          .operation = security::Operation::read};
}

CredentialChange new_credential(ScramMechanism mechanism, int32_t iterations = 4096) {
  return {mechanism, false, iterations, {1}, Bytes(mechanism == ScramMechanism::sha256 ? 32 : 64)};
}

TEST_CASE("security: the format level rises only with every broker, and never falls") {
  const std::string name(meta::kFormatFeature);
  Fixture f(1);  // the broker lists no features, like one that is older than millrace.version
  f.fence(1);
  CHECK(f.run(UpdateFeatures{{{name, 1}}}).outcome.error == ErrorCode::invalid_update_version);
  RegisterBroker upgraded = Fixture::registration(1, {}, 2);
  upgraded.features = supported_features();
  REQUIRE(f.run(upgraded).outcome.ok());
  CHECK(f.image().format_level() == 0);
  REQUIRE(f.run(UpdateFeatures{{{name, 1}}}).outcome.ok());
  CHECK(f.image().format_level() == 1);
  CHECK(f.run(Fixture::registration(2)).outcome.error == ErrorCode::unsupported_version);
  CHECK_FALSE(f.run(UpdateFeatures{{{name, 0, FeatureUpgrade::unsafe_downgrade}}}).outcome.ok());
}

TEST_CASE("security: ACLs are created once and deleted by overlapping filters") {
  Fixture f(1, {}, {.acls_total = 2, .acl_comparisons_per_deletion = 2});
  const Outcomes made = f.run(CreateAcls{{read_acl("a"), read_acl("a"), {}, read_acl("b"), read_acl("c")}});
  CHECK((made[0].ok() && made[1].ok() && made[3].ok() && f.last_records() == 2));
  CHECK(made[2].error == ErrorCode::invalid_request);
  CHECK(made[4].error == ErrorCode::policy_violation);

  const security::Acl a = read_acl("a");
  const security::AclFilter exact{a.resource_type, "a",         a.pattern_type, a.principal,
                                  a.host,          a.operation, a.permission};
  const auto gone =
      f.run(DeleteAcls{{{.resource_name = "a"}, exact, {.operation = security::Operation::unknown}, {}}});
  CHECK((gone[0].acls == std::vector{a} && gone[1].acls == std::vector{a}));
  CHECK(gone[2].outcome.error == ErrorCode::invalid_request);
  CHECK(gone[3].outcome.error == ErrorCode::policy_violation);
  CHECK(f.image().acls().matching({}) == std::vector{read_acl("b")});
}

TEST_CASE("security: all credentials of a user change, or none") {
  Fixture f(1, {}, {.users_total = 1});
  const auto alter = [&](const std::string& user, std::vector<CredentialChange> changes) {
    AlterCredentials request;
    request.users[user] = std::move(changes);
    return f.run(request).at(0).error;
  };
  const CredentialChange good = new_credential(ScramMechanism::sha256);
  const CredentialChange removal{ScramMechanism::sha512, true};
  CHECK(alter("", {good}) == ErrorCode::unacceptable_credential);
  CHECK(alter("ann", {good, good}) == ErrorCode::duplicate_resource);
  CHECK(alter("ann", {good, removal}) == ErrorCode::resource_not_found);
  CHECK(alter("ann", {good, new_credential(ScramMechanism{3})}) == ErrorCode::unsupported_sasl_mechanism);
  for (const CredentialChange& bad :
       {new_credential(ScramMechanism::sha512, 4095), new_credential(ScramMechanism::sha512, 16385),
        CredentialChange{ScramMechanism::sha512, false, 4096, {1}, Bytes(32)},
        CredentialChange{ScramMechanism::sha512, false, 4096, {}, Bytes(64)}})
    CHECK(alter("ann", {good, bad}) == ErrorCode::unacceptable_credential);
  CHECK_FALSE(f.image().has_had_users());
  CHECK(alter("ann", {good, new_credential(ScramMechanism::sha512)}) == ErrorCode::none);
  CHECK(alter("bob", {good}) == ErrorCode::policy_violation);
  CHECK(alter("ann", {removal}) == ErrorCode::none);
  CHECK(f.image().scram_credential("ann", ScramMechanism::sha256) != nullptr);
  CHECK(f.image().scram_credential("ann", ScramMechanism::sha512) == nullptr);
}

TEST_CASE("security: all quotas of an entity change, or none") {
  Fixture f(1, {}, {.quota_entities_total = 1});
  const auto alter = [&](const QuotaChange& change) { return f.run(AlterQuotas{{change}}).at(0).error; };
  const NamedValue ann{"user", "ann"};
  const std::string in = "producer_byte_rate";
  const std::string out = "consumer_byte_rate";
  const QuotaChange both{{ann}, {{in, 1}, {out, 2}}};
  CHECK(alter({{ann}, {{in, 1}, {out, -1}}}) == ErrorCode::invalid_request);
  CHECK(alter({{ann}, {{in, 1}, {in, 2}}}) == ErrorCode::invalid_request);
  CHECK(alter({{ann, ann}, both.limits}) == ErrorCode::invalid_request);
  const Outcomes validated = f.run(AlterQuotas{{both, both}, true});
  CHECK((validated[0].ok() && !validated[1].ok() && !f.image().quotas()));
  REQUIRE(alter(both) == ErrorCode::none);
  CHECK(alter({{{"user", "bob"}}, both.limits}) == ErrorCode::policy_violation);
  REQUIRE(alter({{ann}, {{in, std::nullopt}}}) == ErrorCode::none);
  CHECK(*f.image().quotas()->find(security::QuotaEntity{{"user", "ann"}}) ==
        security::QuotaValues{{security::QuotaKind::fetch, 2}});
}

TEST_CASE("security: a token is renewed up to its lifetime, expires and is removed") {
  Fixture f(1, {{"delegation.token.expiry.time.ms", "100"}, {"delegation.token.max.lifetime.ms", "250"}},
            {.tokens_per_requester = 1});
  const auto at = [&](int64_t ms, const auto& request) {
    const Decision<TokenReply> decision = f.controller().handle(request, Now{ms, ms});
    f.apply(decision.records);
    return decision.reply;
  };
  const auto renewal = [](const char* by, int64_t period_ms) {
    return ChangeTokenExpiry{ChangeTokenExpiry::Kind::renew, {7}, by, period_ms};
  };
  const auto expiry = [](int64_t period_ms) {
    return ChangeTokenExpiry{ChangeTokenExpiry::Kind::expire, {7}, "User:a", period_ms};
  };
  const CreateToken create{
      {.id = "t", .owner = "User:a", .requester = "User:b", .renewers = {"User:c"}, .fingerprint = {7}},
      INT64_MAX};
  const security::DelegationToken made = at(1000, create).token;
  CHECK((made.issue_ms == 1000 && made.expiry_ms == 1100 && made.max_ms == 1250));
  CHECK(at(1000, create).outcome.error == ErrorCode::policy_violation);
  CHECK(at(1010, renewal("User:d", -1)).outcome.error == ErrorCode::delegation_token_owner_mismatch);
  CHECK(at(1010, renewal("User:a", 50)).token.expiry_ms == 1060);
  CHECK(at(1060, renewal("User:b", INT64_MAX)).token.expiry_ms == 1160);
  CHECK(at(1160, renewal("User:c", -1)).token.expiry_ms == 1250);
  CHECK(at(1160, expiry(INT64_MAX)).token.expiry_ms == 1250);
  CHECK(at(1160, expiry(10)).token.expiry_ms == 1170);
  f.apply(f.controller().tick({1170, 1170}).records);
  CHECK(at(1171, renewal("User:a", -1)).outcome.error == ErrorCode::delegation_token_expired);
  f.apply(f.controller().tick({4'000'000, 4'000'000}).records);
  CHECK(at(4'000'000, expiry(-1)).outcome.error == ErrorCode::delegation_token_not_found);
}

TEST_CASE("security: subscriptions to client metrics are checked and limited") {
  Fixture f(1, {}, {.metrics_subscriptions = 1});
  const auto alter = [&](const char* name, const Alteration& change) {
    const AlteredResource resource{{meta::ResourceType::client_metrics, name}, {change}};
    return f.run(IncrementalAlterConfigs{{resource}}).resources.at(0).outcome.error;
  };
  CHECK(alter("", {"metrics", AlterOp::set, "*"}) == ErrorCode::invalid_request);
  CHECK(alter("s", {"retention.ms", AlterOp::set, "1"}) == ErrorCode::invalid_request);
  CHECK(alter("s", {"interval.ms", AlterOp::set, "99"}) == ErrorCode::invalid_config);
  CHECK(alter("s", {"match", AlterOp::set, "colour=red"}) == ErrorCode::invalid_config);
  CHECK(alter("s", {"metrics", AlterOp::append, "org.apache"}) == ErrorCode::none);
  CHECK(alter("t", {"metrics", AlterOp::set, "*"}) == ErrorCode::policy_violation);
  CHECK(f.image().configured(meta::ResourceType::client_metrics) == std::vector<std::string>{"s"});
}

}  // namespace
}  // namespace millrace::control
