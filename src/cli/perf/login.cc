#include "cli/perf/login.h"

#include <thread>

#include "cli/perf/request_channel.h"
#include "security/sasl/sasl_client.h"
#include "wire/messages/sasl_authenticate.h"
#include "wire/messages/sasl_handshake.h"

namespace millrace::cli::perf {
namespace {

constexpr int16_t kSaslVersion = 1;  // of both requests

Status await_response(RequestChannel& channel, int timeout_ms) {
  while (!channel.quiet()) {
    TRY(channel.socket().wait(channel.wants_write(), timeout_ms));
    TRY(channel.on_ready(true));
  }
  return {};
}

Status log_in(const SocketPtr& socket, const security::ClientLogin& login, const std::string& host,
              int timeout_ms) {
  RequestChannel channel(socket);
  wire::SaslHandshakeRequest handshake;
  handshake.mechanism = name_of(login.config().mechanism);
  channel.send(kSaslVersion, handshake, 0,
               [](const wire::SaslHandshakeResponse& r) { return Status(error_from_wire(r.error_code)); });
  TRY(await_response(channel, timeout_ms));
  security::SaslClient exchange(login);
  Result<std::string> first = exchange.first(host);
  for (int waited_ms = 0; first.code() == security::kCredentialsPending && waited_ms < timeout_ms;
       ++waited_ms) {
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
    first = exchange.first(host);
  }
  TRY_ASSIGN(std::optional<std::string> message, std::move(first));
  while (message) {
    wire::SaslAuthenticateRequest request;
    request.auth_bytes = to_bytes(*message);
    channel.send(kSaslVersion, request, 0, [&](const wire::SaslAuthenticateResponse& r) -> Status {
      TRY(client::status_of_result(r));
      TRY_ASSIGN(message, exchange.next(as_text(r.auth_bytes)));
      return {};
    });
    TRY(await_response(channel, timeout_ms));
  }
  return {};
}

}  // namespace

Result<SocketPtr> connect_and_log_in(Session& session, const io::Endpoint& endpoint,
                                     const std::string& congestion) {
  const auto timeout_ms = static_cast<int>(session.timeout_ms());
  TRY_ASSIGN(const SocketPtr socket, connect_socket(endpoint, congestion, timeout_ms));
  if (session.tls()) TRY(socket->start_tls(session.tls(), endpoint.host, timeout_ms));
  if (const auto& login = session.client().options().login)
    TRY(log_in(socket, *login, endpoint.host, timeout_ms));
  return socket;
}

}  // namespace millrace::cli::perf
