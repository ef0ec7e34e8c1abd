// The TLS settings of one listener or client, from Kafka's `ssl.*` keys. net::TlsContext loads the files.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace millrace::security {

/// Whether a server asks clients for a certificate. A certificate that a client sends is always verified.
enum class ClientAuth : uint8_t { none, requested, required };

/// An empty text means "not set". The format of a file, PEM, PKCS12 or JKS, is recognized by its content.
struct TlsConfig {
  // The own private key and certificate chain: in one file, in two PEM files, or as PEM text.
  std::string keystore_location{};
  std::string keystore_password{};
  std::string key_location{};
  std::string certificate_location{};
  std::string key_pem{};
  std::string certificate_pem{};
  std::string key_password{};
  // The trusted certificates: in a file or as PEM text. Without them a client trusts the system's.
  std::string truststore_location{};
  std::string truststore_password{};
  std::string trusted_pem{};

  bool tls_1_2 = true;
  bool tls_1_3 = true;
  std::vector<std::string> cipher_suites{};  // IANA names, the preferred one first; empty: the defaults
  bool verify_host = true;                   // clients: the server's certificate must name the host
  ClientAuth client_auth = ClientAuth::none;
  std::string principal_rules = "DEFAULT";  // servers: see security/principal_mapping.h

  bool operator==(const TlsConfig&) const = default;
};

/// Reads the `ssl.*` keys of Kafka, and librdkafka's ssl.key.location, ssl.certificate.location and
/// ssl.ca.location. `value_of` returns nullopt for a key that is not set. Error: invalid_config.
Result<TlsConfig> tls_config_of(const std::function<std::optional<std::string>(std::string_view)>& value_of);

}  // namespace millrace::security
