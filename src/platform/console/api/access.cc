// Users, ACLs, roles and quotas, and the question which entry lets a user do something.
#include "base/strings/text.h"
#include "client/admin/security/acls.h"
#include "client/admin/security/connections.h"
#include "client/admin/security/quotas.h"
#include "client/admin/security/roles.h"
#include "client/admin/security/users.h"
#include "client/admin/topics/configs.h"
#include "io/posix_random.h"
#include "platform/console/api/call.h"
#include "security/acls/authorizer.h"
#include "security/acls/new_acl.h"
#include "security/acls/roles.h"

namespace millrace::console {
namespace {

using security::Acl;

/// The enumerator with Kafka's name; `unknown` if there is none.
template <class Enum>
Enum enumerator_named(std::string_view name) {
  for (int8_t number = 1; number < INT8_MAX; ++number) {
    if (security::name_of(Enum{number}) == name) return Enum{number};
  }
  return Enum::unknown;
}

Json acl_json(const Acl& acl) {
  return {{"principal", acl.principal},
          {"permission", name_of(acl.permission)},
          {"operation", name_of(acl.operation)},
          {"type", name_of(acl.resource_type)},
          {"pattern", name_of(acl.pattern_type)},
          {"resource", acl.resource_name},
          {"host", acl.host}};
}

Result<Acl> acl_of(const Json& json) {
  const auto text = [&](std::string_view key) { return serde::text_member(json, key); };
  const Acl acl{enumerator_named<security::ResourceType>(text("type")),
                text("resource"),
                enumerator_named<security::PatternType>(text("pattern")),
                text("principal"),
                text("host"),
                enumerator_named<security::Operation>(text("operation")),
                enumerator_named<security::Permission>(text("permission"))};
  TRY(security::check(acl));
  return acl;
}

Answer list_acls(const Call& call) {
  security::AclFilter filter;
  if (!call.query("topic").empty())
    filter = {security::ResourceType::topic, call.query("topic"), security::PatternType::match};
  const auto acls = client::describe_acls(call.session(), {filter});
  if (acls.code() == ErrorCode::security_disabled)
    return json_answer(
        {{"total", 0}, {"offset", 0}, {"rows", Json::array()}, {"disabled", message_of(acls.error())}});
  if (!acls.ok()) return acls.error();
  std::map<std::string, const Acl*> by_text;
  const std::string principal = call.query("principal");
  for (const Acl& acl : *acls) {
    if (principal.empty() || acl.principal == principal) by_text[acl.principal + ' ' + to_string(acl)] = &acl;
  }
  Listing listing(call);
  for (const auto& [text, acl] : by_text) listing.offer(text);
  return json_answer(
      listing.page([&](const std::string& text, Json& row) { row = acl_json(*by_text[text]); }));
}

Answer create_acls(const Call& call) {
  std::set<Acl> acls;
  for (const Json& entry : member(call.body, "acls")) {
    TRY_ASSIGN(const Acl acl, acl_of(entry));
    TRY(security::check_new(acl));  // before any is sent, so that no ALLOW is created without its DENY
    acls.insert(acl);
  }
  if (acls.empty()) return bad_request("Choose at least one operation.");
  TRY(client::create_acls(call.session(), acls));
  return json_answer();
}

Answer delete_acl(const Call& call) {
  TRY_ASSIGN(const Acl a, acl_of(call.body));
  TRY_ASSIGN(const auto deleted,
             client::delete_acls(call.session(), {{a.resource_type, a.resource_name, a.pattern_type,
                                                   a.principal, a.host, a.operation, a.permission}}));
  if (deleted.empty()) return Error(ErrorCode::not_found, "There is no such ACL.");
  return json_answer();
}

/// nullopt if the user may not read a broker's settings.
std::optional<security::AuthorizerConfig> authorizer_of(client::Session& session) {
  const auto view = session.metadata(std::vector<std::string>());
  if (!view.ok() || view->brokers().empty()) return std::nullopt;
  const auto described = client::describe_configs(session, {.broker = view->brokers().begin()->first},
                                                  {"super.users", "allow.everyone.if.no.acl.found"});
  if (!described.ok()) return std::nullopt;
  std::map<std::string, std::string> values;
  for (const auto& key : described->configs) {
    if (key.is_sensitive) return std::nullopt;  // Apache Kafka hides the keys of its plug-ins
    values[key.name] = key.value.value_or("");
  }
  const auto parsed = security::parse_authorizer_config(
      "standard", values["super.users"], lower_case(values["allow.everyone.if.no.acl.found"]) == "true");
  return parsed.ok() ? std::optional(*parsed) : std::nullopt;
}

Answer check_access(const Call& call) {
  TRY_ASSIGN(const Acl asked, acl_of(call.body));
  TRY_ASSIGN(const auto acls,
             client::describe_acls(
                 call.session(), {{asked.resource_type, asked.resource_name, security::PatternType::match}}));
  const security::Operations wanted = security::bit_of(asked.operation);
  TRY_ASSIGN(const auto assignments,
             client::describe_acls(call.session(), {{.operation = security::Operation::all}}));
  security::AclSet assigned;
  for (const Acl& acl : assignments) {
    if (security::is_role_assignment(acl) && security::check(acl).ok()) assigned.insert(acl);
  }
  std::vector<std::string> groups;
  const std::string listed = call.text("groups");
  for (const std::string_view group : split_list(listed))
    groups.push_back(std::string(security::kGroupType).append(group));
  const security::AclSet::Roles roles = assigned.roles_of(asked.principal, groups);
  Json allowing = Json::array(), denying = Json::array();
  for (const Acl& acl : acls) {
    security::AclSet alone;
    if (!security::check(acl).ok()) continue;
    alone.insert(acl);
    const security::Grants grants =
        alone.grants(asked.principal, asked.host, {asked.resource_type, asked.resource_name}, roles);
    if ((grants.denied & wanted) != 0) denying.push_back(acl_json(acl));
    if ((grants.allowed & wanted) != 0) allowing.push_back(acl_json(acl));
  }
  const std::optional<security::AuthorizerConfig> config = authorizer_of(call.session());
  const auto verdict = [&](bool allowed, std::string_view why, const Json& entries = Json::array()) {
    return json_answer(
        {{"allowed", allowed}, {"why", why}, {"entries", entries}, {"certain", config.has_value()}});
  };
  if (config && config->is_super_user(asked.principal)) return verdict(true, "The user is in super.users.");
  if (!denying.empty())
    return verdict(false, "An entry denies it, which takes precedence over entries that allow it.", denying);
  if (!allowing.empty()) return verdict(true, "An entry allows it, and none denies it.", allowing);
  if (config && config->allow_if_no_acl && acls.empty())
    return verdict(true, "The resource has no ACL, and allow.everyone.if.no.acl.found is true.");
  return verdict(false, "No entry allows it.");
}

Answer list_roles(const Call& call) {
  const auto roles = client::describe_roles(call.session());
  if (roles.code() == ErrorCode::security_disabled)
    return json_answer(
        {{"total", 0}, {"offset", 0}, {"rows", Json::array()}, {"disabled", message_of(roles.error())}});
  if (!roles.ok()) return roles.error();
  Listing listing(call);
  for (const auto& [name, role] : *roles) listing.offer(name);
  return json_answer(listing.page([&](const std::string& name, Json& row) {
    const client::Role& role = roles->at(name);
    row.update(
        {{"users", first_of(role.users)}, {"groups", first_of(role.groups)}, {"acls", role.acls.size()}});
  }));
}

Answer change_role_members(const Call& call) {
  const std::vector<std::string> named{call.text("member")}, none;
  const bool is_group = call.text("kind") == "group";
  TRY_ASSIGN(const auto entries,
             client::role_assignments(call.name(), is_group ? none : named, is_group ? named : none));
  if (call.text("action") == "assign") {
    TRY(client::create_acls(call.session(), entries));
    return json_answer();
  }
  if (call.text("action") != "unassign") return bad_request("The action must be assign or unassign.");
  TRY_ASSIGN(const auto deleted, client::delete_exact_acls(call.session(), entries));
  if (deleted.empty()) return Error(ErrorCode::not_found, "The role has no such member.");
  return json_answer();
}

Answer remove_role(const Call& call) {
  TRY(client::delete_role(call.session(), call.name()));
  return json_answer();
}

Answer list_users(const Call& call) {
  TRY_ASSIGN(const client::ScramUsers users, client::describe_users(call.session()));
  // In a cluster without passwords, no name is more suspicious than another.
  if (const auto name = call.request.query("knows"))
    return json_answer(users.empty() || users.contains(std::string(*name)));
  TRY_ASSIGN(const auto rotating, client::users_with_old_passwords(call.session()));
  Listing listing(call);
  for (const auto& [name, mechanisms] : users) listing.offer(name);
  return json_answer(listing.page([&](const std::string& name, Json& row) {
    if (rotating.contains(name)) row["old_password"] = true;
    for (const auto& [mechanism, iterations] : users.at(name))
      row["mechanisms"].push_back(security::name_of(mechanism));
  }));
}

/// POST refuses a name that exists, and PUT one that does not.
Answer store_user(const Call& call) {
  const bool is_new = call.request.method == "POST";
  TRY_ASSIGN(const client::ScramUsers users, client::describe_users(call.session()));
  if (users.contains(call.name()) == is_new)
    return is_new ? bad_request("This user exists already.")
                  : changed_since_preview("the user has been deleted");
  if (is_new && trim(call.name()) != call.name()) return bad_request("The name begins or ends with a space.");
  if (call.text("password").empty()) return bad_request("The password is empty.");
  const auto store = member(call.body, "keep_old") == true ? client::add_password : client::store_password;
  TRY(store(call.session(), call.name(), call.text("password"), [](size_t size) {
    Bytes salt(size);
    io::PosixRandom().fill(salt);
    return salt;
  }));
  return json_answer();
}

Answer retire_password(const Call& call) {
  if (member(call.body, "force") != true) TRY(client::check_old_password_unused(call.session(), call.name()));
  TRY(client::retire_old_password(call.session(), call.name()));
  return json_answer();
}

Answer delete_user(const Call& call) {
  TRY(client::delete_user(call.session(), call.name()));
  return json_answer();
}

Answer list_quotas(const Call& call) {
  TRY_ASSIGN(const auto quotas, client::describe_quotas(call.session(), {}));
  Json rows = Json::array();
  for (const client::QuotaSetting& quota : quotas) {
    Json entity = Json::object();
    for (const auto& [type, name] : quota.entity) entity[type] = or_null(name);
    rows.push_back({{"entity", std::move(entity)}, {"key", quota.key}, {"value", quota.value}});
  }
  return json_answer(rows);
}

/// In the entity, null is the default of a type. The value null removes the quota.
Answer change_quota(const Call& call) {
  const Json &given = member(call.body, "entity"), &value = member(call.body, "value");
  if (!value.is_null() && !value.is_number()) return bad_request("The value must be a number.");
  security::QuotaEntity entity;
  for (const auto& part : given.items()) entity[part.key()] = serde::string_member(given, part.key());
  TRY(client::change_quotas(
      call.session(), entity,
      {{call.text("key"), value.is_null() ? std::nullopt : std::optional(value.get<double>())}}));
  return json_answer();
}

}  // namespace

void add_access_routes(Routes& routes) {
  routes.add("GET", "/acls", "List the ACLs", list_acls);
  routes.add("POST", "/acls", "Create ACLs", create_acls);
  routes.add("POST", "/acls/delete", "Delete an ACL", delete_acl);
  routes.add("POST", "/acls/check", "Whether a user may do something, and by which entry", check_access,
             Effect::none);
  routes.add("GET", "/roles", "List the roles", list_roles);
  routes.add("POST", "/roles/{name}/members", "Assign a role, or take it away", change_role_members);
  routes.add("DELETE", "/roles/{name}", "Delete a role", remove_role);
  routes.add("GET", "/users", "List the users with a password", list_users);
  routes.add("POST", "/users/{name}", "Create a user", store_user);
  routes.add("PUT", "/users/{name}", "Replace a password", store_user);
  routes.add("POST", "/users/{name}/retire", "Remove the old one of two passwords", retire_password);
  routes.add("DELETE", "/users/{name}", "Delete a user", delete_user);
  routes.add("GET", "/quotas", "List the quotas", list_quotas);
  routes.add("PATCH", "/quotas", "Set or remove a quota", change_quota);
}

}  // namespace millrace::console
