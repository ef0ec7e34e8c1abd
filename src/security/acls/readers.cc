#include "security/acls/readers.h"

#include <set>
#include <string>

#include "security/acls/roles.h"
#include "security/ip_address.h"

namespace millrace::security {
namespace {

// Clients that the ACLs of the topics do not name are all alike, so the wildcards stand for them. Any user can be in any
// groups, but two groups are enough to show a difference: one that may read the copy, and one that is denied the original.
struct NamedClients {
  std::set<std::string> users{std::string(kEveryPrincipal)};
  std::set<std::string> hosts{std::string(kWildcard)};
  std::set<std::string> allowed_groups{""};
  std::set<std::string> denied_groups{""};

  void add(const AclSet& acls, std::string_view topic) {
    std::set<std::string> allowed_roles;
    std::set<std::string> denied_roles;
    for (const Acl& acl : acls.matching({ResourceType::topic, std::string(topic), PatternType::match})) {
      auto& roles = acl.permission == Permission::deny ? denied_roles : allowed_roles;
      (role_of(acl).empty() ? users : roles).insert(acl.principal);
      hosts.insert(canonical_address(acl.host).value_or(acl.host));
    }
    for (const Acl& acl : acls.matching({ResourceType::user})) {
      const bool is_group = acl.principal.starts_with(kGroupType);
      if (allowed_roles.contains(acl.resource_name))
        (is_group ? allowed_groups : users).insert(acl.principal);
      if (denied_roles.contains(acl.resource_name)) (is_group ? denied_groups : users).insert(acl.principal);
    }
  }
};

}  // namespace

bool has_other_readers(const AuthorizerConfig& config, const AclSet& acls, std::string_view copy,
                       std::string_view original) {
  constexpr size_t kClientsMax = 10'000;
  if (!config.enabled) return false;
  NamedClients named;
  named.add(acls, copy);
  named.add(acls, original);
  if (named.users.size() * named.hosts.size() >
      kClientsMax / named.allowed_groups.size() / named.denied_groups.size())
    return true;
  const auto reads_only_copy = [&](Authorizer client) {
    const auto may_read = [&](std::string_view topic) {
      return (client.permitted(acls, Resource::topic(topic)) & bit_of(Operation::read)) != 0;
    };
    return may_read(copy) && !may_read(original);
  };
  for (const std::string& user : named.users) {
    for (const std::string& host : named.hosts) {
      for (const std::string& allowed : named.allowed_groups) {
        for (const std::string& denied : named.denied_groups) {
          if (reads_only_copy({config, user, {host}, {allowed, denied}})) return true;
        }
      }
    }
  }
  return false;
}

}  // namespace millrace::security
