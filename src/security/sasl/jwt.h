// Verifies signed JSON Web Tokens (RFC 7519, RFC 8725) with the public keys of a JWK set (RFC 7517).
// Algorithms: RS, PS and ES with 256, 384 and 512, and EdDSA. Unsigned tokens and HMACs are refused, and keys
// or URLs in a token's header are never used.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace millrace::security {

struct JwtRules {
  std::string issuer{};
  std::vector<std::string> audiences{};  // the token must name one of them
  std::string subject_claim = "sub";
  int64_t clock_skew_ms = 30'000;
  std::string groups_claim = "groups";  // a name, or a path with dots
};

struct JwtClaims {
  std::string subject;
  int64_t expiry_ms = 0;  // wall clock; includes the allowed skew
  std::vector<std::string> groups{};
};

struct JwtKey;

/// Immutable and cheap to copy; any thread may use it.
class JwtKeys {
 public:
  /// Skips keys that are not for signatures, are of an unknown type, or are RSA keys below 2048 bits. Errors:
  /// parse_error.
  static Result<JwtKeys> parse(std::string_view jwks);
  size_t size() const { return keys_.size(); }

  /// Errors: not_found (the set has no such key, so it may be outdated), sasl_authentication_failed. The
  /// messages quote nothing from the token.
  Result<JwtClaims> verify(std::string_view token, const JwtRules& rules, int64_t wall_ms) const;

 private:
  std::vector<std::shared_ptr<const JwtKey>> keys_;
};

}  // namespace millrace::security
