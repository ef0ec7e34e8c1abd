#include "client/admin/security/acls.h"

#include "client/admin/cluster/features.h"
#include "security/acls/roles.h"
#include "wire/messages/create_acls.h"
#include "wire/messages/delete_acls.h"
#include "wire/messages/describe_acls.h"

namespace millrace::client {
namespace {

using security::Acl;
using security::AclFilter;

template <class WireFilter>
void put_acl_filter(const AclFilter& filter, WireFilter& out) {
  out.resource_type_filter = static_cast<int8_t>(filter.resource_type);
  out.resource_name_filter = filter.resource_name;
  out.pattern_type_filter = static_cast<int8_t>(filter.pattern_type);
  out.principal_filter = filter.principal;
  out.host_filter = filter.host;
  out.operation = static_cast<int8_t>(filter.operation);
  out.permission_type = static_cast<int8_t>(filter.permission);
}

template <class Pattern, class Entry>
Acl acl_of_response(const Pattern& pattern, const Entry& entry) {
  return {static_cast<security::ResourceType>(pattern.resource_type),
          pattern.resource_name,
          static_cast<security::PatternType>(pattern.pattern_type),
          entry.principal,
          entry.host,
          static_cast<security::Operation>(entry.operation),
          static_cast<security::Permission>(entry.permission_type)};
}

}  // namespace

Status create_acls(Session& session, const std::set<Acl>& acls) {
  if (std::ranges::any_of(acls, security::is_role_assignment)) {
    TRY_ASSIGN(const bool has_roles, is_millrace(session));
    if (!has_roles)
      return Error(ErrorCode::unsupported_version,
                   "this is not a Millrace cluster: it would store the assignment of a role, and ignore it");
  }
  wire::CreateAclsRequest request;
  for (const Acl& acl : acls) {
    auto& creation = request.creations.emplace_back();
    creation.resource_type = static_cast<int8_t>(acl.resource_type);
    creation.resource_name = acl.resource_name;
    creation.resource_pattern_type = static_cast<int8_t>(acl.pattern_type);
    creation.principal = acl.principal;
    creation.host = acl.host;
    creation.operation = static_cast<int8_t>(acl.operation);
    creation.permission_type = static_cast<int8_t>(acl.permission);
  }
  TRY(session.change(std::move(request), &wire::CreateAclsResponse::results));
  return {};
}

wire::DescribeAclsRequest request_for_acls(const AclFilter& filter) {
  wire::DescribeAclsRequest request;
  put_acl_filter(filter, request);
  return request;
}

Result<std::set<Acl>> acls_in(const wire::DescribeAclsResponse& response) {
  TRY(status_of_result(response));
  std::set<Acl> acls;
  for (const auto& resource : response.resources) {
    for (const auto& entry : resource.acls) acls.insert(acl_of_response(resource, entry));
  }
  return acls;
}

Result<std::set<Acl>> describe_acls(Session& session, const std::vector<AclFilter>& filters) {
  std::set<Acl> acls;
  for (const AclFilter& filter : filters) {
    TRY_ASSIGN(const auto response, session.call(Target::any(), request_for_acls(filter)));
    TRY_ASSIGN(std::set<Acl> found, acls_in(response));
    acls.merge(found);
  }
  return acls;
}

Result<std::set<Acl>> delete_acls(Session& session, const std::vector<AclFilter>& filters) {
  wire::DeleteAclsRequest request;
  for (const AclFilter& filter : filters) put_acl_filter(filter, request.filters.emplace_back());
  TRY_ASSIGN(const auto results,
             session.change(std::move(request), &wire::DeleteAclsResponse::filter_results));
  std::set<Acl> acls;
  for (const auto& result : results) {
    for (const auto& entry : result.matching_acls) {
      TRY(status_of_result(entry));
      acls.insert(acl_of_response(entry, entry));
    }
  }
  return acls;
}

Result<std::set<Acl>> delete_exact_acls(Session& session, const std::set<Acl>& acls) {
  std::vector<AclFilter> filters;
  for (const Acl& acl : acls)
    filters.push_back({acl.resource_type, acl.resource_name, acl.pattern_type, acl.principal, acl.host,
                       acl.operation, acl.permission});
  return delete_acls(session, filters);
}

}  // namespace millrace::client
