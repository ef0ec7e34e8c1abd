#include "security/acls/forwarded_addresses.h"

#include <algorithm>

#include "base/strings/text.h"
#include "security/crypto.h"
#include "security/ip_address.h"

namespace millrace::security {
namespace {

constexpr size_t kForwardedMax = 8;
constexpr size_t kSignatureChars = 43;  // of an HMAC-SHA256

struct ForwardedAddress {
  std::string address;
  std::string signature;  // empty if it has none
};

std::string signature_of(std::string_view address, std::string_view secret) {
  return secret.empty() ? ""
                        : to_base64(hmac(Hash::sha256, as_bytes(secret), as_bytes(address)), Base64::url);
}

/// Some load balancers add a port: "192.0.2.7:443" or "[2001:db8::7]:443".
std::optional<std::string> address_without_port(std::string_view text) {
  if (take_prefix(text, "[")) return canonical_address(take_until(text, ']'));
  return canonical_address(std::ranges::count(text, ':') == 1 ? take_until(text, ':') : text);
}

/// A caller can fill the beginning of the list, so it is the end that is kept.
std::vector<ForwardedAddress> last_entries(std::string_view list, size_t count) {
  std::vector<ForwardedAddress> entries;
  for (size_t seen = 0; seen < count && !list.empty(); ++seen) {
    const size_t comma = list.rfind(',');
    std::string_view entry = trim(list.substr(comma + 1));
    list = list.substr(0, comma == list.npos ? 0 : comma);
    const std::optional<std::string> address = address_without_port(take_until(entry, '/'));
    if (entry.size() != kSignatureChars || !from_base64(entry, Base64::url)) entry = {};
    if (address) entries.insert(entries.begin(), {*address, std::string(entry)});
  }
  return entries;
}

}  // namespace

std::string forward_address(std::string_view received, const std::string& peer, std::string_view secret) {
  std::vector<ForwardedAddress> entries = last_entries(received, kForwardedMax - 1);
  entries.push_back({peer, signature_of(peer, secret)});
  std::string list;
  for (const auto& [address, signature] : entries)
    list.append(list.empty() ? "" : ",")
        .append(address)
        .append(signature.empty() ? "" : "/")
        .append(signature);
  return list;
}

std::vector<std::string> deciding_addresses(std::string_view received, const std::string& peer,
                                            std::string_view secret) {
  std::vector<std::string> addresses;
  for (const auto& [address, signature] : last_entries(received, kForwardedMax)) {
    addresses.push_back(address);
    if (!secret.empty() && equal_secrets(as_bytes(signature), as_bytes(signature_of(address, secret))))
      return addresses;
  }
  addresses.push_back(peer);
  return addresses;
}

}  // namespace millrace::security
