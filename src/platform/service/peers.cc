#include "platform/service/peers.h"

#include <unistd.h>

#include <algorithm>
#include <array>

namespace millrace::service {

std::string advertised_url(const std::vector<http::ListenerUrl>& listeners, const std::string& host_name) {
  const auto secure = std::ranges::find(listeners, true, &http::ListenerUrl::tls);
  http::ListenerUrl url = secure != listeners.end() ? *secure : listeners.front();
  std::string& host = url.endpoint.host;
  if (!host_name.empty()) host = host_name;
  std::array<char, 256> own{};
  if ((host.empty() || host == "0.0.0.0" || host == "::") && gethostname(own.data(), own.size() - 1) == 0)
    host = own.data();
  return url.to_string();
}

security::TlsConfig peer_tls(const security::TlsConfig& tls) {
  // The own certificate is presented only if necessary: the peer could take it for the caller's.
  if (tls.client_auth == security::ClientAuth::required) return tls;
  return {.truststore_location = tls.truststore_location,
          .truststore_password = tls.truststore_password,
          .trusted_pem = tls.trusted_pem,
          .verify_host = tls.verify_host};
}

}  // namespace millrace::service
