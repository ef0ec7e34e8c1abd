// The private certificate authority (CA) of `millrace secure-init`. All keys are P-256; all texts are PEM.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"

namespace millrace::cli {

struct CertifiedKey {
  std::string key;  // PKCS8, not encrypted
  std::string certificate;
};

/// A self-signed CA that is valid for ten years and cannot have CAs below it. Error: io_error.
Result<CertifiedKey> create_authority(const std::string& common_name);

/// A new key with a certificate for TLS servers and clients. `hosts` are DNS names and IP addresses, without
/// commas. Errors: corrupt (`authority`), invalid_argument (the CA expires within `days`), io_error.
Result<CertifiedKey> issue_certificate(const CertifiedKey& authority, const std::string& common_name,
                                       const std::vector<std::string>& hosts, int days);

}  // namespace millrace::cli
