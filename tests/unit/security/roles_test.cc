#include "security/acls/roles.h"

#include <random>

#include "security/acls/new_acl.h"
#include "security/acls/readers.h"
#include "support/catch.h"

namespace millrace::security {
namespace {

Acl reading(std::string topic, std::string principal, Permission permission = Permission::allow) {
  return {ResourceType::topic, std::move(topic), PatternType::literal, std::move(principal), "*",
          Operation::read,     permission};
}

TEST_CASE("roles decide like their ACLs given to each member") {
  for (uint32_t seed = 1; seed <= 50; ++seed) {
    std::mt19937 dice(seed);
    AclSet with_roles;
    AclSet expanded;
    for (int number = 0; number < 30; ++number) {
      const std::string role = "Role:" + std::to_string(number);
      const std::string member =
          std::array{"User:ann", "User:*", "Group:a", "Group:b", "User:bob", "User:a"}[dice() % 6];
      with_roles.insert(role_assignment(role, member));
      Acl acl = reading(std::string(1 + dice() % 6, 't'), role,
                        dice() % 8 == 0 ? Permission::deny : Permission::allow);
      if (dice() % 5 == 0) acl.pattern_type = PatternType::prefixed;
      with_roles.insert(acl);
      acl.principal = "User:ann";
      if (dice() % 4 == 0) {
        with_roles.erase(role_assignment(role, member));
      } else if (member == "User:ann" || member == "User:*" || member == "Group:a") {
        expanded.insert(acl);
      }
    }
    Authorizer member({}, "User:ann", {"::1"}, {"Group:a"});
    Authorizer plain({}, "User:ann", {"::1"});
    for (std::string topic = "t"; topic.size() < 8; topic += 't')
      REQUIRE(member.permitted(with_roles, Resource::topic(topic)) ==
              plain.permitted(expanded, Resource::topic(topic)));
  }
}

TEST_CASE("only an exact assignment gives a role") {
  const Acl exact = role_assignment("Role:staff", "Group:all");
  CHECK(check_new(exact).ok());
  std::vector<Acl> others(6, exact);
  others[0].pattern_type = PatternType::prefixed;
  others[1].permission = Permission::deny;
  others[2].host = "10.0.0.1";
  others[3].operation = Operation::create_tokens;
  others[4].resource_name = "*";
  others[5].principal = "Role:other";
  AclSet acls;
  for (const Acl& other : others) {
    CHECK_FALSE(check_new(other).ok());
    acls.insert(other);
  }
  CHECK(acls.roles_of("User:ann", std::vector<std::string>{"Group:all"}).empty());
  CHECK_FALSE(check_new(reading("t", "Role:*")).ok());
  CHECK_FALSE(check_new(role_assignment("Role:staff", "Group:*")).ok());
}

TEST_CASE("the members of roles count as readers of a copy") {
  AclSet acls;
  const auto leaks_after = [&](const Acl& acl) {
    return acls.insert(acl) && has_other_readers({true}, acls, "copy", "original");
  };
  CHECK_FALSE(leaks_after(reading("copy", "Role:staff")));
  CHECK(leaks_after(role_assignment("Role:staff", "Group:all")));
  CHECK_FALSE(leaks_after(reading("original", "Role:staff")));
  CHECK_FALSE(leaks_after(reading("original", "Role:interns", Permission::deny)));
  CHECK(leaks_after(role_assignment("Role:interns", "Group:summer")));
}

}  // namespace
}  // namespace millrace::security
