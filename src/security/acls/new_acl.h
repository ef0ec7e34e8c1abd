// The rules for an ACL that is about to be created. An entry that can match nothing looks like a protection and is
// none, so it is rejected at every door. Stored entries only have to pass check().
#pragma once

#include "security/acls/acl.h"

namespace millrace::security {

/// Error: invalid_request, which says how to write the entry.
Status check_new(const Acl& acl);

/// The principal for what a person has typed as a user: "ann" or "User:ann". Error: invalid_argument, if the text
/// looks like a principal of another type, such as "Group:payments".
Result<std::string> principal_of_user(std::string_view typed);

}  // namespace millrace::security
