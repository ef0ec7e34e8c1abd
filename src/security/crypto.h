// Hash functions, HMAC, PBKDF2 and base64. OpenSSL is initialized by the first hash, not by base64. All
// functions are thread-safe.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace millrace::security {

enum class Hash : uint8_t { sha256, sha512 };

/// Fills its argument with unpredictable bytes, like io::Random::fill().
using RandomBytes = std::function<void(MutableByteView)>;

constexpr size_t digest_bytes(Hash hash) {
  return hash == Hash::sha256 ? 32 : 64;
}
Bytes digest(Hash hash, ByteView data);
Bytes hmac(Hash hash, ByteView key, ByteView data);
/// PBKDF2 (RFC 8018) with an output of digest_bytes(). Takes milliseconds. `iterations` must be positive.
Bytes pbkdf2(Hash hash, std::string_view password, ByteView salt, int32_t iterations);
/// Compares in a time that depends on the lengths only.
bool equal_secrets(ByteView a, ByteView b);

/// RFC 4648: `standard` has padding; `url` has the alphabet of section 5 and no padding.
enum class Base64 : uint8_t { standard, url };
std::string to_base64(ByteView data, Base64 style = Base64::standard);
/// Accepts only what to_base64() produces.
std::optional<Bytes> from_base64(std::string_view text, Base64 style = Base64::standard);

}  // namespace millrace::security
