// The sections `acls` and `roles` of a manifest.
#include <fmt/format.h>

#include "cli/manifest/sections.h"
#include "cli/security/acl_commands.h"
#include "client/admin/security/roles.h"
#include "platform/serde/json/document.h"
#include "security/acls/roles.h"

namespace millrace::cli {
namespace {

/// The enumerator from `first` to `last` that the field names.
template <class Enum>
Result<Enum> acl_field(const Json& entry, const char* field, const char* otherwise, Enum first, Enum last) {
  const std::string text = serde::string_member(entry, field).value_or(otherwise);
  std::vector<std::string_view> names;
  for (int i = static_cast<int>(first); i <= static_cast<int>(last); ++i) {
    names.push_back(security::name_of(static_cast<Enum>(i)));
    if (lower_case_letters(text) == lower_case_letters(names.back())) return static_cast<Enum>(i);
  }
  return Error(ErrorCode::invalid_argument,
               fmt::format("{} must be one of {}", field, fmt::join(names, ", ")));
}

Status read_acl_entry(const Json& entry, std::set<security::Acl>& acls) {
  using security::PatternType, security::Permission, security::ResourceType;
  TRY(check_fields(entry, {"principal", "host", "permission", "resource_type", "pattern_type", "name"},
                   {"operations"}));
  security::Acl acl{.resource_name = serde::text_member(entry, "name"),
                    .principal = serde::text_member(entry, "principal"),
                    .host = serde::string_member(entry, "host").value_or("*")};
  TRY_ASSIGN(acl.resource_type,
             acl_field(entry, "resource_type", "", ResourceType::topic, ResourceType::user));
  TRY_ASSIGN(acl.pattern_type,
             acl_field(entry, "pattern_type", "literal", PatternType::literal, PatternType::prefixed));
  TRY_ASSIGN(acl.permission, acl_field(entry, "permission", "allow", Permission::deny, Permission::allow));
  if (acl.resource_type == ResourceType::cluster && acl.resource_name.empty())
    acl.resource_name = security::kClusterName;
  const Json operations = serde::member(entry, "operations");
  if (operations.empty()) return Error(ErrorCode::invalid_argument, "the operations are missing");
  for (const Json& operation : operations) {
    TRY_ASSIGN(acl.operation,
               parse_operation(operation.is_string() ? operation.get<std::string>() : "", ResourceType::any));
    acls.insert(acl);
  }
  return {};
}

Status delete_exactly(client::Session& session, const std::set<security::Acl>& acls) {
  TRY(client::delete_exact_acls(session, acls));
  return {};
}

/// The first of these changes that is carried out sends all of them in one request. A state in between could allow
/// too much, or lock the caller out.
void plan_acls_at_once(const char* action, const std::set<security::Acl>& acls,
                       Status (*send)(client::Session&, const std::set<security::Acl>&), ManifestPlan& plan) {
  auto& unsent = plan.unsent_acls[action];
  if (!unsent) unsent = std::make_shared<std::set<security::Acl>>();
  unsent->insert(acls.begin(), acls.end());
  const auto carry_out = [&session = plan.session, send, unsent] {
    return unsent->empty() ? Status() : send(session, std::exchange(*unsent, {}));
  };
  for (const security::Acl& acl : acls) {
    const std::string_view role = security::role_of(acl);
    plan.changes.push_back(
        {action, role.empty() ? "acl" : "role",
         role.empty() ? acl.principal : std::string(role.substr(security::kRoleType.size())),
         security::is_role_assignment(acl) ? "member " + acl.principal : to_string(acl), carry_out});
  }
}

/// Each section prunes only its own entries.
Status plan_acl_entries(std::string_view section, std::set<security::Acl> wanted, ManifestPlan& plan) {
  TRY_ASSIGN(const auto current, client::describe_acls(plan.session, {security::AclFilter()}));
  std::set<security::Acl> surplus;
  for (const security::Acl& acl : current) {
    if (wanted.erase(acl) == 0 && security::role_of(acl).empty() == (section == "acls")) surplus.insert(acl);
  }
  for (const security::Acl& acl : wanted) {
    TRY(parse_operation(std::string(name_of(acl.operation)), acl.resource_type));
    if (const Status valid = check_new_acl(acl); !valid.ok()) return about(to_string(acl), valid.error());
  }
  plan_acls_at_once("create", wanted, client::create_acls, plan);
  if (plan.prunes(section)) plan_acls_at_once("delete", surplus, delete_exactly, plan);
  return {};
}

Json acl_entries_json(const std::set<security::Acl>& acls) {
  std::map<security::Acl, std::vector<std::string_view>> operations;
  for (security::Acl acl : acls) {
    const security::Operation operation = std::exchange(acl.operation, security::Operation::any);
    operations[acl].push_back(name_of(operation));
  }
  Json entries = Json::array();
  for (const auto& [acl, names] : operations) {
    entries.push_back({{"principal", acl.principal},
                       {"host", acl.host},
                       {"permission", name_of(acl.permission)},
                       {"resource_type", name_of(acl.resource_type)},
                       {"pattern_type", name_of(acl.pattern_type)},
                       {"name", acl.resource_name},
                       {"operations", names}});
  }
  return entries;
}

Result<std::vector<std::string>> role_members(const Json& role, const char* field) {
  std::vector<std::string> names;
  for (const Json& name : serde::member(role, field)) {
    if (!name.is_string())
      return Error(ErrorCode::invalid_argument, fmt::format("{} must be a list of names", field));
    names.push_back(name.get<std::string>());
  }
  return names;
}

Status read_role(const std::string& name, const Json& role, std::set<security::Acl>& acls) {
  TRY(check_fields(role, {}, {"users", "groups", "acls"}));
  TRY_ASSIGN(const auto users, role_members(role, "users"));
  TRY_ASSIGN(const auto groups, role_members(role, "groups"));
  TRY_ASSIGN(auto assignments, client::role_assignments(name, users, groups));
  acls.merge(assignments);
  for (Json entry : serde::member(role, "acls")) {
    if (entry.contains("principal"))
      return Error(ErrorCode::invalid_argument, "the ACLs of a role have no principal");
    if (entry.is_object()) entry["principal"] = security::principal_of_role(name);
    TRY(read_acl_entry(entry, acls));
  }
  return {};
}

}  // namespace

Result<Json> export_acls(Session& session, const CommandContext&) {
  TRY_ASSIGN(auto acls, client::describe_acls(session, {security::AclFilter()}));
  std::erase_if(acls, [](const security::Acl& acl) { return !security::role_of(acl).empty(); });
  return acl_entries_json(acls);
}

Status plan_acls(const Json& section, ManifestPlan& plan) {
  std::set<security::Acl> wanted;
  for (size_t i = 0; i < section.size(); ++i) {
    if (const Status read = read_acl_entry(section[i], wanted); !read.ok())
      return about(fmt::format("entry {}", i + 1), read.error());
  }
  for (const security::Acl& acl : wanted) {
    if (!security::role_of(acl).empty())
      return Error(ErrorCode::invalid_argument, to_string(acl) + " belongs in the section roles");
  }
  return plan_acl_entries("acls", std::move(wanted), plan);
}

Result<Json> export_roles(Session& session, const CommandContext&) {
  TRY_ASSIGN(const auto roles, client::describe_roles(session));
  Json section = Json::object();
  for (const auto& [name, role] : roles) {
    Json acls = acl_entries_json(role.acls);
    for (Json& entry : acls) entry.erase("principal");
    section[name] = {{"users", role.users}, {"groups", role.groups}, {"acls", std::move(acls)}};
  }
  return section;
}

Status plan_roles(const Json& section, ManifestPlan& plan) {
  std::set<security::Acl> wanted;
  for (const auto& role : section.items()) {
    if (const Status read = read_role(role.key(), role.value(), wanted); !read.ok())
      return about(role.key(), read.error());
  }
  return plan_acl_entries("roles", std::move(wanted), plan);
}

}  // namespace millrace::cli
