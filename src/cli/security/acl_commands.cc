#include "cli/security/acl_commands.h"

#include <fmt/format.h>

#include <cctype>
#include <set>

#include "cli/output/table.h"
#include "client/admin/security/acls.h"
#include "security/acls/new_acl.h"
#include "security/acls/roles.h"

namespace millrace::cli {
namespace {

using security::Acl;
using security::AclFilter;
using security::PatternType;
using security::Permission;
using AclOperation = security::Operation;
using AclResource = security::ResourceType;

Result<std::set<AclOperation>> chosen_operations(const AclCommand& o, AclResource type) {
  std::set<AclOperation> out;
  const bool adds = o.action == AclCommand::Action::add;
  if (!adds && o.operations.empty() && !o.producer && !o.consumer) out.insert(AclOperation::any);
  for (const std::string& text : o.operations) {
    TRY_ASSIGN(const AclOperation operation, parse_operation(text, adds ? type : AclResource::any));
    out.insert(operation);
  }
  // READ and WRITE imply DESCRIBE. Without an entry for it, one role can be removed or denied without the other.
  if (o.producer && type == AclResource::topic) out.insert({AclOperation::write, AclOperation::create});
  if (o.producer && type == AclResource::transactional_id) out.insert(AclOperation::write);
  if (o.consumer && (type == AclResource::topic || type == AclResource::group))
    out.insert(AclOperation::read);
  if (!out.empty()) return out;
  return Error(ErrorCode::invalid_argument,
               "each resource needs --operation, --producer (topics, transactional ids) or --consumer "
               "(topics, groups)");
}

Result<std::vector<AclFilter>> chosen_resources(const AclCommand& o) {
  const PatternType pattern = o.prefix                               ? PatternType::prefixed
                              : o.action == AclCommand::Action::list ? PatternType::match
                                                                     : PatternType::literal;
  std::vector<AclFilter> out;
  for (const auto& name : o.topics) out.push_back({AclResource::topic, name, pattern});
  for (const auto& name : o.groups) out.push_back({AclResource::group, name, pattern});
  for (const auto& name : o.transactional_ids) out.push_back({AclResource::transactional_id, name, pattern});
  for (const auto& name : o.tokens) out.push_back({AclResource::delegation_token, name, pattern});
  for (const auto& name : o.token_owners) {
    TRY_ASSIGN(const std::string owner, security::principal_of_user(name));
    out.push_back({AclResource::user, name == "*" ? name : owner, pattern});
  }
  if (o.cluster)
    out.push_back({AclResource::cluster, std::string(security::kClusterName), PatternType::literal});
  return out;
}

Result<std::vector<AclFilter>> chosen_filters(const AclCommand& o) {
  TRY_ASSIGN(std::vector<AclFilter> resources, chosen_resources(o));
  std::vector<std::string> principals;
  for (const std::string& user : o.users) {
    TRY_ASSIGN(principals.emplace_back(), security::principal_of_user(user));
  }
  for (const std::string& role : o.roles) principals.push_back(security::principal_of_role(role));
  if (o.action == AclCommand::Action::add && (principals.empty() || resources.empty()))
    return Error(ErrorCode::invalid_argument, o.roles.empty()
                                                  ? "specify --user and a resource, such as --topic"
                                                  : "specify a resource, such as --topic");
  if (o.action == AclCommand::Action::remove && principals.empty() && resources.empty())
    return Error(ErrorCode::invalid_argument, "specify --user or a resource, such as --topic");
  if (resources.empty())
    resources.push_back({.pattern_type = o.prefix ? PatternType::prefixed : PatternType::any});
  std::vector<AclFilter> out;
  for (AclFilter& filter : resources) {
    if (!o.host.empty()) filter.host = o.host;
    // Removing a DENY entry grants access, so `remove` does that only with --deny.
    if (o.action != AclCommand::Action::list) filter.permission = Permission::allow;
    if (o.deny) filter.permission = Permission::deny;
    TRY_ASSIGN(const std::set<AclOperation> operations, chosen_operations(o, filter.resource_type));
    for (const AclOperation operation : operations) {
      filter.operation = operation;
      if (principals.empty()) out.push_back(filter);
      for (const std::string& principal : principals) out.emplace_back(filter).principal = principal;
    }
  }
  return out;
}

Result<std::set<Acl>> add_acls(Session& session, const std::vector<AclFilter>& filters, bool dry_run) {
  std::set<Acl> acls;
  for (const AclFilter& f : filters) {
    acls.insert(Acl{f.resource_type, *f.resource_name, f.pattern_type, *f.principal, f.host.value_or("*"),
                    f.operation, f.permission});
  }
  for (const Acl& acl : acls) TRY(check_new_acl(acl));
  if (!dry_run) TRY(client::create_acls(session, acls));
  return acls;
}

Result<std::set<Acl>> remove_acls(Session& session, const std::vector<AclFilter>& filters, bool yes) {
  TRY(confirm(yes, "removing ACLs (--dry-run shows them)"));
  TRY_ASSIGN(std::set<Acl> acls, client::delete_acls(session, filters));
  if (acls.empty()) return Error(ErrorCode::not_found, "no ACL matches; is --prefix or --deny missing?");
  return acls;
}

}  // namespace

std::string lower_case_letters(std::string_view text) {
  std::string out;
  for (const char c : text) {
    if (c != '-' && c != '_') out += static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  }
  return out;
}

Result<AclOperation> parse_operation(const std::string& text, AclResource type) {
  std::vector<std::string_view> names;
  for (int i = static_cast<int>(AclOperation::all); i <= static_cast<int>(AclOperation::two_phase_commit);
       ++i) {
    const auto operation = static_cast<AclOperation>(i);
    if (type != AclResource::any && operation != AclOperation::all &&
        (operations_of(type) & bit_of(operation)) == 0)
      continue;
    if (lower_case_letters(text) == lower_case_letters(name_of(operation))) return operation;
    names.push_back(name_of(operation));
  }
  return Error(ErrorCode::invalid_argument,
               fmt::format("the resource type {} has no operation \"{}\", only {}", name_of(type), text,
                           fmt::join(names, ", ")));
}

Status check_new_acl(const Acl& acl) {
  if (const Status valid = security::check_new(acl); !valid.ok())
    return Error(ErrorCode::invalid_argument, valid.error().message);
  return {};
}

Status execute(const AclCommand& options, const CommandContext& context) {
  TRY_ASSIGN(const std::vector<AclFilter> filters, chosen_filters(options));
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  const auto perform = [&] {
    if (options.action == AclCommand::Action::add) return add_acls(*session, filters, options.dry_run);
    if (options.action == AclCommand::Action::list || options.dry_run)
      return client::describe_acls(*session, filters);
    return remove_acls(*session, filters, options.yes);
  };
  TRY_ASSIGN(const std::set<Acl> acls, perform());
  return print(acl_table(acls).render(context.output));
}

Table acl_table(const std::set<Acl>& acls) {
  Table table({{"permission", "PERMISSION"},
               {"principal", "PRINCIPAL"},
               {"host", "HOST"},
               {"operation", "OPERATION"},
               {"resource_type", "RESOURCE"},
               {"pattern_type", "PATTERN"},
               {"name", "NAME"}});
  const auto named = [](auto value) { return std::string(security::name_of(value)); };
  for (const Acl& acl : acls) {
    table.add({named(acl.permission), acl.principal, acl.host, named(acl.operation), named(acl.resource_type),
               named(acl.pattern_type), acl.resource_name});
  }
  return table;
}

}  // namespace millrace::cli
