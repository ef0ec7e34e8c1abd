#include "security/crypto.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

namespace millrace::security {
namespace {

const EVP_MD* openssl_hash(Hash hash) {
  return hash == Hash::sha256 ? EVP_sha256() : EVP_sha512();
}

std::string_view alphabet_of(Base64 style) {
  return style == Base64::url ? "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
                              : "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
}

}  // namespace

Bytes digest(Hash hash, ByteView data) {
  Bytes out(digest_bytes(hash));
  const int done = EVP_Digest(data.data(), data.size(), out.data(), nullptr, openssl_hash(hash), nullptr);
  ASSERT(done == 1);
  return out;
}

Bytes hmac(Hash hash, ByteView key, ByteView data) {
  Bytes out(digest_bytes(hash));
  if (key.empty()) key = as_bytes("");  // OpenSSL takes a null pointer for "no key"
  const uint8_t* done = HMAC(openssl_hash(hash), key.data(), static_cast<int>(key.size()), data.data(),
                             data.size(), out.data(), nullptr);
  ASSERT(done != nullptr);
  return out;
}

Bytes pbkdf2(Hash hash, std::string_view password, ByteView salt, int32_t iterations) {
  Bytes out(digest_bytes(hash));
  const int done = PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()), salt.data(),
                                     static_cast<int>(salt.size()), iterations, openssl_hash(hash),
                                     static_cast<int>(out.size()), out.data());
  ASSERT(done == 1);
  return out;
}

bool equal_secrets(ByteView a, ByteView b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

std::string to_base64(ByteView data, Base64 style) {
  const std::string_view alphabet = alphabet_of(style);
  std::string out;
  uint32_t bits = 0;
  int count = 0;
  for (const uint8_t byte : data) {
    bits = (bits & 0xff) << 8 | byte;
    for (count += 8; count >= 6; count -= 6) out += alphabet[bits >> (count - 6) & 63];
  }
  if (count > 0) out += alphabet[bits << (6 - count) & 63];
  while (style == Base64::standard && out.size() % 4 != 0) out += '=';
  return out;
}

std::optional<Bytes> from_base64(std::string_view text, Base64 style) {
  const std::string_view alphabet = alphabet_of(style);
  if (style == Base64::standard) {
    if (text.size() % 4 != 0) return std::nullopt;
    for (int i = 0; i < 2 && text.ends_with('='); ++i) text.remove_suffix(1);
  }
  Bytes out;
  out.reserve(text.size() * 3 / 4);
  size_t bits = 0;
  int count = 0;
  for (const char c : text) {
    const size_t value = alphabet.find(c);
    if (value == std::string_view::npos) return std::nullopt;
    bits = bits << 6 | value;
    count += 6;
    if (count < 8) continue;
    count -= 8;
    out.push_back(static_cast<uint8_t>(bits >> count));
    bits &= (size_t{1} << count) - 1;
  }
  if (count == 6 || bits != 0) return std::nullopt;
  return out;
}

}  // namespace millrace::security
