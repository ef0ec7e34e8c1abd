#include "security/sasl/scram.h"

#include "base/strings/text.h"

namespace millrace::security {

std::string_view name_of(ScramMechanism mechanism) {
  return mechanism == ScramMechanism::sha256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512";
}

std::optional<ScramMechanism> scram_mechanism_named(std::string_view name) {
  for (const ScramMechanism mechanism : kScramMechanisms) {
    if (name == name_of(mechanism)) return mechanism;
  }
  return std::nullopt;
}

ScramCredential credential_of_salted_password(ScramMechanism mechanism, ByteView salted_password,
                                              ByteView salt, int32_t iterations) {
  const Hash hash = hash_of(mechanism);
  return {.salt = to_bytes(salt),
          .stored_key = digest(hash, hmac(hash, salted_password, as_bytes("Client Key"))),
          .server_key = hmac(hash, salted_password, as_bytes("Server Key")),
          .iterations = iterations};
}

ScramCredential credential_of_password(ScramMechanism mechanism, std::string_view password, ByteView salt,
                                       int32_t iterations) {
  return credential_of_salted_password(mechanism, pbkdf2(hash_of(mechanism), password, salt, iterations),
                                       salt, iterations);
}

PasswordMatch match_password(ScramMechanism mechanism, const ScramCredential& credential,
                             std::string_view password) {
  const ScramCredential derived =
      credential_of_password(mechanism, password, credential.salt, credential.iterations);
  if (equal_secrets(derived.stored_key, credential.stored_key)) return PasswordMatch::current;
  return equal_secrets(derived.stored_key, credential.old_stored_key) ? PasswordMatch::old
                                                                      : PasswordMatch::none;
}

std::string format_scram_credential(ScramMechanism mechanism, const ScramCredential& credential) {
  return std::string(name_of(mechanism)) + "$" + std::to_string(credential.iterations) + ":" +
         to_base64(credential.salt) + "$" + to_base64(credential.stored_key) + ":" +
         to_base64(credential.server_key);
}

std::optional<std::pair<ScramMechanism, ScramCredential>> parse_scram_credential(std::string_view text) {
  const auto mechanism = scram_mechanism_named(take_until(text, '$'));
  const auto iterations = parse_scram_iterations(take_until(text, ':'));
  const auto salt = from_base64(take_until(text, '$'));
  const auto stored_key = from_base64(take_until(text, ':'));
  const auto server_key = from_base64(text);
  if (!mechanism || !iterations || !salt || !stored_key || !server_key) return std::nullopt;
  const size_t key_bytes = digest_bytes(hash_of(*mechanism));
  if (salt->empty() || stored_key->size() != key_bytes || server_key->size() != key_bytes)
    return std::nullopt;
  return std::pair(*mechanism, ScramCredential{*salt, *stored_key, *server_key, *iterations});
}

std::optional<int32_t> parse_scram_iterations(std::string_view text) {
  return parse_integer<int32_t>(text, kScramIterationsMin, kScramIterationsMax);
}

}  // namespace millrace::security
