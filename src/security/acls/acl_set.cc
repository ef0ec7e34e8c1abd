// The index has two levels: resource patterns by name, and each pattern's rules by principal and address. A
// decision looks up the literal name, the wildcard and each prefix that has ACLs.
#include "security/acls/acl_set.h"

#include <algorithm>
#include <array>

#include "base/persistent_map.h"
#include "security/acls/roles.h"
#include "security/ip_address.h"

namespace millrace::security {

// An ACL without its resource pattern.
struct AclRule {
  std::string principal;
  std::string address;  // `host` in the spelling of connections, or kSomeRange
  std::string host;
  Operation operation;
  Permission permission;
  std::optional<AddressRange> range;

  auto operator<=>(const AclRule&) const = default;
};

struct AclClient {
  std::string_view principal;
  std::string_view address;
  std::span<const std::string_view> roles{};
};

struct AclRuleOrder {
  bool operator()(const AclRule& a, const AclRule& b) const { return a < b; }
  bool operator()(const AclRule& a, const AclClient& b) const {
    const int order = a.principal.compare(b.principal);
    return order != 0 ? order < 0 : a.address.compare(b.address) < 0;
  }
};

struct AclRuleHash {
  size_t operator()(const AclRule& r) const {
    const std::hash<std::string> hash;
    return (hash(r.principal) * 31 + hash(r.host)) * 64 + static_cast<size_t>(r.operation) * 4 +
           static_cast<size_t>(r.permission);
  }
};

// The values are the operations that the rule allows or denies.
using AclRules = PersistentMap<AclRule, Operations, AclRuleHash, AclRuleOrder>;
// In descending order, so that a scan from a name reaches the prefixes of that name.
using AclPatterns = PersistentMap<std::string, AclRules, std::hash<std::string>, std::greater<>>;

namespace {

constexpr size_t kResourceTypes = static_cast<size_t>(ResourceType::user) + 1;
// A range cannot be looked up by the client's address, so all ranges of a principal are adjacent, and are tried in turn.
constexpr std::string_view kSomeRange = "/";

AclRule rule_of(const Acl& acl) {
  const std::optional<AddressRange> range =
      acl.host.contains('/') ? AddressRange::parse(acl.host) : std::nullopt;
  return {acl.principal,  range ? std::string(kSomeRange) : canonical_address(acl.host).value_or(acl.host),
          acl.host,       acl.operation,
          acl.permission, range};
}

// Only an ACL that allows has implied operations.
Operations covered_by(const Acl& acl) {
  if (acl.operation == Operation::all) return ~Operations{0};
  const Operations own = bit_of(acl.operation);
  if (acl.permission == Permission::deny) return own;
  switch (acl.operation) {
    case Operation::read:
    case Operation::write:
    case Operation::remove:
    case Operation::alter:
      return own | bit_of(Operation::describe);
    case Operation::alter_configs:
      return own | bit_of(Operation::describe_configs);
    default:
      return own;
  }
}

void add_grants(const AclRules* rules, AclClient client, Grants& grants) {
  if (rules == nullptr) return;
  grants.has_acls = true;
  std::optional<AddressRange> peer;  // parsed at the first range
  const auto is_in_range = [&](const AclRule& rule) {
    if (!peer) peer = AddressRange::parse(client.address);
    return rule.range && peer && rule.range->contains(*peer);
  };
  const auto add_rules_of = [&](std::string_view principal) {
    for (const std::string_view address : {client.address, kWildcard, kSomeRange}) {
      rules->scan(AclClient{principal, address}, [&](const AclRule& rule, Operations covered) {
        if (rule.principal != principal || rule.address != address) return false;
        if (address == kSomeRange && !is_in_range(rule)) return true;
        (rule.permission == Permission::deny ? grants.denied : grants.allowed) |= covered;
        return true;
      });
    }
  };
  add_rules_of(client.principal);
  add_rules_of(kEveryPrincipal);
  // Both lists are sorted and skip ahead in turn, so the shorter one determines the cost.
  for (auto role = client.roles.begin(); role != client.roles.end();) {
    std::string_view named;
    rules->scan(AclClient{*role, ""}, [&](const AclRule& rule, Operations) {
      named = rule.principal;
      return false;
    });
    if (named.empty()) break;
    role = std::lower_bound(role, client.roles.end(), named);
    if (role != client.roles.end() && *role == named) add_rules_of(*role++);
  }
}

// Each step finds the greatest pattern that is not above `name`. Any other prefix of `name` is also a prefix of
// that pattern, so `name` can be cut to their common part.
void add_prefixed_grants(const AclPatterns& patterns, std::string_view name, AclClient client,
                         Grants& grants) {
  while (!name.empty()) {
    size_t keep = 0;
    patterns.scan(name, [&](const std::string& prefix, const AclRules& rules) {
      keep = static_cast<size_t>(std::mismatch(name.begin(), name.end(), prefix.begin(), prefix.end()).first -
                                 name.begin());
      if (keep == prefix.size()) {
        add_grants(&rules, client, grants);
        --keep;
      }
      return false;
    });
    name = name.substr(0, keep);
  }
}

size_t patterns_slot(ResourceType type, PatternType pattern) {
  ASSERT(static_cast<size_t>(type) < kResourceTypes);
  return static_cast<size_t>(type) * 2 + (pattern == PatternType::prefixed ? 1 : 0);
}

}  // namespace

struct AclSet::Index {
  std::array<AclPatterns, 2 * kResourceTypes> patterns;
  PersistentMap<std::string, PersistentMap<std::string, bool>> roles;  // by member
  size_t size = 0;

