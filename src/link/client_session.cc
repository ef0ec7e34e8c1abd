#include "link/client_session.h"

#include <fmt/format.h>

#include "wire/messages/sasl_authenticate.h"
#include "wire/messages/sasl_handshake.h"

namespace millrace::link {
namespace {

// A re-authentication may wait behind a JoinGroup. Other requests keep their own timeouts meanwhile.
constexpr int64_t kRenewalTimeoutMs = 3'600'000;
constexpr int64_t kCredentialsPollMs = 5;
constexpr int64_t kRenewalPauseMsMin = 10;
constexpr int64_t kRenewalPauseMsMax = 86'400'000;

}  // namespace

void ClientSession::start(const std::shared_ptr<ClientConnection>& connection, Options options,
                          std::function<void(Status)> done) {
  std::make_shared<ClientSession>(*connection, std::move(options), std::move(done))->handshake();
}

template <class Request>
void ClientSession::ask(int16_t version, const Request& request,
                        std::function<void(const typename Request::Response&)> then) {
  connection_.send(version, request, done_ ? options_.timeout_ms : kRenewalTimeoutMs,
                   [self = shared_from_this(), then](Result<typename Request::Response> response) {
                     if (!response.ok()) return self->fail(response.error());
                     then(*response);
                   });
}

void ClientSession::handshake() {
  if (options_.exclusive) connection_.hold_requests();
  const std::string mechanism(name_of(options_.login->config().mechanism));
  ask(1, wire::SaslHandshakeRequest{mechanism},
      [this, mechanism](const wire::SaslHandshakeResponse& response) {
        const ErrorCode code = error_from_wire(response.error_code);
        if (code == ErrorCode::unsupported_sasl_mechanism)
          return fail(Error(code, fmt::format("{} is not enabled, only {}", mechanism,
                                              fmt::join(response.mechanisms, ", "))));
        if (code != ErrorCode::none) return fail(Error(code, "the listener does not expect a SASL login"));
        exchange_.emplace(*options_.login);
        send_first(0);
      });
}

// This polls, because the thread that fetches the credentials may outlive the loop.
void ClientSession::send_first(int64_t waited_ms) {
  const Result<std::string> first = exchange_->first(options_.host);
  if (first.code() != security::kCredentialsPending)
    return first.ok() ? authenticate(*first) : fail(first.error());
  // The caller gets this reason before its own timeout. The request continues, so a slow answer serves the next attempt.
  if (waited_ms >= options_.timeout_ms / 2)
    return fail(Error(ErrorCode::timed_out, "the KDC or the token endpoint does not answer"));
  connection_.loop_.call_after(
      kCredentialsPollMs, [self = shared_from_this(), weak = connection_.weak_from_this(), waited_ms] {
        if (const auto alive = weak.lock(); alive && alive->open())
          return self->send_first(waited_ms + kCredentialsPollMs);
        if (self->done_)
          self->fail(Error(ErrorCode::closed,
                           "the connection was closed while the KDC or the token endpoint was asked"));
      });
}

void ClientSession::authenticate(const std::string& message) {
  const wire::SaslAuthenticateRequest request{to_bytes(message)};
  ask(options_.authenticate_version, request, [this](const wire::SaslAuthenticateResponse& response) {
    if (response.error_code != 0)
      return fail(Error(error_from_wire(response.error_code),
                        response.error_message.value_or("authentication failed")));
    const Result<std::optional<std::string>> next = exchange_->next(as_text(response.auth_bytes));
    if (!next.ok()) return fail(next.error());
    if (next->has_value()) return authenticate(**next);
    succeed(response.session_lifetime_ms);
  });
}

void ClientSession::succeed(int64_t session_ms) {
  exchange_.reset();
  if (session_ms > 0) {
    const int64_t pause_ms = std::clamp(session_ms / 3 * 2, kRenewalPauseMsMin, kRenewalPauseMsMax);
    connection_.renewal_ = connection_.loop_.call_after(
        pause_ms, [self = shared_from_this(), weak = connection_.weak_from_this()] {
          if (const auto alive = weak.lock()) self->handshake();
        });
  }
  connection_.release_requests();
  if (done_) std::exchange(done_, nullptr)({});
}

// Unanswered requests fail as after any lost connection, because the broker may have executed them. The next
// connection then reports the login error.
void ClientSession::fail(const Error& why) {
  if (done_) return std::exchange(done_, nullptr)(why);
  connection_.fail(Error(ErrorCode::closed, "re-authentication failed: " + why.message));
}

}  // namespace millrace::link
