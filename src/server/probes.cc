#include "server/probes.h"

#include <fmt/core.h>

#include <cerrno>

#include "net/tls_context.h"
#include "platform/http/client.h"
#include "server/config.h"
#include "server/process_exit.h"

namespace millrace::server {
namespace {

constexpr timeval kProbeTimeout{3, 0};

Result<http::Response> request_health(const DaemonOptions& options) {
  TRY_ASSIGN(const ServerConfig config, load_daemon_config(options));
  if (!config.admin_listener) return Error(ErrorCode::invalid_config, "admin.listener is switched off");
  HostPort at = *config.admin_listener;
  if (is_wildcard(at.host)) at.host = "127.0.0.1";
  http::ClientConfig client{.timeout_ms = kProbeTimeout.tv_sec * 1000};
  if (config.admin_tls) {
    // Trusts the node's own certificate, which need not name this address.
    TRY_ASSIGN(const auto context, net::TlsContext::load(*config.admin_tls, net::TlsRole::server));
    const net::TlsPem own = context->pem();
    client.tls = {
        .key_pem = own.key, .certificate_pem = own.chain, .trusted_pem = own.chain, .verify_host = false};
  }
  const std::string url = fmt::format("http{}://{}/health", config.admin_tls ? "s" : "", at.to_string());
  Result<http::Response> response = http::Client(client).send({.url = url});
  if (!response.ok()) return Error(response.code(), url + ": " + response.error().message);
  return response;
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
