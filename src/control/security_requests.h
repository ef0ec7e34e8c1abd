// Requests to the controller about ACLs, users, delegation tokens and quotas, and the replies. The request
// handlers have authorized the client; the controller checks the values.
#pragma once

#include "control/requests.h"

namespace millrace::control {

/// One for each item of the request, in the same order.
using Outcomes = std::vector<Outcome>;

/// Creating an ACL that exists is no error. Errors: invalid_request, policy_violation (a limit).
struct CreateAcls {
  std::vector<security::Acl> acls;
};

/// A filter deletes all ACLs that it matches, or none. Errors: invalid_request, policy_violation (a limit).
struct DeleteAcls {
  std::vector<security::AclFilter> filters;
};

struct DeletedAcls {
  Outcome outcome;
  std::vector<security::Acl> acls;
};

struct CredentialChange {
  security::ScramMechanism mechanism{};  // may hold any number
  bool remove = false;
  int32_t iterations = 0;
  Bytes salt{};
  Bytes salted_password{};
  /// A step of a rotation: a new password keeps the present one as the old password, and a removal removes only that.
  bool rotates = false;
  /// In place of `salted_password`, for a credential from another cluster.
  Bytes stored_key{};
  Bytes server_key{};
};

/// All changes of one user are made, or none (KIP-554). Errors: unacceptable_credential,
/// unsupported_sasl_mechanism, duplicate_resource, resource_not_found, policy_violation (a limit).
struct AlterCredentials {
  std::map<std::string, std::vector<CredentialChange>> users;
};

struct QuotaChange {
  std::vector<NamedValue> entity;                                     // entity types with their names
  std::vector<std::pair<std::string, std::optional<double>>> limits;  // by key; nullopt removes the quota
};

/// All changes of one entity are made, or none (KIP-546). Errors: invalid_request, policy_violation (a limit).
struct AlterQuotas {
  std::vector<QuotaChange> entities;
  bool validate_only = false;
};

/// Error: policy_violation (a limit).
struct CreateToken {
  security::DelegationToken token;  // the controller sets the times
  int64_t lifetime_ms = -1;         // 0 or less: delegation.token.max.lifetime.ms
};

/// Lets a token expire `period_ms` from now, but not after its maximum lifetime. Errors:
/// delegation_token_not_found, delegation_token_owner_mismatch, delegation_token_expired.
struct ChangeTokenExpiry {
  enum class Kind : uint8_t {
    renew,   // the period is at most delegation.token.expiry.time.ms; 0 or less means that time
    expire,  // a negative period removes the token
  };
  Kind kind = Kind::renew;
  Bytes fingerprint;
  std::string principal;  // of the client
  int64_t period_ms = -1;
};

struct TokenReply {
  Outcome outcome{};
  security::DelegationToken token{};  // after the change
};

}  // namespace millrace::control
