#include "client/admin/security/roles.h"

#include "base/strings/text.h"
#include "security/acls/new_acl.h"
#include "security/acls/roles.h"

namespace millrace::client {

Result<std::map<std::string, Role>> describe_roles(Session& session) {
  TRY_ASSIGN(const auto acls, describe_acls(session, {security::AclFilter()}));
  std::map<std::string, Role> roles;
  for (const security::Acl& acl : acls) {
    std::string_view name = security::role_of(acl);
    if (!take_prefix(name, security::kRoleType)) continue;
    Role& role = roles[std::string(name)];
    if (!security::is_role_assignment(acl)) {
      role.acls.insert(acl);
      continue;
    }
    (acl.principal.starts_with(security::kGroupType) ? role.groups : role.users)
        .insert(acl.principal.substr(acl.principal.find(':') + 1));
  }
  return roles;
}

Result<std::set<security::Acl>> role_assignments(const std::string& role,
                                                 const std::vector<std::string>& users,
                                                 const std::vector<std::string>& groups) {
  const std::string principal = security::principal_of_role(role);
  std::set<security::Acl> entries;
  for (const std::string& user : users) {
    TRY_ASSIGN(const std::string member, security::principal_of_user(user));
    entries.insert(security::role_assignment(principal, member));
  }
  for (const std::string& group : groups) {
    entries.insert(security::role_assignment(principal, group.starts_with(security::kGroupType)
                                                            ? group
                                                            : std::string(security::kGroupType) + group));
  }
  for (const security::Acl& entry : entries) {
    if (const Status valid = security::check_new(entry); !valid.ok())
      return Error(ErrorCode::invalid_argument, valid.error().message);
  }
  return entries;
}

Status delete_role(Session& session, const std::string& role) {
  const std::string principal = security::principal_of_role(role);
  TRY_ASSIGN(
      const auto deleted,
      delete_acls(session, {{.principal = principal},
                            {security::ResourceType::user, principal, security::PatternType::literal}}));
  if (deleted.empty()) return Error(ErrorCode::not_found, "there is no role " + role);
  return {};
}

}  // namespace millrace::client
