// One immutable version of a TlsContext. A connection keeps the version with which it started.
#pragma once

#include "net/key_store.h"
#include "security/principal_mapping.h"
#include "security/tls_config.h"

namespace millrace::net {

struct TlsSetup {
  // The inputs. A reload compares them.
  security::TlsConfig config;
  std::string own_bytes;
  std::string trusted_bytes;

  KeyStore own;
  KeyStore trusted;
  security::PrincipalMapping principals;
  std::shared_ptr<SSL_CTX> openssl;
};

}  // namespace millrace::net
