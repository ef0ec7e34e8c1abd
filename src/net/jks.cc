#include "net/jks.h"

#include <openssl/evp.h>
#include <openssl/pkcs12.h>

#include "base/binary/byte_reader.h"
#include "security/crypto.h"

namespace millrace::net {
namespace {

constexpr size_t kSha1Bytes = 20;
constexpr uint32_t kJksKeyTag = 1;
constexpr uint32_t kJksCertificateTag = 2;
constexpr std::string_view kJksPhrase = "Mighty Aphrodite";

struct JksEntry {
  ByteView key;  // empty for a trusted certificate
  std::vector<std::shared_ptr<X509>> certificates;
};

Error bad_jks(const char* why = "this JKS file is damaged") {
  return Error(ErrorCode::invalid_config, why);
}

/// The SHA-1 of the password in UTF-16, followed by the other two parts.
Bytes jks_digest(const std::string& password, ByteView first, ByteView second = {}) {
  unsigned char* wide = nullptr;
  int wide_size = 0;
  Bytes input;
  if (OPENSSL_utf82uni(password.c_str(), -1, &wide, &wide_size) != nullptr)
    input.assign(wide, wide + wide_size - 2);  // without the terminating zero
  OPENSSL_free(wide);
  for (const ByteView part : {first, second}) input.insert(input.end(), part.begin(), part.end());
  Bytes digest(kSha1Bytes);
  EVP_Digest(input.data(), input.size(), digest.data(), nullptr, EVP_sha1(), nullptr);
  return digest;
}

Result<JksEntry> take_jks_entry(ByteReader& in, uint32_t version) {
  const auto tag = in.big_endian<uint32_t>();
  if (tag != kJksKeyTag && tag != kJksCertificateTag) return bad_jks();
  in.bytes(in.big_endian<uint16_t>() + sizeof(int64_t));  // the alias and the time
  JksEntry entry;
  if (tag == kJksKeyTag) entry.key = in.bytes(in.big_endian<uint32_t>());
  for (uint32_t left = tag == kJksKeyTag ? in.big_endian<uint32_t>() : 1; left > 0; --left) {
    if (version == 2) in.bytes(in.big_endian<uint16_t>());
    const ByteView der = in.bytes(in.big_endian<uint32_t>());
    const uint8_t* start = der.data();
    X509* certificate = der.empty() ? nullptr : d2i_X509(nullptr, &start, std::ssize(der));
    if (certificate == nullptr) return bad_jks();
    entry.certificates.emplace_back(certificate, X509_free);
  }
  return entry;
}

Result<std::vector<JksEntry>> jks_entries(std::string_view content, const std::string& password) {
  ByteReader in(content);
  in.bytes(4);
  const auto version = in.big_endian<uint32_t>();
  if (version != 1 && version != 2) return bad_jks();
  std::vector<JksEntry> entries;
  for (auto left = in.big_endian<uint32_t>(); left > 0; --left) {
    TRY_ASSIGN(entries.emplace_back(), take_jks_entry(in, version));
  }
  const ByteView covered = as_bytes(content).first(content.size() - in.rest().size());
  const ByteView digest = in.bytes(kSha1Bytes);
  if (!in.ok()) return bad_jks();
  if (!password.empty() &&
      !security::equal_secrets(digest, jks_digest(password, as_bytes(kJksPhrase), covered)))
    return bad_jks("the password of this JKS file is wrong, or the file is damaged");
  return entries;
}

// The key stream is a chain of digests that begins with the salt.
Result<std::shared_ptr<EVP_PKEY>> decrypt_jks_key(ByteView der, const std::string& password) {
  const uint8_t* start = der.data();
  const std::shared_ptr<X509_SIG> info(d2i_X509_SIG(nullptr, &start, std::ssize(der)), X509_SIG_free);
  if (info == nullptr) return bad_jks();
  const ASN1_OCTET_STRING* data = nullptr;
  X509_SIG_get0(info.get(), nullptr, &data);
  const ByteView all(ASN1_STRING_get0_data(data), static_cast<size_t>(ASN1_STRING_length(data)));
  if (all.size() <= 2 * kSha1Bytes) return bad_jks();
  Bytes stream = to_bytes(all.first(kSha1Bytes));
  Bytes plain = to_bytes(all.subspan(kSha1Bytes, all.size() - 2 * kSha1Bytes));
  for (size_t i = 0; i < plain.size(); ++i) {
    if (i % kSha1Bytes == 0) stream = jks_digest(password, stream);
    plain[i] ^= stream[i % kSha1Bytes];
  }
  if (!security::equal_secrets(all.last(kSha1Bytes), jks_digest(password, plain)))
    return bad_jks("ssl.key.password does not decrypt the private key");
  start = plain.data();
  const std::shared_ptr<EVP_PKEY> key(d2i_AutoPrivateKey(nullptr, &start, std::ssize(plain)), EVP_PKEY_free);
  if (key == nullptr) return bad_jks("the private key is damaged");
  return key;
}

}  // namespace

Result<KeyStore> key_in_jks(std::string_view content, const std::string& store_password,
                            const std::string& key_password) {
  TRY_ASSIGN(const std::vector<JksEntry> entries, jks_entries(content, store_password));
  for (const JksEntry& entry : entries) {
    if (entry.key.empty()) continue;
    TRY_ASSIGN(const std::shared_ptr<EVP_PKEY> key, decrypt_jks_key(entry.key, key_password));
    return KeyStore{key, entry.certificates};
  }
  return bad_jks("there is no private key");
}

Result<KeyStore> trusted_in_jks(std::string_view content, const std::string& store_password) {
  TRY_ASSIGN(const std::vector<JksEntry> entries, jks_entries(content, store_password));
  KeyStore store;
  for (const JksEntry& entry : entries) {
    if (!entry.certificates.empty()) store.certificates.push_back(entry.certificates.front());
  }
  return store;
}

}  // namespace millrace::net
