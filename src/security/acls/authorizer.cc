#include "security/acls/authorizer.h"

#include <algorithm>

#include "base/strings/text.h"

namespace millrace::security {

bool AuthorizerConfig::is_super_user(std::string_view principal) const {
  return std::ranges::contains(super_users, principal);
}

Result<AuthorizerConfig> parse_authorizer_config(std::string_view class_name, std::string_view super_users,
                                                 bool allow_if_no_acl) {
  AuthorizerConfig config{!class_name.empty(), allow_if_no_acl};
  if (config.enabled && class_name != "standard" &&
      class_name != "org.apache.kafka.metadata.authorizer.StandardAuthorizer" &&
      class_name != "kafka.security.authorizer.AclAuthorizer") {
    return Error(ErrorCode::invalid_config,
                 "authorizer.class.name: Java classes cannot be loaded; use "
                 "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
  }
  while (!super_users.empty()) {
    const std::string_view item = trim(take_until(super_users, ';'));
    if (item.empty()) continue;
    if (!item.contains(':'))
      return Error(ErrorCode::invalid_config, "super.users: write " + std::string(item) + " as User:NAME");
    config.super_users.emplace_back(item);
  }
  return config;
}

Authorizer::Authorizer(const AuthorizerConfig& config, std::string principal, std::vector<std::string> hosts,
                       std::vector<std::string> groups)
    : principal_(std::move(principal)),
      hosts_(std::move(hosts)),
      groups_(std::move(groups)),
      super_user_(config.is_super_user(principal_)),
      allow_if_no_acl_(config.allow_if_no_acl) {}

Operations Authorizer::permitted(const AclSet& acls, const Resource& resource) {
  if (super_user_) return ~Operations{0};
  forget_if_changed(acls);
  // A binary search that stops at the match. Ordering by type and length first saves most comparisons of names.
  size_t low = 0;
  for (size_t high = remembered_.size(); low < high;) {
    const size_t middle = (low + high) / 2;
    const Decision& d = remembered_[middle];
    auto order = d.type <=> resource.type;
    if (order == 0) order = d.name.size() <=> resource.name.size();
    if (order == 0) order = std::string_view(d.name) <=> resource.name;
    if (order == 0) return d.permitted;
    if (order < 0) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return decide(acls, resource, low);
}

Operations Authorizer::decide(const AclSet& acls, const Resource& resource, size_t position) {
  // Whoever may create or describe a user's tokens can log in as that user, so this always needs an ACL.
  const bool gives_login =
      resource.type == ResourceType::user || resource.type == ResourceType::delegation_token;
  Operations result = ~Operations{0};
  const AclSet::Roles roles = acls.roles_of(principal_, groups_);
  for (const std::string& host : hosts_) {
    const Grants grants = acls.grants(principal_, host, resource, roles);
    const bool open = allow_if_no_acl_ && !grants.has_acls && !gives_login;
    if (!open) result &= grants.allowed & ~grants.denied;
  }
  const size_t bytes = sizeof(Decision) + resource.name.size();
  if (remembered_bytes_ + bytes > kRememberedBytesMax) {
    forget();
  } else {
    remembered_bytes_ += bytes;
    remembered_.insert(remembered_.begin() + static_cast<std::ptrdiff_t>(position),
                       {resource.type, result, std::string(resource.name)});
  }
  return result;
}

bool Authorizer::may_write_some_topic(const AclSet& acls) {
  // Only wildcard ACLs apply to the empty name, so it stands for the topics without ACLs of their own.
  if ((permitted(acls, Resource::topic("")) & bit_of(Operation::write)) != 0) return true;
  if (!writes_some_topic_) {
    writes_some_topic_ = std::ranges::all_of(hosts_, [&](const std::string& host) {
      return acls.allows_some(principal_, host, Operation::write, ResourceType::topic,
                              acls.roles_of(principal_, groups_));
    });
  }
  return *writes_some_topic_;
}

inline void Authorizer::forget_if_changed(const AclSet& acls) {
  if (!version_.owner_before(acls.version()) && !acls.version().owner_before(version_)) return;
  version_ = acls.version();
  writes_some_topic_.reset();
  forget();
}

void Authorizer::forget() {
  remembered_.clear();
  remembered_bytes_ = 0;
}

}  // namespace millrace::security
