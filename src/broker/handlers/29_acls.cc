// DescribeAcls (29), CreateAcls (30), DeleteAcls (31), versions 1-3 (KIP-140). Without an authorizer each
// answers SECURITY_DISABLED, which admin tools accept.
//   1 pattern types (KIP-290) | 2 flexible | 3 the resource type USER (KIP-373)
#include "broker/handlers/security_change.h"
#include "wire/messages/create_acls.h"
#include "wire/messages/delete_acls.h"
#include "wire/messages/describe_acls.h"

namespace millrace::broker {
namespace {

Status admit_acl_request(const Call& call, Operation operation) {
  if (!call.checks_acls()) return Error(ErrorCode::security_disabled, "no authorizer is configured");
  return check_cluster_permission(call, operation);
}

template <class Filter>
security::AclFilter acl_filter_of(const Filter& f) {
  return {static_cast<security::ResourceType>(f.resource_type_filter),
          f.resource_name_filter,
          static_cast<security::PatternType>(f.pattern_type_filter),
          f.principal_filter,
          f.host_filter,
          static_cast<Operation>(f.operation),
          static_cast<security::Permission>(f.permission_type)};
}

template <class Item>
void put_acl_pattern(const security::Acl& acl, Item& item) {
  item.resource_type = static_cast<int8_t>(acl.resource_type);
  item.resource_name = acl.resource_name;
  item.pattern_type = static_cast<int8_t>(acl.pattern_type);
}

template <class Item>
void put_acl_entry(const security::Acl& acl, Item& item) {
  item.principal = acl.principal;
  item.host = acl.host;
  item.operation = static_cast<int8_t>(acl.operation);
  item.permission_type = static_cast<int8_t>(acl.permission);
}

Status describe_acls(const Call& call, const security::AclFilter& filter,
                     wire::DescribeAclsResponse& response) {
  TRY(admit_acl_request(call, Operation::describe));
  TRY(security::check(filter));
  const auto pattern = [](const security::Acl& a) {
    return std::tie(a.resource_type, a.resource_name, a.pattern_type);
  };
  const std::vector<security::Acl> acls = call.view().image->acls().matching(filter);
  for (size_t i = 0; i < acls.size(); ++i) {
    if (i == 0 || pattern(acls[i]) != pattern(acls[i - 1]))
      put_acl_pattern(acls[i], response.resources.emplace_back());
    put_acl_entry(acls[i], response.resources.back().acls.emplace_back());
  }
  return {};
}

}  // namespace

void handle(Call call, wire::DescribeAclsRequest& request) {
  wire::DescribeAclsResponse response;
  put_outcome(control::Outcome::of(describe_acls(call, acl_filter_of(request), response)), response);
  call.reply(response);
}

void handle(Call call, wire::CreateAclsRequest& request) {
  control::CreateAcls ask;
  for (auto& c : request.creations) {
    ask.acls.push_back({static_cast<security::ResourceType>(c.resource_type), std::move(c.resource_name),
                        static_cast<security::PatternType>(c.resource_pattern_type), std::move(c.principal),
                        std::move(c.host), static_cast<Operation>(c.operation),
                        static_cast<security::Permission>(c.permission_type)});
  }
  auto respond = [acls = ask.acls](const Call& answered, const Result<control::Outcomes>& reply) {
    wire::CreateAclsResponse response;
    for (size_t i = 0; i < acls.size(); ++i) {
      const control::Outcome outcome = outcome_at(reply, i);
      put_outcome(outcome, response.results.emplace_back());
      answered.audit("acl " + security::to_string(acls[i]), outcome.error);
    }
    return response;
  };
  change_security(call, admit_acl_request(call, Operation::alter), std::move(ask), std::move(respond));
}

void handle(Call call, wire::DeleteAclsRequest& request) {
  control::DeleteAcls ask;
  for (const auto& filter : request.filters) ask.filters.push_back(acl_filter_of(filter));
  const auto respond = [count = ask.filters.size()](const Call& answered,
                                                    const Result<std::vector<control::DeletedAcls>>& reply) {
    wire::DeleteAclsResponse response;
    for (size_t i = 0; i < count; ++i) {
      auto& result = response.filter_results.emplace_back();
      const control::Outcome outcome = reply.ok() ? (*reply)[i].outcome : control::Outcome::of(reply.error());
      put_outcome(outcome, result);
      if (!outcome.ok()) {
        answered.audit("acls", outcome.error);
        continue;
      }
      for (const security::Acl& acl : (*reply)[i].acls) {
        auto& deleted = result.matching_acls.emplace_back();
        put_outcome({}, deleted);
        put_acl_pattern(acl, deleted);
        put_acl_entry(acl, deleted);
        answered.audit("acl " + security::to_string(acl), ErrorCode::none);
      }
    }
    return response;
  };
  change_security(call, admit_acl_request(call, Operation::alter), std::move(ask), respond);
}

}  // namespace millrace::broker
