#include "net/tls_context.h"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <ctime>

#include "io/local_file.h"
#include "io/posix_clock.h"
#include "net/tls_setup.h"

namespace millrace::net {
namespace {

// Only suites with forward secrecy and authenticated encryption, the fastest first.
constexpr char kSuitesOfTls13[] =
    "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";
constexpr char kSuitesOfTls12[] = "ECDHE+AESGCM+AES128:ECDHE+AESGCM:ECDHE+CHACHA20";
// No finite-field groups: a peer could choose one to make each handshake very expensive.
constexpr char kKeyExchangeGroups[] = "X25519:P-256:P-384:P-521";
constexpr long kPeerChainBytesMax = 32 << 10;
constexpr int kSecurityLevel = 2;  // RSA keys of at least 2048 bits, no SHA-1 signatures

Error bad_tls(std::string why) {
  return Error(ErrorCode::invalid_config, std::move(why));
}

Result<std::string> file_or_text(const std::string& path, const std::string& text) {
  if (path.empty()) return text;
  Result<std::string> content = io::read_local_file(path);
  if (!content.ok()) return bad_tls(content.error().message);
  if (content->empty()) return bad_tls(path + " is empty");
  return content;
}

Status read_stores(TlsSetup& setup) {
  const security::TlsConfig& config = setup.config;
  TRY_ASSIGN(const std::string key, file_or_text(config.key_location, config.key_pem));
  TRY_ASSIGN(const std::string chain, file_or_text(config.certificate_location, config.certificate_pem));
  TRY_ASSIGN(setup.own_bytes, file_or_text(config.keystore_location, chain + key));
  TRY_ASSIGN(setup.trusted_bytes, file_or_text(config.truststore_location, config.trusted_pem));
  return {};
}

Status set_versions_and_suites(SSL_CTX* openssl, const security::TlsConfig& config) {
  std::string of_1_2 = config.cipher_suites.empty() ? kSuitesOfTls12 : "";
  std::string of_1_3 = config.cipher_suites.empty() ? kSuitesOfTls13 : "";
  for (const std::string& suite : config.cipher_suites) {
    const std::string name = OPENSSL_cipher_name(suite.c_str());
    if (name == "(NONE)")
      return bad_tls("ssl.cipher.suites: " + suite + " is not the IANA name of a known suite");
    std::string& list = name.starts_with("TLS_") ? of_1_3 : of_1_2;
    list += (list.empty() ? "" : ":") + name;
  }
  // As in Java, a version is off if none of the listed suites belongs to it.
  const bool with_1_2 = config.tls_1_2 && !of_1_2.empty();
  const bool with_1_3 = config.tls_1_3 && !of_1_3.empty();
  if (!with_1_2 && !with_1_3) return bad_tls("ssl.cipher.suites has no suite for ssl.enabled.protocols");
  if ((with_1_2 && SSL_CTX_set_cipher_list(openssl, of_1_2.c_str()) != 1) ||
      (with_1_3 && SSL_CTX_set_ciphersuites(openssl, of_1_3.c_str()) != 1) ||
      SSL_CTX_set1_groups_list(openssl, kKeyExchangeGroups) != 1) {
    return bad_tls("ssl.cipher.suites: " + take_openssl_error());
  }
  SSL_CTX_set_min_proto_version(openssl, with_1_2 ? TLS1_2_VERSION : TLS1_3_VERSION);
  SSL_CTX_set_max_proto_version(openssl, with_1_3 ? TLS1_3_VERSION : TLS1_2_VERSION);
  return {};
}

Status set_own_certificate(TlsSetup& setup, TlsRole role) {
  if (setup.own_bytes.empty()) {
    if (role == TlsRole::client) return {};
    return bad_tls(
        "TLS needs a key and a certificate: set ssl.keystore.location, or run `millrace secure-init`");
  }
  const security::TlsConfig& config = setup.config;
  const std::string& file = config.key_location.empty() ? config.keystore_location : config.key_location;
  const std::string name = file.empty() ? "ssl.keystore.key" : file;
  TRY_ASSIGN(setup.own,
             parse_key_store(name, setup.own_bytes, config.keystore_password, config.key_password));
  if (setup.own.key == nullptr) return bad_tls(name + ": there is no private key");
  const auto& chain = setup.own.certificates;
  SSL_CTX* openssl = setup.openssl.get();
  bool usable = SSL_CTX_use_cert_and_key(openssl, chain[0].get(), setup.own.key.get(), nullptr, 1) == 1;
  for (size_t i = 1; usable && i < chain.size(); ++i)
    usable = SSL_CTX_add1_chain_cert(openssl, chain[i].get()) == 1;
  if (!usable) return bad_tls(name + ": the key and the certificate cannot be used: " + take_openssl_error());
  return {};
}

Status set_trust(TlsSetup& setup, TlsRole role) {
  const security::TlsConfig& config = setup.config;
  SSL_CTX* openssl = setup.openssl.get();
  const bool server = role != TlsRole::client;
  if (server && config.client_auth == security::ClientAuth::none) return {};
  const bool required = config.client_auth == security::ClientAuth::required;
  SSL_CTX_set_verify(openssl, SSL_VERIFY_PEER | (required ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0), nullptr);
  if (setup.trusted_bytes.empty()) {
    // With the system's authorities, the owner of any public certificate could log in.
    if (server)
      return bad_tls("ssl.client.auth needs ssl.truststore.location or ssl.truststore.certificates");
    SSL_CTX_set_default_verify_paths(openssl);
    return {};
  }
  const std::string name =
      config.truststore_location.empty() ? "ssl.truststore.certificates" : config.truststore_location;
  TRY_ASSIGN(setup.trusted, parse_trust_store(name, setup.trusted_bytes, config.truststore_password));
  for (const auto& certificate : setup.trusted.certificates) {
    if (X509_STORE_add_cert(SSL_CTX_get_cert_store(openssl), certificate.get()) != 1 ||
        (server && SSL_CTX_add_client_CA(openssl, certificate.get()) != 1)) {
      return bad_tls(name + ": " + take_openssl_error());
    }
  }
  // As in Java, every certificate of the trust store is trusted, also one that is not a root.
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(openssl), X509_V_FLAG_PARTIAL_CHAIN);
  return {};
}

int choose_http_version(SSL*, const uint8_t** chosen, uint8_t* size, const uint8_t* offered,
                        unsigned offered_size, void*) {
  static constexpr uint8_t kVersions[] = "\x02h2\x08http/1.1";
  const int outcome = SSL_select_next_proto(const_cast<uint8_t**>(chosen), size, kVersions,
                                            sizeof(kVersions) - 1, offered, offered_size);
  return outcome == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_ALERT_FATAL;
}

Status complete_setup(TlsSetup& setup, TlsRole role) {
  SSL_CTX* openssl = SSL_CTX_new(role != TlsRole::client ? TLS_server_method() : TLS_client_method());
  if (openssl == nullptr) return bad_tls("OpenSSL: " + take_openssl_error());
  setup.openssl.reset(openssl, SSL_CTX_free);
  SSL_CTX_set_security_level(openssl, kSecurityLevel);
  SSL_CTX_set_options(openssl, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_NO_TICKET |
                                   SSL_OP_CIPHER_SERVER_PREFERENCE);
  // Sessions are not resumed, so every connection is checked against the current certificates.
  SSL_CTX_set_session_cache_mode(openssl, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(openssl, 0);
  SSL_CTX_set_mode(openssl, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_max_cert_list(openssl, kPeerChainBytesMax);
  if (role == TlsRole::http_server) SSL_CTX_set_alpn_select_cb(openssl, &choose_http_version, nullptr);
  TRY(set_versions_and_suites(openssl, setup.config));
  TRY(set_own_certificate(setup, role));
  TRY_ASSIGN(setup.principals, security::PrincipalMapping::parse(setup.config.principal_rules));
  return set_trust(setup, role);
}

int64_t certificate_time_ms(const ASN1_TIME* time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? int64_t{::timegm(&parts)} * 1000 : 0;
}

bool has_expired(const KeyStore& store) {
  return !store.certificates.empty() &&
         X509_cmp_current_time(X509_get0_notAfter(store.certificates[0].get())) < 0;
}

}  // namespace

Result<std::shared_ptr<TlsContext>> TlsContext::load(const security::TlsConfig& config, TlsRole role,
                                                     Trace trace) {
  std::shared_ptr<TlsContext> context(new TlsContext(role, std::move(trace)));
  TRY(context->reload(config));
  return context;
}

Result<bool> TlsContext::reload(const security::TlsConfig& config) {
  const auto next = std::make_shared<TlsSetup>();
  next->config = config;
  TRY(read_stores(*next));
  const std::shared_ptr<const TlsSetup> current = setup();
  if (current != nullptr && current->config == config && current->own_bytes == next->own_bytes &&
      current->trusted_bytes == next->trusted_bytes) {
    return false;
  }
  TRY(complete_setup(*next, role_));
  if (current != nullptr && has_expired(next->own) && !has_expired(current->own))
    return bad_tls("the new certificate has expired");
  const std::lock_guard lock(mutex_);
  setup_ = next;
  return true;
}

std::shared_ptr<const TlsSetup> TlsContext::setup() const {
  const std::lock_guard lock(mutex_);
  return setup_;
}

std::vector<CertificateFacts> TlsContext::chain() const {
  const std::shared_ptr<const TlsSetup> current = setup();
  std::vector<CertificateFacts> facts;
  for (const auto& certificate : current->own.certificates) {
    facts.push_back({subject_of(*certificate), certificate_time_ms(X509_get0_notBefore(certificate.get())),
                     certificate_time_ms(X509_get0_notAfter(certificate.get()))});
  }
  return facts;
}

bool TlsContext::names_host(const std::string& host) const {
  const std::shared_ptr<const TlsSetup> current = setup();
  if (current->own.certificates.empty()) return false;
  X509* own = current->own.certificates[0].get();
  if (const int found = X509_check_ip_asc(own, host.c_str(), 0); found >= 0) return found == 1;
  return X509_check_host(own, host.data(), host.size(), X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS, nullptr) == 1;
}

TlsPem TlsContext::pem() const {
  const std::shared_ptr<const TlsSetup> current = setup();
  return {to_pem({current->own.key, {}}), to_pem({nullptr, current->own.certificates}),
          to_pem({nullptr, current->trusted.certificates})};
}

void TlsContext::note_failure(const std::string& peer, const Error& why) {
  ++failed_handshakes_;
  uint64_t held_back = 0;
  {
    const std::lock_guard lock(mutex_);
    if (!complaints_.admit(io::PosixClock().now().mono_ms, held_back)) return;
  }
  trace_.warn("the handshake with {} failed: {} ({} similar lines suppressed)", peer, why.message, held_back);
}

}  // namespace millrace::net
