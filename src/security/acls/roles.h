// Roles. The ACLs of a role have the principal "Role:NAME". That a user or a group has the role is an ACL, too:
//
//   ALLOW User:ann from * to ALL USER:LITERAL:Role:analysts
//
// So Kafka's requests and tools manage roles, and mirrors and backups copy them together with the ACLs.
#pragma once

#include <string>
#include <string_view>

#include "security/acls/acl.h"

namespace millrace::security {

inline constexpr std::string_view kRoleType = "Role:";
inline constexpr std::string_view kGroupType = "Group:";

/// "Role:NAME" for NAME or Role:NAME.
inline std::string principal_of_role(std::string_view typed) {
  return std::string(typed.starts_with(kRoleType) ? "" : kRoleType).append(typed);
}

/// The entry that gives `role` ("Role:NAME") to `member` ("User:NAME", "User:*" or "Group:NAME").
inline Acl role_assignment(std::string role, std::string member) {
  return {ResourceType::user,     std::move(role), PatternType::literal, std::move(member),
          std::string(kWildcard), Operation::all,  Permission::allow};
}

/// Whether the entry's resource is a role. Only an entry of role_assignment() has an effect.
inline bool is_about_role(const Acl& acl) {
  return acl.resource_type == ResourceType::user && acl.resource_name.starts_with(kRoleType);
}

inline bool is_role_assignment(const Acl& acl) {
  return is_about_role(acl) && acl == role_assignment(acl.resource_name, acl.principal);
}

/// The role that the entry belongs to or assigns; empty for other entries.
inline std::string_view role_of(const Acl& acl) {
  if (is_role_assignment(acl)) return acl.resource_name;
  return acl.principal.starts_with(kRoleType) ? std::string_view(acl.principal) : std::string_view();
}

}  // namespace millrace::security
