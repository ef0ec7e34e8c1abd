#include "security/acls/new_acl.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/strings/text.h"
#include "base/strings/topic_name.h"
#include "security/ip_address.h"

namespace millrace::security {
namespace {

constexpr std::string_view kUserType = "User:";

bool can_match_a_topic(const Acl& acl) {
  return (acl.pattern_type == PatternType::literal && acl.resource_name == kWildcard) ||
         std::ranges::all_of(acl.resource_name, is_topic_character);
}

}  // namespace

Status check_new(const Acl& acl) {
  TRY(check(acl));
  const auto matches_nothing = [](std::string_view what, std::string_view text, std::string_view remedy) {
    return Error(ErrorCode::invalid_request,
                 fmt::format("The {} '{}' would match nothing: {}.", what, bounded_text(text), remedy));
  };
  std::string_view user = acl.principal;
  if (!take_prefix(user, kUserType) || user.empty() || trim(user) != user)
    return matches_nothing("principal", acl.principal, "write User:NAME for each user, or User:* for all");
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
    return Error(
        ErrorCode::invalid_argument,
        fmt::format(
            "an ACL names a user, as NAME or User:NAME. If a user is really called {0}, write User:{0}",
            bounded_text(typed)));
  return std::string(kUserType).append(typed);
}

}  // namespace millrace::security
