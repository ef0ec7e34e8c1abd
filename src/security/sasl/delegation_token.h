// A delegation token (KIP-48): a credential of limited life, with which a job logs in as the token's owner.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace millrace::security {

/// Principals have the form "TYPE:NAME". Times are milliseconds since the Unix epoch.
struct DelegationToken {
  std::string id{};
  std::string owner{};
  std::string requester{};  // created the token, possibly for another user (KIP-373)
  std::vector<std::string> renewers{};
  int64_t issue_ms = 0;
  int64_t expiry_ms = 0;
  int64_t max_ms = 0;  // no renewal moves `expiry_ms` beyond this
  /// The SHA-256 of the token's HMAC. Requests name a token by its HMAC, which is secret and is not stored.
  Bytes fingerprint{};

  bool expired(int64_t wall_ms) const { return wall_ms > expiry_ms; }
  /// Whether `principal` may describe, renew and expire the token without an ACL.
  bool is_managed_by(const std::string& principal) const {
    return principal == owner || principal == requester || std::ranges::contains(renewers, principal);
  }
  bool operator==(const DelegationToken&) const = default;
};

}  // namespace millrace::security
