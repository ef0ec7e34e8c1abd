#include "security/sasl/sasl_text.h"

#include <algorithm>
#include <array>

#include "base/strings/text.h"
#include "base/strings/utf8.h"

namespace millrace::security {

bool is_user_name(std::string_view name) {
  const auto control = [](char c) { return static_cast<uint8_t>(c) < 0x20 || c == 0x7f; };
  return !name.empty() && name.size() <= 1024 && is_utf8(as_bytes(name)) &&
         std::ranges::none_of(name, control);
}

std::string to_saslname(std::string_view name) {
  std::string out;
  for (const char c : name) out += c == ',' ? "=2C" : c == '=' ? "=3D" : std::string(1, c);
  return out;
}

std::optional<std::string> from_saslname(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    if (take_prefix(text, "=2C")) {
      out += ',';
    } else if (take_prefix(text, "=3D")) {
      out += '=';
    } else if (text.front() == '=') {
      return std::nullopt;
    } else {
      out += text.front();
      text.remove_prefix(1);
    }
  }
  return out;
}

std::string make_nonce(const RandomBytes& random) {
  std::array<uint8_t, 18> bytes{};
  random(bytes);
  return to_base64(bytes, Base64::url);
}

Bytes xor_client_signature(Hash hash, const ScramCredential& credential, std::string_view auth_message,
                           Bytes bytes) {
  const Bytes signature = hmac(hash, credential.stored_key, as_bytes(auth_message));
  ASSERT(bytes.size() == signature.size());
  for (size_t i = 0; i < bytes.size(); ++i) bytes[i] ^= signature[i];
  return bytes;
}

std::string scram_server_final(Hash hash, const ScramCredential& credential, std::string_view auth_message) {
  return std::string("v=").append(to_base64(hmac(hash, credential.server_key, as_bytes(auth_message))));
}

}  // namespace millrace::security
