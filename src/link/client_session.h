// Logs a ClientConnection in by SASL (KIP-152), and again before each session ends (KIP-368). A failed
// re-authentication closes the connection.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "link/client_connection.h"
#include "security/sasl/sasl_client.h"

namespace millrace::link {

class ClientSession final : public std::enable_shared_from_this<ClientSession> {
 public:
  struct Options {
    std::shared_ptr<const security::ClientLogin> login;
    std::string host{};  // of the broker
    int16_t authenticate_version = 1;
    int64_t timeout_ms = 0;  // of each request of the first login
    /// Holds other requests back during a re-authentication, as Apache Kafka requires. Nodes do not: the
    /// handshake may wait behind a response that depends on further Raft messages.
    bool exclusive = true;
  };

  /// `done` gets the outcome of the first login. Errors: those of is_login_error() and of
  /// ClientConnection::send().
  static void start(const std::shared_ptr<ClientConnection>& connection, Options options,
                    std::function<void(Status)> done);

  ClientSession(ClientConnection& connection, Options options, std::function<void(Status)> done)
      : connection_(connection), options_(std::move(options)), done_(std::move(done)) {}

 private:
  void handshake();
  void send_first(int64_t waited_ms);
  void authenticate(const std::string& message);
  void succeed(int64_t session_ms);
  void fail(const Error& why);
  template <class Request>
  void ask(int16_t version, const Request& request,
           std::function<void(const typename Request::Response&)> then);

  ClientConnection& connection_;  // its callbacks and its timer own this object
  const Options options_;
  std::function<void(Status)> done_;  // null after the first login
  std::optional<security::SaslClient> exchange_;
};

/// Whether the broker has refused a login, or TLS has refused a certificate (permission_denied), so that another attempt would not help.
inline bool is_login_error(ErrorCode code) {
  return code == ErrorCode::sasl_authentication_failed || code == ErrorCode::unsupported_sasl_mechanism ||
         code == ErrorCode::illegal_sasl_state || code == ErrorCode::permission_denied;
}

}  // namespace millrace::link
