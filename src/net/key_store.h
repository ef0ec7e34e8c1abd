// Reads private keys and certificates from PEM (RFC 7468), PKCS12 (RFC 7292) and JKS. For use inside `net` only.
#pragma once

#include <openssl/types.h>

#include <memory>
#include <string>
#include <vector>

#include "base/result.h"

namespace millrace::net {

struct KeyStore {
  std::shared_ptr<EVP_PKEY> key;                    // null if there is none
  std::vector<std::shared_ptr<X509>> certificates;  // at least one; the key's certificate is the first
};

/// Either password may open a PKCS12 file or an encrypted key. PEM may have blanks in place of its line ends, or
/// none, as in a properties file. Error: invalid_config, with a message that starts with `name`.
Result<KeyStore> parse_key_store(const std::string& name, const std::string& content,
                                 const std::string& store_password, const std::string& key_password);
/// The same for trusted certificates. The keys in a JKS file are not decrypted.
Result<KeyStore> parse_trust_store(const std::string& name, const std::string& content,
                                   const std::string& password);

/// The key is not encrypted.
std::string to_pem(const KeyStore& store);

/// The subject as Java writes it (RFC 2253), so that ACLs and mapping rules from Kafka match.
std::string subject_of(const X509& certificate);

/// The reason of the first error in OpenSSL's error queue of this thread. Empties the queue.
std::string take_openssl_error();

}  // namespace millrace::net
