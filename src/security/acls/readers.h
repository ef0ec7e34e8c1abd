// Who can read a topic, for the broker's own copies of records.
#pragma once

#include <string_view>

#include "security/acls/authorizer.h"

namespace millrace::security {

/// Whether somebody may read the topic `copy` but not the topic `original`. Also true if the ACLs are too many to tell.
bool has_other_readers(const AuthorizerConfig& config, const AclSet& acls, std::string_view copy,
                       std::string_view original);

}  // namespace millrace::security
