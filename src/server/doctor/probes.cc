#include "server/doctor/probes.h"

#include <fmt/core.h>

#include <cerrno>

#include "net/tls_context.h"
#include "platform/http/client.h"
#include "server/config/config.h"
#include "server/process_exit.h"
#include "server/services/services.h"

namespace millrace::server {
namespace {

constexpr timeval kProbeTimeout{3, 0};

Result<http::Response> ask_own_listener(HostPort at, const std::optional<security::TlsConfig>& tls,
                                        std::string_view path) {
  if (is_wildcard(at.host)) at.host = "127.0.0.1";
  http::ClientConfig client{.timeout_ms = kProbeTimeout.tv_sec * 1000};
  if (tls) {
    // Trusts the listener's own certificate, which need not name this address.
    TRY_ASSIGN(const auto context, net::TlsContext::load(*tls, net::TlsRole::server));
    const net::TlsPem own = context->pem();
    client.tls = {
        .key_pem = own.key, .certificate_pem = own.chain, .trusted_pem = own.chain, .verify_host = false};
  }
  const std::string url = fmt::format("http{}://{}{}", tls ? "s" : "", at.to_string(), path);
  Result<http::Response> response = http::Client(client).send({.url = url});
  if (!response.ok()) return Error(response.code(), url + ": " + response.error().message);
  return response;
}

Result<http::Response> ask_node(const ServerConfig& config) {
  if (!config.admin_listener) return Error(ErrorCode::invalid_config, "admin.listener is switched off");
  HostPort at = *config.admin_listener;
  const auto is_set = [&](const char* key) {
    return config.value(key).source != ConfigSource::default_value;
  };
  if (is_set("admin.listener") || !is_set("node.id"))
    return ask_own_listener(at, config.admin_tls, "/health");
  const std::string id = std::to_string(config.node_id.v);
  std::string report = "node " + id + " was not found on any default port of admin.listener; ";
  for (uint16_t tried = 0; tried < kAdminPortsTried; ++tried, ++at.port) {
    Result<http::Response> response = ask_own_listener(at, config.admin_tls, "/health");
    if (response.ok() && http::find_field(response->headers, kNodeIdHeader) == id) return response;
    if (tried == 0) report += response.ok() ? "another program has the first one" : response.error().message;
  }
  return Error(ErrorCode::not_found, report);
}

Result<http::Response> request_health(const DaemonOptions& options) {
  TRY_ASSIGN(const ServerConfig config, load_daemon_config(options));
  if (config.is_node()) return ask_node(config);
  const ServiceRole& role = *config.service_roles.back();
  TRY_ASSIGN(const http::ServerConfig served, service_listeners(role, config));
  const http::ListenerUrl& url = served.listeners.front();
  return ask_own_listener({url.endpoint.host, url.endpoint.port},
                          url.tls ? std::optional(served.tls) : std::nullopt, "/health");
}

}  // namespace

Result<net::SocketDescriptor> connect_to(const HostPort& at) {
  TRY_ASSIGN(const std::vector<net::Address> addresses, net::look_up({at.host, at.port}));
  int why = 0;
  for (const net::Address& address : addresses) {
    net::SocketDescriptor connection(::socket(address.family(), SOCK_STREAM | SOCK_CLOEXEC, 0));
    for (const int option : {SO_SNDTIMEO, SO_RCVTIMEO})
      ::setsockopt(connection.get(), SOL_SOCKET, option, &kProbeTimeout, sizeof(kProbeTimeout));
    if (::connect(connection.get(), address.get(), address.length) == 0) return connection;
    why = errno == EINPROGRESS ? ETIMEDOUT : errno;
  }
  return net::socket_error(why, "cannot connect to " + at.to_string());
}

int run_health(const DaemonOptions& options) {
  const Result<http::Response> response = request_health(options);
  if (!response.ok()) {
    fmt::print(stderr, "millrace: {}\n", response.error().message);
    return kExitFailed;
  }
  fmt::print("{}", response->body);
  return response->status == 200 ? 0 : kExitFailed;
}

}  // namespace millrace::server
