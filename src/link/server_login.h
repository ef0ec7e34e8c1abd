// The SASL state of one server connection. It sees every request before the service does. On the connection's
// loop only.
//
//   [ApiVersions]  SaslHandshake v1  SaslAuthenticate...   (KIP-152)
//   [ApiVersions]  SaslHandshake v0  token...              (KIP-43: frames without a header)
//
// Any other request before the login closes the connection. A later SaslHandshake v1 starts a
// re-authentication (KIP-368); other requests are served during it until the old session ends.
#pragma once

#include <memory>

#include "link/login_gate.h"
#include "link/service.h"

namespace millrace::link {

class ServerLogin final : public std::enable_shared_from_this<ServerLogin> {
 public:
  /// `connection` owns this object.
  ServerLogin(LoginGate& gate, ServerConnection& connection, ConnectionContext& context);
  ~ServerLogin() { gate_.pending_.erase(id_); }

  /// Starts the deadline of the login.
  void start();
  /// Call it when the connection has closed.
  void stop();
  /// Closes the connection without a verdict on the credentials, so the client will try again.
  void drop(std::string_view reason);

  /// Closes the connection if its user was deleted or its token was removed, and ends the session no later than the token.
  /// The session also ends when its password no longer applies.
  void check_revoked();

  /// True: the request is for the service. Otherwise it has been handled here.
  bool admits(Request& request);
  /// Whether the next frame is a bare token, for on_token().
  bool expects_token() const { return exchange_ && bare_tokens_; }
  void on_token(ByteView token, Responder responder);

  /// False while a password or a ticket is being checked, and after a failure.
  bool wants_input() const { return !responder_.armed() && !ended_; }
  bool logged_in() const { return logged_in_; }
  size_t frame_bytes_max() const { return logged_in_ ? SIZE_MAX : gate_.listener_.frame_bytes_max; }
  int64_t connected_ms() const { return connected_ms_; }

 private:
  void on_handshake(ByteView body);
  void on_authenticate(ByteView body);
  void advance(ByteView token);
  void on_step(security::SaslStep step);
  void run_slowly(std::function<security::SaslStep()> work);
  void succeed(const security::SaslStep& step);
  /// Sends `response`, which may be empty, after the failure delay, and closes the connection.
  void fail(std::string_view reason, Payload response = {});
  bool is_stored_user(std::string_view name) const;
  /// The user's stored credentials against which this mechanism checks a password.
  std::vector<security::ScramCredential> stored_passwords() const;
  void audit_failure(std::string_view reason);
  void leave_pending();
  Payload token_response(std::string_view token, int64_t session_ms) const;
  Payload error_response(ErrorCode code, std::string message) const;
  template <class Response>
  Payload framed(const Response& response) const;

  LoginGate& gate_;
  ServerConnection& connection_;
  ConnectionContext& context_;
  const uint64_t id_;
  const int64_t connected_ms_;
  const security::MechanismConfig* mechanism_ = nullptr;  // of the first handshake
  std::unique_ptr<security::SaslServer> exchange_;        // from a handshake to the end of its exchange
  // The request that is being answered.
  Responder responder_;
  int32_t correlation_id_ = 0;
  int16_t version_ = 0;

  std::string revocable_name_;  // the stored user or the token that has logged in; empty for other logins
  std::vector<Bytes> password_keys_;  // the stored keys of the password that has logged in
  io::TimerId deadline_ = 0;
  int64_t session_end_ms_ = kNoDeadline;  // monotonic clock
  int api_versions_requests_ = 0;
  bool bare_tokens_ = false;
  bool logged_in_ = false;
  bool ended_ = false;
};

}  // namespace millrace::link
