#include "net/key_store.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>

#include "base/bytes.h"
#include "net/jks.h"

namespace millrace::net {
namespace {

constexpr std::string_view kPemBegin = "-----BEGIN ";
constexpr std::string_view kPemDashes = "-----";
constexpr size_t kPemLineLength = 64;

Error bad_store(std::string why) {
  return Error(ErrorCode::invalid_config, std::move(why));
}

std::shared_ptr<BIO> bio_of(const std::string& bytes) {
  return {BIO_new_mem_buf(bytes.data(), static_cast<int>(bytes.size())), BIO_free};
}

/// A PEM block with the line ends that OpenSSL needs.
std::string pem_block(std::string_view label, std::string_view body) {
  std::string lines(body);
  if (!body.contains(':')) {  // the old format of encrypted keys has header lines
    std::erase_if(lines, [](char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; });
    for (size_t at = 0; at < lines.size(); at += kPemLineLength + 1) lines.insert(at, 1, '\n');
    lines += '\n';
  }
  return fmt::format("-----BEGIN {0}-----{1}-----END {0}-----\n", label, lines);
}

Result<KeyStore> parse_pem(std::string_view text, std::string password) {
  KeyStore store;
  for (size_t at = 0; (at = text.find(kPemBegin, at)) != std::string_view::npos;) {
    at += kPemBegin.size();
    const std::string_view label = text.substr(at, text.find(kPemDashes, at) - at);
    at += label.size() + kPemDashes.size();
    const size_t end = text.find("-----END ", at);
    if (end == std::string_view::npos) return bad_store("a PEM block has no END line");
    const std::string block = pem_block(label, text.substr(at, end - at));
    at = end;
    // OpenSSL always gets a password, also an empty one. Without one it would prompt on the terminal.
    if (label.ends_with("CERTIFICATE")) {
      X509* certificate = PEM_read_bio_X509_AUX(bio_of(block).get(), nullptr, nullptr, password.data());
      if (certificate == nullptr) return bad_store("a certificate is damaged: " + take_openssl_error());
      store.certificates.emplace_back(certificate, X509_free);
    } else if (label.ends_with("PRIVATE KEY")) {
      store.key.reset(PEM_read_bio_PrivateKey(bio_of(block).get(), nullptr, nullptr, password.data()),
                      EVP_PKEY_free);
      if (store.key != nullptr) continue;
      const bool encrypted = block.contains("ENCRYPTED");
      return bad_store(encrypted ? "ssl.key.password does not decrypt the private key"
                                 : "the private key is damaged");
    }
  }
  return store;
}

/// The error is unsupported_version if the content cannot be decrypted with the algorithms that are loaded.
Result<KeyStore> open_pkcs12(const std::string& content, const std::string& password) {
  const std::shared_ptr<PKCS12> file(d2i_PKCS12_bio(bio_of(content).get(), nullptr), PKCS12_free);
  if (file == nullptr) return bad_store("the content is not PEM, PKCS12 or JKS");
  EVP_PKEY* key = nullptr;
  X509* own = nullptr;
  STACK_OF(X509)* others = nullptr;
  const bool opened = PKCS12_parse(file.get(), password.c_str(), &key, &own, &others) == 1;
  KeyStore store;
  store.key.reset(key, EVP_PKEY_free);
  if (own != nullptr) store.certificates.emplace_back(own, X509_free);
  while (sk_X509_num(others) > 0) store.certificates.emplace_back(sk_X509_shift(others), X509_free);
  sk_X509_free(others);
  if (opened) return store;
  if (ERR_GET_REASON(ERR_peek_last_error()) == PKCS12_R_MAC_VERIFY_FAILURE)
    return bad_store("the password of this PKCS12 file is wrong or missing");
  return Error(ErrorCode::unsupported_version, "cannot decrypt this PKCS12 file: " + take_openssl_error());
}

// Java 8 and OpenSSL 1 encrypt the certificates with RC2, which only OpenSSL's legacy provider has. It is loaded into a context
// of its own, so that TLS never gets its algorithms. The result passes through PEM to leave that context.
Result<KeyStore> parse_pkcs12(const std::string& content, const std::string& password) {
  Result<KeyStore> store = open_pkcs12(content, password);
  if (store.code() != ErrorCode::unsupported_version) return store;
  const std::shared_ptr<OSSL_LIB_CTX> context(OSSL_LIB_CTX_new(), OSSL_LIB_CTX_free);
  if (context == nullptr) return store;
  using Provider = std::unique_ptr<OSSL_PROVIDER, decltype(&OSSL_PROVIDER_unload)>;
  const Provider usual(OSSL_PROVIDER_load(context.get(), "default"), OSSL_PROVIDER_unload);
  const Provider legacy(OSSL_PROVIDER_load(context.get(), "legacy"), OSSL_PROVIDER_unload);
  if (legacy == nullptr)
    return bad_store(store.error().message + "; OpenSSL's legacy provider is not installed");
  OSSL_LIB_CTX* before = OSSL_LIB_CTX_set0_default(context.get());  // for this thread only
  const Result<std::string> pem = [&]() -> Result<std::string> {
    TRY_ASSIGN(const KeyStore opened, open_pkcs12(content, password));
    return to_pem(opened);
  }();
  OSSL_LIB_CTX_set0_default(before);
  TRY(pem);
  return parse_pem(*pem, "");
}

Result<KeyStore> parse_pem_or_pkcs12(const std::string& content, const std::string& password) {
  if (content.starts_with("\xce\xce\xce\xce")) {
    return bad_store(
        "Java's JCEKS format is not supported; convert the file with: keytool -importkeystore "
        "-srckeystore OLD.jceks -srcstoretype JCEKS -destkeystore NEW.p12 -deststoretype PKCS12");
  }
  return content.contains(kPemBegin) ? parse_pem(content, password) : parse_pkcs12(content, password);
}

Result<KeyStore> checked_store(const std::string& name, Result<KeyStore> store) {
  ERR_clear_error();
  if (!store.ok()) return bad_store(name + ": " + store.error().message);
  if (store->certificates.empty()) return bad_store(name + ": there is no certificate");
  return store;
}

/// The attributes that have a keyword in RFC 2253; nullptr for others.
const char* attribute_keyword(int nid) {
  constexpr std::pair<int, const char*> kKeywords[] = {{NID_commonName, "CN"},
                                                       {NID_localityName, "L"},
                                                       {NID_stateOrProvinceName, "ST"},
                                                       {NID_organizationName, "O"},
                                                       {NID_organizationalUnitName, "OU"},
                                                       {NID_countryName, "C"},
                                                       {NID_streetAddress, "STREET"},
                                                       {NID_domainComponent, "DC"},
                                                       {NID_userId, "UID"}};
  for (const auto& [known, keyword] : kKeywords) {
    if (known == nid) return keyword;
  }
  return nullptr;
}

std::string escaped_attribute(std::string_view value) {
  std::string out;
  const size_t first = value.find_first_not_of(' ');
  const size_t last = value.find_last_not_of(' ');
  for (size_t i = 0; i < value.size(); ++i) {
    if (static_cast<uint8_t>(value[i]) < ' ') {
      out += fmt::format("\\{:02x}", static_cast<int>(value[i]));
      continue;
    }
    if (i < first || i > last || std::string_view(",=+<>#;\"\\").contains(value[i])) out += '\\';
    out += value[i];
  }
  return out;
}

std::string attribute_text(const X509_NAME_ENTRY* entry) {
  const ASN1_OBJECT* type = X509_NAME_ENTRY_get_object(entry);
  const ASN1_STRING* value = X509_NAME_ENTRY_get_data(entry);
  const char* keyword = attribute_keyword(OBJ_obj2nid(type));
  unsigned char* bytes = nullptr;
  std::string text;
  if (const int size = keyword != nullptr ? ASN1_STRING_to_UTF8(&bytes, value) : -1; size >= 0) {
    text = fmt::format("{}={}", keyword, escaped_attribute(as_text({bytes, static_cast<size_t>(size)})));
  } else {
    char number[256] = "";
    OBJ_obj2txt(number, sizeof(number), type, 1);
    const int encoded = std::max(i2d_ASN1_PRINTABLE(value, &bytes), 0);
    text = fmt::format("{}=#{:02x}", number, fmt::join(bytes, bytes + encoded, ""));
  }
  OPENSSL_free(bytes);
  return text;
}

}  // namespace

Result<KeyStore> parse_key_store(const std::string& name, const std::string& content,
                                 const std::string& store_password, const std::string& key_password) {
  if (is_jks(content))
    return checked_store(
        name, key_in_jks(content, store_password, key_password.empty() ? store_password : key_password));
  Result<KeyStore> store = parse_pem_or_pkcs12(content, store_password);
  if (!store.ok() && !key_password.empty()) store = parse_pem_or_pkcs12(content, key_password);
  return checked_store(name, std::move(store));
}

Result<KeyStore> parse_trust_store(const std::string& name, const std::string& content,
                                   const std::string& password) {
  return checked_store(
      name, is_jks(content) ? trusted_in_jks(content, password) : parse_pem_or_pkcs12(content, password));
}

std::string to_pem(const KeyStore& store) {
  const std::shared_ptr<BIO> out(BIO_new(BIO_s_mem()), BIO_free);
  if (store.key) PEM_write_bio_PrivateKey(out.get(), store.key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  for (const auto& certificate : store.certificates) PEM_write_bio_X509(out.get(), certificate.get());
  std::string text(BIO_ctrl_pending(out.get()), '\0');
  BIO_read(out.get(), text.data(), static_cast<int>(text.size()));
  return text;
}

std::string subject_of(const X509& certificate) {
  const X509_NAME* name = X509_get_subject_name(&certificate);
  std::vector<std::string> parts;
  int previous_set = -1;
  for (int i = 0; i < X509_NAME_entry_count(name); ++i) {
    const X509_NAME_ENTRY* entry = X509_NAME_get_entry(name, i);
    const int set = X509_NAME_ENTRY_set(entry);
    if (std::exchange(previous_set, set) == set) {
      parts.back() += "+" + attribute_text(entry);
    } else {
      parts.push_back(attribute_text(entry));
    }
  }
  return fmt::format("{}", fmt::join(parts.rbegin(), parts.rend(), ","));
}

std::string take_openssl_error() {
  const char* reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return reason != nullptr ? reason : "unknown error";
}

}  // namespace millrace::net
