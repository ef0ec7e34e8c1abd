// The client's side of one SASL exchange, without any transport.
#pragma once

#include <optional>
#include <string>

#include "security/sasl/client_login.h"
#include "security/sasl/sasl_text.h"

namespace millrace::security {

class SaslClient {
 public:
  /// `login` must outlive this object.
  explicit SaslClient(const ClientLogin& login) : SaslClient(login, make_nonce(login.random())) {}
  SaslClient(const ClientLogin& login, std::string nonce) : login_(login), nonce_(std::move(nonce)) {}

  /// The first message for the broker on `host`, whose name Kerberos needs. Errors: kCredentialsPending, sasl_authentication_failed,
  /// timed_out (the KDC or the token endpoint is unreachable).
  Result<std::string> first(const std::string& host = "");
  /// Takes the server's reply and returns the next message, or nullopt if the login has succeeded. Errors:
  /// sasl_authentication_failed, also if a SCRAM server does not prove that it has the user's credential.
  Result<std::optional<std::string>> next(std::string_view reply);

 private:
  Result<std::string> scram_final(ScramMechanism mechanism, std::string_view server_first);

  const ClientLogin& login_;
  const std::string nonce_;
  std::string first_bare_;
  std::string server_final_;  // the expected one; empty until the proof is sent
  std::unique_ptr<KerberosExchange> kerberos_;
};

}  // namespace millrace::security
