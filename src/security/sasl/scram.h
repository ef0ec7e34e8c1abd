// SCRAM credentials (RFC 5802, KIP-84): what a server stores in place of a password. As in Kafka, passwords
// are used as UTF-8 without SASLprep.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "security/crypto.h"

namespace millrace::security {

/// The values are those of the admin APIs (KIP-554).
enum class ScramMechanism : int8_t { sha256 = 1, sha512 = 2 };
inline constexpr ScramMechanism kScramMechanisms[] = {ScramMechanism::sha256, ScramMechanism::sha512};

inline constexpr int32_t kScramIterationsMin = 4096;
inline constexpr int32_t kScramIterationsMax = 16384;
inline constexpr int32_t kScramIterationsDefault = kScramIterationsMax;
inline constexpr size_t kScramSaltBytes = 16;

constexpr Hash hash_of(ScramMechanism mechanism) {
  return mechanism == ScramMechanism::sha256 ? Hash::sha256 : Hash::sha512;
}
/// "SCRAM-SHA-256" or "SCRAM-SHA-512".
std::string_view name_of(ScramMechanism mechanism);
std::optional<ScramMechanism> scram_mechanism_named(std::string_view name);

struct ScramCredential {
  Bytes salt{};
  Bytes stored_key{};
  Bytes server_key{};
  int32_t iterations = 0;
  /// The keys of the old password during a rotation, or empty. A server sends the salt before it learns which password the
  /// client has, so both passwords have the same salt and iterations.
  Bytes old_stored_key{};
  Bytes old_server_key{};

  bool has_old_password() const { return !old_stored_key.empty(); }
  ScramCredential of_old_password() const { return {salt, old_stored_key, old_server_key, iterations}; }
  bool operator==(const ScramCredential&) const = default;
};

enum class PasswordMatch : uint8_t { none, current, old };

/// `salted_password` is the pbkdf2() of the password, as AlterUserScramCredentials carries it.
ScramCredential credential_of_salted_password(ScramMechanism mechanism, ByteView salted_password,
                                              ByteView salt, int32_t iterations);
/// Takes milliseconds.
ScramCredential credential_of_password(ScramMechanism mechanism, std::string_view password, ByteView salt,
                                       int32_t iterations);
/// Takes milliseconds.
PasswordMatch match_password(ScramMechanism mechanism, const ScramCredential& credential,
                             std::string_view password);

/// The text form of RFC 5803: MECHANISM$ITERATIONS:SALT$STORED_KEY:SERVER_KEY, with base64.
std::string format_scram_credential(ScramMechanism mechanism, const ScramCredential& credential);
/// Empty if the text is malformed or the iteration count is out of range.
std::optional<std::pair<ScramMechanism, ScramCredential>> parse_scram_credential(std::string_view text);
/// Empty unless the text is a number from kScramIterationsMin to kScramIterationsMax.
std::optional<int32_t> parse_scram_iterations(std::string_view text);

/// The HMAC of a delegation token (KIP-48). Its base64 form is the password of the token's SCRAM login.
inline Bytes token_hmac(std::string_view secret_key, std::string_view token_id) {
  return hmac(Hash::sha512, as_bytes(secret_key), as_bytes(token_id));
}

}  // namespace millrace::security
