// The users and delegation tokens against which a server checks logins.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "security/sasl/scram.h"

namespace millrace::security {

class Credentials {
 public:
  struct Token {
    std::string owner;  // "TYPE:NAME"
    Bytes hmac;
    int64_t expiry_ms = 0;  // wall clock
  };

  virtual ~Credentials() = default;
  virtual std::optional<ScramCredential> scram(std::string_view user, ScramMechanism mechanism) const = 0;
  virtual std::optional<Token> token(std::string_view id) const = 0;
  /// The key from which the salts of unknown users are derived. It should be the same on all brokers and after
  /// a restart, as real salts are, and unknown to clients that have not logged in.
  virtual std::string decoy_key() const = 0;

  /// A credential that no password matches, so that an unknown user is treated like a wrong password.
  ScramCredential decoy(std::string_view user, ScramMechanism mechanism) const;

  /// Returns a function that tells whether `password` matches one of the user's SCRAM credentials. It takes
  /// milliseconds, also for an unknown user, and may run on any thread.
  std::function<PasswordMatch()> password_check(std::string_view user, std::string_view password) const;
};

}  // namespace millrace::security
