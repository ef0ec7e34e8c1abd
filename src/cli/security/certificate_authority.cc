#include "cli/security/certificate_authority.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <memory>

#include "base/bytes.h"
#include "security/ip_address.h"

namespace millrace::cli {
namespace {

constexpr int kAuthorityDays = 3650;
constexpr long kBackdatedSeconds = 3600;  // for machines whose clocks are behind
constexpr int kSerialBits = 127;

template <class T>
using OpenSslObject = std::unique_ptr<T, void (*)(T*)>;
using Extensions = std::vector<std::pair<int, std::string>>;  // OpenSSL's id, and text as in x509v3_config(5)

Status openssl_succeeded(bool succeeded) {
  if (succeeded) return {};
  const char* reason = ERR_reason_error_string(ERR_get_error());
  return Error(ErrorCode::io_error,
               std::string("cannot create a certificate: ") + (reason ? reason : "OpenSSL failed"));
}

std::string take_text(BIO* memory) {
  std::string text(BIO_ctrl_pending(memory), '\0');
  BIO_read(memory, text.data(), static_cast<int>(text.size()));
  return text;
}

/// Without `issuer`, the certificate is self-signed.
Result<CertifiedKey> certify_new_key(X509* issuer, EVP_PKEY* issuer_key, const std::string& common_name,
                                     int days, Extensions extensions) {
  const OpenSslObject<EVP_PKEY> key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"), EVP_PKEY_free);
  const OpenSslObject<X509> certificate(X509_new(), X509_free);
  const OpenSslObject<BIGNUM> serial(BN_new(), BN_free);
  const OpenSslObject<BIO> pem(BIO_new(BIO_s_mem()), BIO_vfree);
  TRY(openssl_succeeded(key && certificate && serial && pem));
  X509* const made = certificate.get();
  if (issuer == nullptr) {
    issuer = made;
    issuer_key = key.get();
  }
  TRY(openssl_succeeded(X509_set_version(made, X509_VERSION_3) && X509_set_pubkey(made, key.get()) &&
                        BN_rand(serial.get(), kSerialBits, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) &&
                        BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(made)) &&
                        X509_time_adj_ex(X509_getm_notBefore(made), 0, -kBackdatedSeconds, nullptr) &&
                        X509_time_adj_ex(X509_getm_notAfter(made), days, 0, nullptr) &&
                        X509_NAME_add_entry_by_NID(X509_get_subject_name(made), NID_commonName, MBSTRING_UTF8,
                                                   as_bytes(common_name).data(),
                                                   static_cast<int>(common_name.size()), -1, 0) &&
                        X509_set_issuer_name(made, X509_get_subject_name(issuer))));
  if (ASN1_TIME_compare(X509_get0_notAfter(made), X509_get0_notAfter(issuer)) > 0)
    return Error(ErrorCode::invalid_argument, "the CA would expire before the certificate: use fewer --days");

  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, made, nullptr, nullptr, 0);
  extensions.emplace_back(NID_subject_key_identifier, "hash");
  for (const auto& [id, text] : extensions) {
    const OpenSslObject<X509_EXTENSION> extension(X509V3_EXT_nconf_nid(nullptr, &context, id, text.c_str()),
                                                  X509_EXTENSION_free);
    TRY(openssl_succeeded(extension && X509_add_ext(made, extension.get(), -1)));
  }
  CertifiedKey out;
  TRY(openssl_succeeded(X509_sign(made, issuer_key, EVP_sha256()) > 0 &&
                        PEM_write_bio_X509(pem.get(), made)));
  out.certificate = take_text(pem.get());
  TRY(openssl_succeeded(
      PEM_write_bio_PrivateKey(pem.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr)));
  out.key = take_text(pem.get());
  return out;
}

}  // namespace

Result<CertifiedKey> create_authority(const std::string& common_name) {
  return certify_new_key(nullptr, nullptr, common_name, kAuthorityDays,
                         {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
                          {NID_key_usage, "critical,keyCertSign,cRLSign"}});
}

Result<CertifiedKey> issue_certificate(const CertifiedKey& authority, const std::string& common_name,
                                       const std::vector<std::string>& hosts, int days) {
  const std::string both = authority.certificate + "\n" + authority.key;
  const OpenSslObject<BIO> pem(BIO_new_mem_buf(both.c_str(), -1), BIO_vfree);
  TRY(openssl_succeeded(pem != nullptr));
  const OpenSslObject<X509> issuer(PEM_read_bio_X509(pem.get(), nullptr, nullptr, nullptr), X509_free);
  const OpenSslObject<EVP_PKEY> key(PEM_read_bio_PrivateKey(pem.get(), nullptr, nullptr, nullptr),
                                    EVP_PKEY_free);
  if (!issuer || !key || X509_check_private_key(issuer.get(), key.get()) != 1)
    return Error(ErrorCode::corrupt, "the CA's key and certificate are damaged or do not belong together");
  std::string names;
  for (const std::string& host : hosts) {
    if (!names.empty()) names += ',';
    names += security::canonical_address(host) ? "IP:" : "DNS:";
    names += host;
  }
  return certify_new_key(issuer.get(), key.get(), common_name, days,
                         {{NID_basic_constraints, "critical,CA:FALSE"},
                          {NID_key_usage, "critical,digitalSignature"},
                          {NID_ext_key_usage, "serverAuth,clientAuth"},
                          {NID_authority_key_identifier, "keyid"},
                          {NID_subject_alt_name, names}});
}

}  // namespace millrace::cli
