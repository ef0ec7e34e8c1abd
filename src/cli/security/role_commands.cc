#include "cli/security/role_commands.h"

#include <fmt/format.h>

#include "cli/output/json.h"
#include "cli/security/acl_commands.h"
#include "client/admin/security/roles.h"
#include "security/acls/new_acl.h"
#include "security/acls/roles.h"
#include "security/principal.h"

namespace millrace::cli {
namespace {

Result<client::Role> find_role(Session& session, const std::string& typed) {
  TRY_ASSIGN(const auto roles, client::describe_roles(session));
  const auto found = roles.find(security::principal_of_role(typed).substr(security::kRoleType.size()));
  if (found != roles.end()) return found->second;
  return Error(ErrorCode::not_found,
               fmt::format("there is no role {}; \"millrace role grant\" creates one", typed));
}

std::string members_text(const std::set<std::string>& names) {
  return names.empty() ? "-" : printable(fmt::to_string(fmt::join(names, ", ")));
}

}  // namespace

Status execute(const RoleAssignment& options, const CommandContext& context) {
  TRY_ASSIGN(const auto entries, client::role_assignments(options.role, options.users, options.groups));
  if (entries.empty()) return Error(ErrorCode::invalid_argument, "specify --user or --oidc-group");
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  TRY(find_role(*session, options.role));
  if (options.assigns) return client::create_acls(*session, entries);
  TRY_ASSIGN(const auto deleted, client::delete_exact_acls(*session, entries));
  std::vector<std::string> absent;
  for (const security::Acl& entry : entries) {
    if (!deleted.contains(entry)) absent.push_back(entry.principal);
  }
  if (absent.empty()) return {};
  return Error(ErrorCode::not_found, fmt::format("the role was not assigned to {}", fmt::join(absent, ", ")));
}

Status execute(const RoleList& options, const CommandContext& context) {
  TRY_ASSIGN(const std::string principal, security::principal_of_user(options.user));
  const std::string user(security::Principal{principal}.name());
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  TRY_ASSIGN(const auto roles, client::describe_roles(*session));
  Table table({{"role", "ROLE"}, {"acls", "ACLS"}, {"users", "USERS"}, {"groups", "OIDC GROUPS"}});
  for (const auto& [name, role] : roles) {
    if (user.empty() || role.users.contains(user) || role.users.contains("*"))
      table.add({name, int64_t{std::ssize(role.acls)}, int64_t{std::ssize(role.users)},
                 int64_t{std::ssize(role.groups)}});
  }
  return print_table(table, context.output, "there are no such roles");
}

Status execute(const RoleDescribe& options, const CommandContext& context) {
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  TRY_ASSIGN(const client::Role role, find_role(*session, options.role));
  const Table acls = acl_table(role.acls);
  if (context.output == Output::json)
    return print(render_json(
        {{"role", options.role}, {"users", role.users}, {"groups", role.groups}, {"acls", json_of(acls)}}));
  return print(fmt::format("users: {}\nOIDC groups: {}\n\n{}", members_text(role.users),
                           members_text(role.groups), acls.text()));
}

Status execute(const RoleDelete& options, const CommandContext& context) {
  TRY(confirm(options.yes, "deleting the role " + options.role));
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  return client::delete_role(*session, options.role);
}

}  // namespace millrace::cli
