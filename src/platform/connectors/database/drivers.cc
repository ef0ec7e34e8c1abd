#include "platform/connectors/database/drivers.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include "base/strings/text.h"

namespace millrace::connectors::database {

TlsMode tls_mode_for(const Address& address, const Host& host) {
  const std::string name = lower_case(host.name);
  const bool is_loopback =
      name == "localhost" || name == "::1" ||
      (name.starts_with("127.") && name.find_first_not_of("0123456789.") == std::string::npos);
  return address.tls == TlsMode::prefer && !is_loopback ? TlsMode::verify_full : address.tls;
}

Status with_tls_hint(const Address& address, const Host& host, Status login) {
  if (login.ok() || tls_mode_for(address, host) == address.tls) return login;
  // The libraries have no code for it. After a wrong password, the hint would talk the user out of TLS.
  if (!login.error().message.contains("SSL") && !login.error().message.contains("TLS") &&
      !login.error().message.contains("certificate"))
    return login;
  return Error(
      login.code(),
      login.error().message +
          " (TLS is required beyond loopback, with a certificate for the host's name. Name the file of its "
          "authority, or set the SSL mode to require to accept any certificate, or to disable)");
}

Error error_of_state(std::string_view state, std::string_view message) {
  const auto is = [&](std::string_view prefixes) {
    return std::ranges::any_of(split_list(prefixes),
                               [&](std::string_view prefix) { return state.starts_with(prefix); });
  };
  std::string text = fmt::format("{} (SQLSTATE {})", trim(message.substr(0, 1000)), state);
  // 25006: a primary has become a standby. 45, P0001: a trigger has refused the row. 54000: a value is too large.
  if (is("08,25006,40,53,55P03,57,58,70100,HYT,HY008")) return connect::unavailable(std::move(text));
  if (is("21000,22,23,44,45,54000,P0001")) return Error(ErrorCode::invalid_record, std::move(text));
  if (is("42P01,42703,42S02,42S22")) return Error(ErrorCode::not_found, std::move(text));
  return Error(is("28,42501") ? ErrorCode::permission_denied : ErrorCode::invalid_config, std::move(text));
}

Result<int> wait_for_socket(int socket, int events, int64_t timeout_ms, const connect::Context& context) {
  if (socket < 0) return connect::unavailable("the connection to the database is closed");
  for (int64_t waited_ms = 0; timeout_ms == 0 || waited_ms < timeout_ms; waited_ms += kStopCheckMs) {
    if (context.stopping()) return connect::unavailable("the task is stopping");
    pollfd watched{.fd = socket, .events = static_cast<short>(events), .revents = 0};
    if (::poll(&watched, 1, kStopCheckMs) > 0) return watched.revents;
  }
  return connect::unavailable(fmt::format("the database has not answered for {} ms", timeout_ms));
}

void detect_dead_peer(int socket) {
  // Probes cover a connection that waits for an answer, the timeout one with unacknowledged data.
  constexpr int kOptions[][3] = {{SOL_SOCKET, SO_KEEPALIVE, 1},
                                 {IPPROTO_TCP, TCP_KEEPIDLE, 20},
                                 {IPPROTO_TCP, TCP_KEEPINTVL, 10},
                                 {IPPROTO_TCP, TCP_USER_TIMEOUT, 50'000}};
  for (const auto& [level, name, value] : kOptions) ::setsockopt(socket, level, name, &value, sizeof(value));
}

}  // namespace millrace::connectors::database
