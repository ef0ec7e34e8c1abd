#include "security/acls/authorizer.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <random>

#include "support/catch.h"

namespace millrace::security {
namespace {

bool permits(Authorizer& authorizer, const AclSet& acls, Operation operation, Resource resource) {
  return (authorizer.permitted(acls, resource) & bit_of(operation)) != 0;
}

Acl topic_acl(std::string name, PatternType pattern, Permission permission = Permission::allow) {
  return {ResourceType::topic, std::move(name), pattern, "User:ann", "*", Operation::write, permission};
}

// Kafka's documented rules, applied to one ACL after the other. `asked` holds the question.
bool naive_decision(const std::vector<Acl>& acls, const Acl& asked, bool allow_if_no_acl) {
  bool any = false;
  bool allowed = false;
  for (const Acl& a : acls) {
    if (a.resource_type != asked.resource_type) continue;
    const bool applies = a.pattern_type == PatternType::prefixed
                             ? asked.resource_name.starts_with(a.resource_name)
                             : a.resource_name == "*" || a.resource_name == asked.resource_name;
    if (!applies) continue;
    any = true;
    if (a.principal != "User:*" && a.principal != asked.principal) continue;
    if (a.host != "*" && a.host != asked.host) continue;
    const Operation o = a.operation;
    const bool named = o == Operation::all || o == asked.operation;
    if (a.permission == Permission::deny) {
      if (named) return false;
      continue;
    }
    const bool describes =
        o == Operation::read || o == Operation::write || o == Operation::remove || o == Operation::alter;
    allowed = allowed || named || (asked.operation == Operation::describe && describes) ||
              (asked.operation == Operation::describe_configs && o == Operation::alter_configs);
  }
  return any ? allowed : allow_if_no_acl;
}

// Few letters, so that names are often prefixes of each other.
Acl random_acl(std::mt19937& dice) {
  Acl a;
  a.resource_type = dice() % 4 == 0 ? ResourceType::group : ResourceType::topic;
  for (auto n = 1 + dice() % 4; n > 0; --n) a.resource_name += "aaab\xc3*"[dice() % 6];
  a.pattern_type = dice() % 2 == 0 ? PatternType::literal : PatternType::prefixed;
  a.principal = std::array{"User:*", "User:ann", "User:anna", "Group:ann"}[dice() % 4];
  a.host = std::array{"*", "*", "10.0.0.1", "10.0.0.11"}[dice() % 4];
  a.operation = dice() % 4 == 0 ? Operation::all : static_cast<Operation>(3 + dice() % 13);
  a.permission = dice() % 3 == 0 ? Permission::deny : Permission::allow;
  return a;
}

TEST_CASE("1,000,000 decisions equal those of a naive model while ACLs come and go") {
  std::mt19937 dice(19);
  size_t decisions = 0, allowed = 0, wrong = 0;
  while (decisions < 1'000'000) {
    const Acl client = random_acl(dice);
    const AuthorizerConfig config{true, dice() % 2 == 0};
    Authorizer authorizer(config, client.principal, {client.host});
    AclSet acls;
    std::vector<Acl> model;
    for (int step = 0; step < 80; ++step) {
      const Acl acl = model.empty() || dice() % 4 != 0 ? random_acl(dice) : model[dice() % model.size()];
      const AclSet before = acls;
      const bool known = std::erase(model, acl) > 0;
      if (!known) model.push_back(acl);
      REQUIRE((known ? !acls.insert(acl) && acls.erase(acl) : !acls.erase(acl) && acls.insert(acl)));
      REQUIRE(before.contains(acl) == known);
      for (int question = 0; question < 10; ++question) {
        Acl asked = random_acl(dice);
        asked.principal = client.principal;
        asked.host = client.host;
        for (int operation = 3; operation <= 15; ++operation, ++decisions) {
          asked.operation = static_cast<Operation>(operation);
          const bool result =
              permits(authorizer, acls, asked.operation, {asked.resource_type, asked.resource_name});
          allowed += result ? 1u : 0u;
          wrong += result != naive_decision(model, asked, config.allow_if_no_acl) ? 1u : 0u;
        }
      }
    }
    const std::vector<Acl> listed = acls.matching({});
    REQUIRE(std::is_permutation(listed.begin(), listed.end(), model.begin(), model.end()));
    REQUIRE(acls.size() == model.size());
  }
  CHECK(wrong == 0);
  CHECK(allowed > decisions / 10);
  CHECK(allowed < decisions * 9 / 10);
}

TEST_CASE("decisions stay right when there are too many to remember") {
  AclSet acls;
  acls.insert(topic_acl("1", PatternType::prefixed));
  Authorizer ann({}, "User:ann", {"::1"});
  for (int i = 0; i < 3'000; ++i) {
    const std::string name = std::to_string(i * 7 % 1'000);
    REQUIRE(permits(ann, acls, Operation::write, Resource::topic(name)) == (name[0] == '1'));
  }
}

TEST_CASE("an ACL may spell an address as Java does") {
  Acl acl = topic_acl("t", PatternType::literal);
  acl.host = "0:0:0:0:0:0:0:1";
  AclSet acls;
  acls.insert(acl);
  CHECK(acls.grants("User:ann", "::1", Resource::topic("t")).allowed != 0);
  CHECK(acls.grants("User:ann", "::2", Resource::topic("t")).allowed == 0);
  CHECK(acls.matching({}).front() == acl);
}

TEST_CASE("writing to some topic needs an allowed pattern that no denial covers") {
  AclSet acls;
  Authorizer ann({}, "User:ann", {"::1"});
  Authorizer lenient({true, true}, "User:ann", {"::1"});
  const auto after = [&](const Acl& acl) { return acls.insert(acl) && ann.may_write_some_topic(acls); };
  CHECK(lenient.may_write_some_topic(acls));
  CHECK_FALSE(ann.may_write_some_topic(acls));
  CHECK(after(topic_acl("ab", PatternType::literal)));
  CHECK_FALSE(after(topic_acl("ab", PatternType::literal, Permission::deny)));
  CHECK(after(topic_acl("ab", PatternType::prefixed)));
  CHECK_FALSE(after(topic_acl("a", PatternType::prefixed, Permission::deny)));
  CHECK(after(topic_acl("*", PatternType::literal)));
  CHECK_FALSE(after(topic_acl("*", PatternType::literal, Permission::deny)));
  CHECK_FALSE(lenient.may_write_some_topic(acls));
}

TEST_CASE("ACL filters compare names exactly, except with MATCH") {
  AclSet acls;
  for (const char* name : {"*", "a", "ab", "abc"}) {
    acls.insert(topic_acl(name, PatternType::literal));
    acls.insert(topic_acl(name, PatternType::prefixed));
  }
  CHECK(acls.matching({ResourceType::topic, "ab", PatternType::literal}).size() == 1);
  CHECK(acls.matching({ResourceType::topic, "ab", PatternType::any}).size() == 2);
  CHECK(acls.matching({ResourceType::topic, "ab", PatternType::match}).size() == 4);
  CHECK(acls.matching({.pattern_type = PatternType::match}).size() == 8);
  CHECK(acls.matching({.principal = "User:*"}).empty());
  CHECK(acls.matching({.operation = Operation::all}).empty());
  CHECK_FALSE(check(AclFilter{static_cast<ResourceType>(-1)}).ok());
  CHECK_FALSE(check(topic_acl("a", PatternType::match)).ok());
  CHECK_FALSE(check(topic_acl("", PatternType::prefixed)).ok());
}

TEST_CASE("the authorizer's configuration refuses what it cannot enforce") {
  const Result<AuthorizerConfig> config =
      parse_authorizer_config("standard", " User:a ;;User:CN=b,O=c d; ", false);
  CHECK(config->super_users == std::vector<std::string>{"User:a", "User:CN=b,O=c d"});
  CHECK_FALSE(parse_authorizer_config("", "", false)->enabled);
  CHECK_FALSE(parse_authorizer_config("com.example.Authorizer", "", false).ok());
  CHECK_FALSE(parse_authorizer_config("standard", "admin", false).ok());
}

// Hidden; run it by name on a release build.
TEST_CASE("time of a decision with 10,000 ACLs", "[.]") {
  for (const unsigned resources : {10'000u, 1'000u, 1u}) {
    const auto name = [&](size_t i) { return "company.department.topic-" + std::to_string(i % resources); };
    AclSet acls;
    for (size_t i = 0; i < 10'000; ++i) {
      Acl acl = topic_acl(name(i), i % 3 == 0 ? PatternType::prefixed : PatternType::literal);
      acl.principal = "User:service-" + std::to_string(i);
      acls.insert(acl);
    }
    std::mt19937 dice(1);
    std::vector<double> micros;
    while (micros.size() < 100'000) {
      const size_t i = dice() % 10'000;
      const std::string topic = name(i);
      Authorizer fresh({}, "User:service-" + std::to_string(i), {"10.0.0.1"});
      const auto start = std::chrono::steady_clock::now();
      const bool result = permits(fresh, acls, Operation::write, Resource::topic(topic));
      micros.push_back(
          std::chrono::duration<double, std::micro>(std::chrono::steady_clock::now() - start).count());
      REQUIRE(result);
    }
    std::sort(micros.begin(), micros.end());
    std::printf("on %u names: median %.2f us, p99 %.2f us\n", resources, micros[50'000], micros[99'000]);
    CHECK(micros[99'000] < 5);
  }
}

}  // namespace
}  // namespace millrace::security
