#include "security/acls/new_acl.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/strings/text.h"
#include "base/strings/topic_name.h"
#include "security/acls/roles.h"
#include "security/ip_address.h"

namespace millrace::security {
namespace {

constexpr std::string_view kUserType = "User:";

bool can_match_a_topic(const Acl& acl) {
  return (acl.pattern_type == PatternType::literal && acl.resource_name == kWildcard) ||
         std::ranges::all_of(acl.resource_name, is_topic_character);
}

bool is_principal_of_type(std::string_view principal, std::string_view type) {
  return take_prefix(principal, type) && !principal.empty() && trim(principal) == principal &&
         (type == kUserType || principal != kWildcard);
}

}  // namespace

Status check_new(const Acl& acl) {
  TRY(check(acl));
  const auto matches_nothing = [](std::string_view what, std::string_view text, std::string_view remedy) {
    return Error(ErrorCode::invalid_request,
                 fmt::format("The {} '{}' would match nothing: {}.", what, bounded_text(text), remedy));
  };
  if (is_about_role(acl) && !(is_role_assignment(acl) && is_principal_of_type(acl.resource_name, kRoleType)))
    return matches_nothing(
        "role", acl.resource_name,
        "a role is assigned by its literal name, with ALLOW, the operation ALL and the host *");
  if (!is_principal_of_type(acl.principal, kUserType) &&
      !is_principal_of_type(acl.principal, is_about_role(acl) ? kGroupType : kRoleType))
    return matches_nothing("principal", acl.principal,
                           is_about_role(acl)
                               ? "a role is assigned to User:NAME or Group:NAME"
                               : "write User:NAME for each user, User:* for all, or Role:NAME");
  if (acl.host != kWildcard && !AddressRange::parse(acl.host))
    return matches_nothing("host", acl.host, "write an IP address, a range such as 10.0.0.0/8, or *");
  if (acl.resource_type == ResourceType::topic && !can_match_a_topic(acl))
    return matches_nothing(
        "topic", acl.resource_name,
        "write one name, '*' alone, or a prefix without '*' (--prefix on the command line)");
  return {};
}

Result<std::string> principal_of_user(std::string_view typed) {
  if (typed.starts_with(kUserType)) return std::string(typed);
  const size_t colon = typed.find(':');
  const std::string type = lower_case(typed.substr(0, colon));
  if (colon != std::string_view::npos &&
      (type == "user" || type == "group" || type == "role" || type == "redpandarole"))
    return Error(ErrorCode::invalid_argument,
                 fmt::format("write a user as NAME or User:NAME, and use \"millrace role\" for roles and "
                             "groups. If a user is really called {0}, write User:{0}",
                             bounded_text(typed)));
  return std::string(kUserType).append(typed);
}

}  // namespace millrace::security
