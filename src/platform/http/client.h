// A blocking HTTP client on libcurl. The first request loads the library: it brings some thirty others with it,
// which a process that sends no request should not pay for.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>

#include "base/result.h"
#include "platform/http/message.h"
#include "security/tls_config.h"

namespace millrace::http {

/// Requests for https go through a tunnel, so the proxy sees only their host.
struct Proxy {
  std::string url{};  ///< http://HOST:PORT or https://HOST:PORT; empty for none
  std::string user{};
  std::string password{};
};

struct ClientConfig {
  security::TlsConfig tls{};  // for https; without trusted certificates the system's are used
  /// Basic or bearer; for requests without an authorization header. A URL may contain user:password@ instead.
  Credentials credentials{};
  int64_t connect_timeout_ms = 10'000;
  int64_t timeout_ms = 30'000;       // of a whole request; 0: none
  size_t body_bytes_max = 64 << 20;  // of a response that is not streamed, after decompression
  bool http2 = false;                // also without TLS ("prior knowledge")
  bool use_proxy = false;            // that of the variables http_proxy and https_proxy
  Proxy proxy{};                     // replaces that one
  int64_t stall_seconds_max = 0;     // a request fails if no bytes move for this time; 0: no limit
};

struct ClientRequest {
  std::string method = "GET";
  std::string url{};
  std::string body{};
  std::string content_type = "application/json";  // sent only with a body
  Fields headers{};
  /// Replaces `body`: returns the next piece, or an empty one at the end.
  std::function<std::string()> next_piece{};
  /// Gets the body of a 2xx response as it arrives, instead of Response::body. False cancels the request.
  std::function<bool(std::string_view piece)> on_piece{};
  const std::atomic<bool>* cancelled = nullptr;  // noticed within about a second
};

/// Thread-safe. Keeps connections open between requests. Speaks only http and https and follows no redirects.
/// A request is sent once more if a reused connection closes without any response.
class Client {
 public:
  explicit Client(ClientConfig config = {});
  ~Client();

  /// Every status is a success. Errors before anything was sent: closed (no connection), permission_denied (TLS),
  /// invalid_argument, invalid_config, not_found (libcurl is not installed). Errors with an unknown outcome:
  /// timed_out, cancelled, limit_exceeded, io_error.
  Result<Response> send(const ClientRequest& request) const;

 private:
  struct Handles;

  const ClientConfig config_;
  const std::unique_ptr<Handles> handles_;
};

}  // namespace millrace::http
