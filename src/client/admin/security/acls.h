// Creates, finds and deletes ACLs (KIP-140). Each function fails with the first error that the broker reports;
// other ACLs of the call may have been changed.
#pragma once

#include "client/session.h"
#include "security/acls/acl.h"
#include "wire/messages/describe_acls.h"

namespace millrace::client {

Status create_acls(Session& session, const std::set<security::Acl>& acls);
/// The ACLs that match any of the filters.
Result<std::set<security::Acl>> describe_acls(Session& session,
                                              const std::vector<security::AclFilter>& filters);
/// The two halves of describe_acls(), for callers that cannot block.
wire::DescribeAclsRequest request_for_acls(const security::AclFilter& filter);
Result<std::set<security::Acl>> acls_in(const wire::DescribeAclsResponse& response);
/// Returns the deleted ACLs.
Result<std::set<security::Acl>> delete_acls(Session& session,
                                            const std::vector<security::AclFilter>& filters);
/// Deletes exactly these ACLs, and returns those that existed.
Result<std::set<security::Acl>> delete_exact_acls(Session& session, const std::set<security::Acl>& acls);

}  // namespace millrace::client
