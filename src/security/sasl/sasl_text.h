// The parts of SASL messages that the client and the server have in common (RFC 5801, RFC 5802).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "security/sasl/scram.h"

namespace millrace::security {

/// Whether `name` can be a user name: 1 to 1024 bytes of UTF-8 without control characters.
bool is_user_name(std::string_view name);

/// Escapes ',' and '='.
std::string to_saslname(std::string_view name);
/// Empty if an escape is invalid.
std::optional<std::string> from_saslname(std::string_view text);

std::string make_nonce(const RandomBytes& random);

/// `bytes` XOR ClientSignature: turns the ClientKey into the ClientProof, and back. `bytes` must have the size
/// of a digest.
Bytes xor_client_signature(Hash hash, const ScramCredential& credential, std::string_view auth_message,
                           Bytes bytes);
std::string scram_server_final(Hash hash, const ScramCredential& credential, std::string_view auth_message);

}  // namespace millrace::security
