// API v3: ACLs. The URL of an ACL is the search that finds it.
#include "base/strings/text.h"
#include "client/admin/security/acls.h"
#include "platform/rest/v3_address.h"

namespace millrace::rest {
namespace {

constexpr char kAclKind[] = "KafkaAcl";

template <class Enum>
Status read_acl_enum(const Json& fields, const std::string& name, bool required, Enum& out) {
  TRY_ASSIGN(const std::string text, text_in(fields, name, required ? "" : "ANY"));
  for (int8_t i = 1; name_of(static_cast<Enum>(i)) != "UNKNOWN"; ++i) {
    out = static_cast<Enum>(i);
    if (name_of(out) == upper_case(text)) return {};
  }
  return problem(Problem::bad_request, name + " is missing or unknown");
}

/// `out` is an Acl or an AclFilter.
Status read_acl_enums(const Json& fields, bool required, auto& out) {
  TRY(read_acl_enum(fields, "resource_type", required, out.resource_type));
  TRY(read_acl_enum(fields, "pattern_type", required, out.pattern_type));
  TRY(read_acl_enum(fields, "operation", required, out.operation));
  return read_acl_enum(fields, "permission", required, out.permission);
}

Result<security::Acl> acl_in(const Json& fields) {
  security::Acl acl;
  TRY(read_acl_enums(fields, true, acl));
  TRY_ASSIGN(acl.resource_name, text_in(fields, "resource_name"));
  TRY_ASSIGN(acl.principal, text_in(fields, "principal"));
  TRY_ASSIGN(acl.host, text_in(fields, "host"));
  TRY(security::check(acl));
  return acl;
}

Json acl_resource(const ProxyCall& call, const security::Acl& acl) {
  const Json fields = {{"resource_type", name_of(acl.resource_type)},
                       {"resource_name", acl.resource_name},
                       {"pattern_type", name_of(acl.pattern_type)},
                       {"principal", acl.principal},
                       {"host", acl.host},
                       {"operation", name_of(acl.operation)},
                       {"permission", name_of(acl.permission)}};
  Address at = Address::of_cluster(call).below("/acls?");
  for (const auto& field : fields.items())
    at.url += field.key() + "=" + http::percent_encode(field.value().get<std::string>()) + "&";
  at.url.pop_back();
  Json out = at.resource(kAclKind, fields);
  out["metadata"].erase("resource_name");
  return out;
}

Answer search_or_delete_acls(const ProxyCall& call) {
  const bool deletes = call.request.method == "DELETE";
  Json fields = Json::object();
  for (const auto& [name, value] : call.request.query_params) {
    if (!value.empty()) fields[name] = value;
  }
  security::AclFilter filter{.resource_name = serde::string_member(fields, "resource_name"),
                             .principal = serde::string_member(fields, "principal"),
                             .host = serde::string_member(fields, "host")};
  TRY(read_acl_enums(fields, deletes, filter));
  TRY_ASSIGN(const auto acls,
             (deletes ? client::delete_acls : client::describe_acls)(call.session(), {filter}));
  Resources items;
  for (const security::Acl& acl : acls) items.push_back(acl_resource(call, acl));
  return deletes ? json_response({{"data", std::move(items)}})
                 : list_response(call, kAclKind, std::move(items));
}

Answer post_acl(const ProxyCall& call) {
  TRY_ASSIGN(const Json body, call.body());
  TRY_ASSIGN(const security::Acl acl, acl_in(body));
  TRY(client::create_acls(call.session(), {acl}));
  return http::Response{
      .status = 201,
      .headers = {{"location", acl_resource(call, acl)["metadata"]["self"].get<std::string>()}}};
}

Answer post_acls(const ProxyCall& call) {
  TRY_ASSIGN(const Json body, call.body());
  TRY_ASSIGN(const auto items, list_in(body, "data"));
  if (items.empty()) return problem(Problem::unprocessable, "data must not be empty");
  std::set<security::Acl> acls;
  for (const Json& item : items) {
    TRY_ASSIGN(const security::Acl acl, acl_in(item));
    acls.insert(acl);
  }
  TRY(client::create_acls(call.session(), acls));
  return http::Response{.status = 201};
}

}  // namespace

void add_v3_acls(Routes& routes) {
  const std::string path = std::string(kClusterPath) + "/acls";
  const std::vector<std::string> filter = {"resource_type", "resource_name", "pattern_type", "principal",
                                           "host",          "operation",     "permission"};
  routes.add("GET", path, "Search ACLs", search_or_delete_acls, filter);
  routes.add("DELETE", path, "Delete ACLs", search_or_delete_acls, filter);
  routes.add("POST", path, "Create an ACL", post_acl);
  routes.add("POST", path + ":batch", "Create several ACLs", post_acls);
}

}  // namespace millrace::rest
