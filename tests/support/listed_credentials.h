// Credentials for tests: the user of RFC 7677's example, and one delegation token.
#pragma once

#include <map>
#include <string>

#include "security/sasl/client_login.h"
#include "security/sasl/sasl_server.h"

namespace millrace::test {

class ListedCredentials final : public security::Credentials {
 public:
  ListedCredentials() {
    const Bytes salt = *security::from_base64("W22ZaJ0SNY7soEsUEjb6gQ==");
    for (const auto mechanism : security::kScramMechanisms)
      users[{"user", mechanism}] = credential_of_password(mechanism, "pencil", salt, 4096);
  }

  std::optional<security::ScramCredential> scram(std::string_view user,
                                                 security::ScramMechanism mechanism) const override {
    const auto found = users.find({std::string(user), mechanism});
    return found == users.end() ? std::nullopt : std::optional(found->second);
  }
  std::optional<Token> token(std::string_view id) const override {
    return id == "id" ? std::optional(only_token) : std::nullopt;
  }
  std::string decoy_key() const override { return "key"; }

  std::map<std::pair<std::string, security::ScramMechanism>, security::ScramCredential> users;
  Token only_token{"User:owner", to_bytes("mac"), 5'000};  // its password is "bWFj"
};

inline std::shared_ptr<const security::ClientLogin> login_of(security::LoginConfig config) {
  return std::make_shared<security::ClientLogin>(std::move(config), [](MutableByteView) {});
}

}  // namespace millrace::test
