#include "security/sasl/sasl_client.h"

#include <fmt/format.h>

#include "base/strings/text.h"

namespace millrace::security {

Result<std::string> SaslClient::first(const std::string& host) {
  const LoginConfig& config = login_.config();
  if (config.mechanism == SaslMechanism::gssapi) {
    if (!kerberos_) kerberos_ = config.begin_kerberos(host);
    return kerberos_->first();
  }
  if (config.mechanism == SaslMechanism::plain)
    return fmt::format("{0}{1}{0}{2}", '\0', config.user, config.password);
  if (config.mechanism == SaslMechanism::oauthbearer) {
    TRY_ASSIGN(const std::string token, config.bearer_token());
    return fmt::format("n,,\1auth=Bearer {}\1{}\1", token, config.extensions);
  }
  first_bare_ = fmt::format("n={},r={}{}", to_saslname(config.user), nonce_,
                            config.delegation_token ? ",tokenauth=true" : "");
  return "n,," + first_bare_;
}

Result<std::optional<std::string>> SaslClient::next(std::string_view reply) {
  if (kerberos_) return kerberos_->next(reply);
  const auto scram = scram_of(login_.config().mechanism);
  if (!scram) {
    // A reply with content is the error challenge of OAUTHBEARER (RFC 7628, 3.2.2).
    if (!reply.empty())
      return Error(ErrorCode::sasl_authentication_failed, "the broker refused the credentials");
  } else if (server_final_.empty()) {
    TRY_ASSIGN(std::string message, scram_final(*scram, reply));
    return std::optional(std::move(message));
  } else if (!equal_secrets(as_bytes(take_until(reply, ',')), as_bytes(server_final_))) {
    return Error(ErrorCode::sasl_authentication_failed, "the broker's SCRAM signature is wrong");
  }
  return std::optional<std::string>();
}

Result<std::string> SaslClient::scram_final(ScramMechanism mechanism, std::string_view server_first) {
  std::string_view rest = server_first;
  const auto field = [&rest](std::string_view name) {
    return take_prefix(rest, name) ? take_until(rest, ',') : "";
  };
  const std::string_view nonce = field("r=");
  const auto salt = from_base64(field("s="));
  // Too few iterations would make the password easier to guess from the proof; too many would block the loop.
  const auto iterations = parse_scram_iterations(field("i="));
  if (!nonce.starts_with(nonce_) || nonce == nonce_ || !salt || salt->empty() || !iterations)
    return Error(ErrorCode::sasl_authentication_failed, "the broker's SCRAM challenge is not acceptable");

  const Hash hash = hash_of(mechanism);
  const Bytes salted = login_.salted_password(*salt, *iterations);
  const ScramCredential credential = credential_of_salted_password(mechanism, salted, *salt, *iterations);
  const std::string without_proof = fmt::format("c=biws,r={}", nonce);  // biws: "n,," in base64
  const std::string auth_message = fmt::format("{},{},{}", first_bare_, server_first, without_proof);
  server_final_ = scram_server_final(hash, credential, auth_message);
  const Bytes proof =
      xor_client_signature(hash, credential, auth_message, hmac(hash, salted, as_bytes("Client Key")));
  return fmt::format("{},p={}", without_proof, to_base64(proof));
}

}  // namespace millrace::security
