// `millrace role`: who has which role. `role grant` and `role revoke` are an AclCommand.
#pragma once

#include <string>
#include <vector>

#include "cli/context.h"

namespace millrace::cli {

/// `role assign` and `role unassign`.
struct RoleAssignment {
  bool assigns = true;
  std::string role;
  std::vector<std::string> users;
  std::vector<std::string> groups;
};
struct RoleList {
  std::string user;  // empty: all roles
};
struct RoleDescribe {
  std::string role;
};
struct RoleDelete {
  std::string role;
  bool yes = false;
};

Status execute(const RoleAssignment& options, const CommandContext& context);
Status execute(const RoleList& options, const CommandContext& context);
Status execute(const RoleDescribe& options, const CommandContext& context);
Status execute(const RoleDelete& options, const CommandContext& context);

}  // namespace millrace::cli
