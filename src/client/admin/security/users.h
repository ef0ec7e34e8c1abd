// The users whose passwords the cluster stores (KIP-554).
#pragma once

#include "client/session.h"
#include "security/sasl/scram.h"

namespace millrace::client {

/// For each user, the iterations of each mechanism.
using ScramUsers = std::map<std::string, std::map<security::ScramMechanism, int64_t>>;

/// Errors: cluster_authorization_failed, and the broker's other codes.
Result<ScramUsers> describe_users(Session& session);
/// Creates the user or replaces the password, for all mechanisms. `random_bytes` makes the salts and must be
/// cryptographically secure. After an error, some mechanisms may have the new password.
Status store_password(Session& session, const std::string& user, const std::string& password,
                      const std::function<Bytes(size_t)>& random_bytes);
/// Gives the user a new password, and keeps the present one as the old password, for all mechanisms at once. Errors:
/// not_found, policy_violation (there is an old password already), unsupported_version.
Status add_password(Session& session, const std::string& user, const std::string& password,
                    const std::function<Bytes(size_t)>& random_bytes);
/// Removes the old password, which ends the sessions that logged in with it. Errors: not_found, unsupported_version.
Status retire_old_password(Session& session, const std::string& user);
/// The users that have two passwords.
Result<std::set<std::string>> users_with_old_passwords(Session& session);
/// ACLs and quotas remain. Errors: not_found, and the controller's codes.
Status delete_user(Session& session, const std::string& user);

}  // namespace millrace::client