  const AclPatterns& of(ResourceType type, PatternType pattern) const {
    return patterns[patterns_slot(type, pattern)];
  }

  /// A copy in which `acl` is added if it is absent, and removed if it is present.
  std::shared_ptr<const Index> toggled(const Acl& acl) const {
    auto next = std::make_shared<Index>(*this);
    AclPatterns& changed = next->patterns[patterns_slot(acl.resource_type, acl.pattern_type)];
    const AclRules* old = changed.find(acl.resource_name);
    AclRules rules = old == nullptr ? AclRules() : *old;
    if (rules.erase(rule_of(acl))) {
      --next->size;
    } else {
      rules.insert_or_assign(rule_of(acl), covered_by(acl));
      ++next->size;
    }
    if (rules.empty()) {
      changed.erase(acl.resource_name);
    } else {
      changed.insert_or_assign(acl.resource_name, std::move(rules));
    }
    if (is_role_assignment(acl)) {
      auto own =
          roles.contains(acl.principal) ? *roles.find(acl.principal) : PersistentMap<std::string, bool>();
      if (!own.erase(acl.resource_name)) own.insert_or_assign(acl.resource_name, true);
      if (own.empty()) {
        next->roles.erase(acl.principal);
      } else {
        next->roles.insert_or_assign(acl.principal, std::move(own));
      }
    }
    return next;
  }

  /// What holds for every name that begins with `prefix`.
  Grants grants_below(ResourceType type, std::string_view prefix, AclClient client) const {
    Grants found;
    add_grants(of(type, PatternType::literal).find(kWildcard), client, found);
    add_prefixed_grants(of(type, PatternType::prefixed), prefix, client, found);
    return found;
  }
};

bool AclSet::insert(const Acl& acl) {
  ASSERT(check(acl).ok());
  if (contains(acl)) return false;
  index_ = index_ ? index_->toggled(acl) : Index().toggled(acl);
  return true;
}

bool AclSet::erase(const Acl& acl) {
  if (!contains(acl)) return false;
  index_ = index_->toggled(acl);
  return true;
}

bool AclSet::contains(const Acl& acl) const {
  if (!index_ || !check(acl).ok()) return false;
  const AclRules* rules = index_->of(acl.resource_type, acl.pattern_type).find(acl.resource_name);
  return rules != nullptr && rules->contains(rule_of(acl));
}

size_t AclSet::size() const {
  return index_ ? index_->size : 0;
}

void AclSet::for_each(const std::function<void(const Acl&)>& visit) const {
  for (size_t number = 0; index_ && number < kResourceTypes; ++number) {
    const auto type = static_cast<ResourceType>(number);
    for (const PatternType pattern : {PatternType::literal, PatternType::prefixed}) {
      index_->of(type, pattern).for_each([&](const std::string& name, const AclRules& rules) {
        rules.for_each([&](const AclRule& r, Operations) {
          visit({type, name, pattern, r.principal, r.host, r.operation, r.permission});
        });
      });
    }
  }
}

std::vector<Acl> AclSet::matching(const AclFilter& filter) const {
  std::vector<Acl> found;
  for_each([&](const Acl& acl) {
    if (filter.matches(acl)) found.push_back(acl);
  });
  return found;
}

bool AclSet::operator==(const AclSet& other) const {
  return index_ == other.index_ || matching({}) == other.matching({});
}

AclSet::Roles AclSet::roles_of(std::string_view principal, std::span<const std::string> groups) const {
  Roles found;
  if (!index_ || index_->roles.empty()) return found;
  const auto add_roles_of = [&](std::string_view member) {
    if (const auto* own = index_->roles.find(member))
      own->for_each([&](const std::string& role, bool) { found.push_back(role); });
  };
  add_roles_of(principal);
  add_roles_of(kEveryPrincipal);
  for (const std::string& group : groups) add_roles_of(group);
  if (!std::ranges::is_sorted(found)) std::ranges::sort(found);
  found.erase(std::ranges::unique(found).begin(), found.end());
  return found;
}

Grants AclSet::grants(std::string_view principal, std::string_view host, Resource resource,
                      const Roles& roles) const {
  if (!index_) return {};
  const AclClient client{principal, host, roles};
  Grants found = index_->grants_below(resource.type, resource.name, client);
  add_grants(index_->of(resource.type, PatternType::literal).find(resource.name), client, found);
  return found;
}

bool AclSet::allows_some(std::string_view principal, std::string_view host, Operation operation,
                         ResourceType type, const Roles& roles) const {
  if (!index_) return false;
  const AclClient client{principal, host, roles};
  bool found = false;
  for (const PatternType pattern : {PatternType::literal, PatternType::prefixed}) {
    index_->of(type, pattern).for_each([&](const std::string& name, const AclRules& rules) {
      if (found) return;
      Grants own;
      add_grants(&rules, client, own);
      if ((own.allowed & ~own.denied & bit_of(operation)) == 0) return;
      const bool every_name = pattern == PatternType::literal && name == kWildcard;
      found = every_name || (index_->grants_below(type, name, client).denied & bit_of(operation)) == 0;
    });
  }
  return found;
}

}  // namespace millrace::security
