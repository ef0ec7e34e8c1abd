// The section `acls` of a manifest.
#include <fmt/format.h>

#include "cli/manifest/sections.h"
#include "cli/security/acl_commands.h"
#include "client/admin/acls.h"
#include "platform/serde/json/document.h"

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
  std::vector<security::AclFilter> filters;
  for (const security::Acl& acl : acls)
    filters.push_back({acl.resource_type, acl.resource_name, acl.pattern_type, acl.principal, acl.host,
                       acl.operation, acl.permission});
  TRY(client::delete_acls(session, filters));
  return {};
}

/// The first of these changes that is carried out sends all of them in one request. A state in between could allow
/// too much, or lock the caller out.
void plan_acls_at_once(const char* action, const std::set<security::Acl>& acls,
                       Status (*send)(client::Session&, const std::set<security::Acl>&), ManifestPlan& plan) {
  const auto carry_out = [&session = plan.session, send,
                          unsent = std::make_shared<std::set<security::Acl>>(acls)] {
    return unsent->empty() ? Status() : send(session, std::exchange(*unsent, {}));
  };
  for (const security::Acl& acl : acls)
    plan.changes.push_back({action, "acl", acl.principal, to_string(acl), carry_out});
}

}  // namespace

Result<Json> export_acls(Session& session, const CommandContext&) {
  TRY_ASSIGN(const auto acls, client::describe_acls(session, {security::AclFilter()}));
  std::map<security::Acl, std::vector<std::string_view>> operations;
  for (security::Acl acl : acls) {
    const security::Operation operation = std::exchange(acl.operation, security::Operation::any);
    operations[acl].push_back(name_of(operation));
  }
  Json section = Json::array();
  for (const auto& [acl, names] : operations) {
    section.push_back({{"principal", acl.principal},
                       {"host", acl.host},
                       {"permission", name_of(acl.permission)},
                       {"resource_type", name_of(acl.resource_type)},
                       {"pattern_type", name_of(acl.pattern_type)},
                       {"name", acl.resource_name},
                       {"operations", names}});
  }
  return section;
}

Status plan_acls(const Json& section, ManifestPlan& plan) {
  std::set<security::Acl> wanted;
  for (size_t i = 0; i < section.size(); ++i) {
    if (const Status read = read_acl_entry(section[i], wanted); !read.ok())
      return about(fmt::format("entry {}", i + 1), read.error());
  }
  TRY_ASSIGN(const auto current, client::describe_acls(plan.session, {security::AclFilter()}));
  std::set<security::Acl> surplus;
  for (const security::Acl& acl : current) {
    if (wanted.erase(acl) == 0) surplus.insert(acl);
  }
  for (const security::Acl& acl : wanted) {
    TRY(parse_operation(std::string(name_of(acl.operation)), acl.resource_type));
    if (const Status valid = check_new_acl(acl); !valid.ok()) return about(to_string(acl), valid.error());
  }
  plan_acls_at_once("create", wanted, client::create_acls, plan);
  if (plan.prunes("acls")) plan_acls_at_once("delete", surplus, delete_exactly, plan);
  return {};
}

}  // namespace millrace::cli
