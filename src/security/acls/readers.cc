#include "security/acls/readers.h"

#include <set>
#include <string>

#include "security/ip_address.h"

namespace millrace::security {

// Clients that the ACLs of the two topics do not name are all alike, so the wildcards stand for them.
bool has_other_readers(const AuthorizerConfig& config, const AclSet& acls, std::string_view copy,
                       std::string_view original) {
  constexpr size_t kClientsMax = 10'000;
  if (!config.enabled) return false;
  std::set<std::string> principals{std::string(kEveryPrincipal)};
  std::set<std::string> hosts{std::string(kWildcard)};
  for (const std::string_view topic : {copy, original}) {
    for (const Acl& acl : acls.matching({ResourceType::topic, std::string(topic), PatternType::match})) {
      principals.insert(acl.principal);
      hosts.insert(canonical_address(acl.host).value_or(acl.host));
    }
  }
  if (principals.size() * hosts.size() > kClientsMax) return true;
  for (const std::string& principal : principals) {
    for (const std::string& host : hosts) {
      Authorizer client(config, principal, {host});
      const auto may_read = [&](std::string_view topic) {
        return (client.permitted(acls, Resource::topic(topic)) & bit_of(Operation::read)) != 0;
      };
      if (may_read(copy) && !may_read(original)) return true;
    }
  }
  return false;
}

}  // namespace millrace::security
