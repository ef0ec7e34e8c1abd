// The SASL mechanisms that Millrace supports.
#pragma once

#include <optional>
#include <string_view>

#include "security/sasl/scram.h"

namespace millrace::security {

enum class SaslMechanism : uint8_t { plain, scram_sha_256, scram_sha_512, oauthbearer, gssapi };
inline constexpr std::string_view kSaslMechanismNames[] = {"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512",
                                                           "OAUTHBEARER", "GSSAPI"};

constexpr std::string_view name_of(SaslMechanism mechanism) {
  return kSaslMechanismNames[static_cast<size_t>(mechanism)];
}

constexpr std::optional<SaslMechanism> sasl_mechanism_named(std::string_view name) {
  for (size_t i = 0; i < std::size(kSaslMechanismNames); ++i) {
    if (name == kSaslMechanismNames[i]) return static_cast<SaslMechanism>(i);
  }
  return std::nullopt;
}

/// Empty for the other mechanisms.
constexpr std::optional<ScramMechanism> scram_of(SaslMechanism mechanism) {
  if (mechanism == SaslMechanism::scram_sha_256) return ScramMechanism::sha256;
  if (mechanism == SaslMechanism::scram_sha_512) return ScramMechanism::sha512;
  return std::nullopt;
}

}  // namespace millrace::security
