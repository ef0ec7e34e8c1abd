#include "security/sasl/credentials.h"

#include <algorithm>

namespace millrace::security {

ScramCredential Credentials::decoy(std::string_view user, ScramMechanism mechanism) const {
  const Hash hash = hash_of(mechanism);
  // Hashed, so that a salt is never the start of an HMAC that has another use.
  Bytes salt = digest(hash, hmac(hash, as_bytes(decoy_key()), as_bytes(user)));
  salt.resize(kScramSaltBytes);
  const Bytes zeros(digest_bytes(hash));
  return {std::move(salt), zeros, zeros, kScramIterationsDefault};
}

std::function<PasswordMatch()> Credentials::password_check(std::string_view user,
                                                           std::string_view password) const {
  std::vector<std::pair<ScramMechanism, ScramCredential>> candidates;
  for (const ScramMechanism mechanism : kScramMechanisms)
    candidates.emplace_back(mechanism, scram(user, mechanism).value_or(decoy(user, mechanism)));
  // The right password should not pay for a decoy.
  if (!scram(user, candidates.front().first)) std::reverse(candidates.begin(), candidates.end());
  return [all = std::move(candidates), given = std::string(password)] {
    for (const auto& [mechanism, credential] : all) {
      if (const PasswordMatch match = match_password(mechanism, credential, given);
          match != PasswordMatch::none)
        return match;
    }
    return PasswordMatch::none;
  };
}

}  // namespace millrace::security
