// The roles of a cluster, read from its ACLs (security/acls/roles.h). Names here have no "Role:", "User:" or "Group:".
#pragma once

#include <map>

#include "client/admin/security/acls.h"

namespace millrace::client {

struct Role {
  std::set<std::string> users;
  std::set<std::string> groups;
  std::set<security::Acl> acls;
};

/// A role exists while it has an ACL or a member. Errors: those of describe_acls().
Result<std::map<std::string, Role>> describe_roles(Session& session);
/// The entries that give the role to these users and groups. Error: invalid_argument.
Result<std::set<security::Acl>> role_assignments(const std::string& role,
                                                 const std::vector<std::string>& users,
                                                 const std::vector<std::string>& groups);
/// Deletes the ACLs and the assignments at once. Error: not_found.
Status delete_role(Session& session, const std::string& role);

}  // namespace millrace::client
