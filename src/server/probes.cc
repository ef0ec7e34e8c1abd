#include "server/probes.h"

#include <fmt/core.h>

#include <cerrno>

#include "server/config.h"
#include "server/process_exit.h"

namespace millrace::server {
namespace {

constexpr timeval kProbeTimeout{3, 0};
constexpr size_t kHealthBytesMax = 64 * 1024;

/// The HTTP response, with its head.
Result<std::string> request_health(const DaemonOptions& options) {
  TRY_ASSIGN(const ServerConfig config, load_daemon_config(options));
  if (!config.admin_listener) return Error(ErrorCode::invalid_config, "admin.listener is switched off");
  HostPort at = *config.admin_listener;
  if (is_wildcard(at.host)) at.host = "127.0.0.1";
  TRY_ASSIGN(const net::SocketDescriptor connection, connect_to(at));
  constexpr std::string_view kGet = "GET /health HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
  if (::send(connection.get(), kGet.data(), kGet.size(), MSG_NOSIGNAL) < 0)
    return net::socket_error(errno, at.to_string());
  std::string response(kHealthBytesMax, '\0');
  const ssize_t size = ::recv(connection.get(), response.data(), response.size(), MSG_WAITALL);
  if (size <= 0) return Error(ErrorCode::timed_out, at.to_string() + " does not answer");
  response.resize(static_cast<size_t>(size));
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
  const Result<std::string> response = request_health(options);
  if (!response.ok()) {
    fmt::print(stderr, "millrace: {}\n", response.error().message);
    return kExitFailed;
  }
  if (const size_t head = response->find("\r\n\r\n"); head != std::string::npos)
    fmt::print("{}", response->substr(head + 4));
  return response->starts_with("HTTP/1.1 200 ") ? 0 : kExitFailed;
}

}  // namespace millrace::server
