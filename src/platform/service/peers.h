// How the instances of a service reach each other.
#pragma once

#include "platform/http/server_config.h"

namespace millrace::service {

/// Where other instances reach this one; a listener with TLS is preferred. `host_name` may be empty.
std::string advertised_url(const std::vector<http::ListenerUrl>& listeners, const std::string& host_name);
/// The client's TLS settings for calls to instances whose listeners are configured like `tls`.
security::TlsConfig peer_tls(const security::TlsConfig& tls);

}  // namespace millrace::service
