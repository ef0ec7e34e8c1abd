// The HTTP proxy in the settings of a plug-in. Each replaced class has its own keys for it.
#pragma once

#include "platform/connect/api/plugin.h"

namespace millrace::connect {

struct ProxyKeys {
  std::string_view address;  ///< its value is HOST, HOST:PORT or a URL
  std::string_view port{};   ///< empty if there is no such key; the same holds for the others
  std::string_view user{};
  std::string_view password{};
};

/// Its URL is empty if the settings have no proxy. Error: wrong_setting().
Result<http::Proxy> proxy_of(const service::Options& options, const ProxyKeys& keys);

}  // namespace millrace::connect
