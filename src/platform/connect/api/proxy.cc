#include "platform/connect/api/proxy.h"

#include <re2/re2.h>

namespace millrace::connect {

Result<http::Proxy> proxy_of(const service::Options& options, const ProxyKeys& keys) {
  const auto text = [&](std::string_view key) { return key.empty() ? std::string() : options.text(key); };
  const std::string address = text(keys.address);
  if (address.empty()) return http::Proxy();
  std::string scheme, host, port;
  if (!RE2::FullMatch(address, R"((?:(https?)://)?([\w.-]+|\[[\w:]+\])(?::(\d{1,5}))?/?)", &scheme, &host,
                      &port))
    return wrong_setting(keys.address, "expected HOST, HOST:PORT or http://HOST:PORT, without a login");
  if (port.empty()) port = text(keys.port);
  if (port.empty() && scheme.empty())
    return wrong_setting(keys.port.empty() ? keys.address : keys.port, "the proxy needs a port");
  if (port.empty()) port = scheme == "https" ? "443" : "80";
  return http::Proxy{fmt::format("{}://{}:{}", scheme.empty() ? "http" : scheme, host, port), text(keys.user),
                     text(keys.password)};
}

}  // namespace millrace::connect
