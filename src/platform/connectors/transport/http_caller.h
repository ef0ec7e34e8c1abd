// The requests of one task to an HTTP server: with its login, repeated after a failure that may pass, and then to the
// server's next address. Messages name only the origin of a URL, because its path or query can be a secret.
#pragma once

#include "platform/connectors/transport/http_target.h"
#include "platform/connectors/transport/oauth.h"

namespace millrace::connectors {

/// "https://host:port" in lower case, without a login or a default port. Empty unless `url` is one of http or https.
std::string origin_of(std::string_view url);

/// "HTTP 404: " and the start of the body.
std::string status_text(const http::Response& response);
/// The error of a task for a status: unavailable() if it may pass, else permission_denied or invalid_request.
Error status_error(int64_t status, std::string message);

class HttpCaller {
 public:
  struct Config {
    http::ClientConfig client{};
    std::vector<std::string> servers{};  ///< if there are any, one of them is put before each request's URL
    http::Fields headers{};              ///< of each request, but not of those for a token
    std::optional<OAuthGrant> grant{};
    int64_t retries = 0;  ///< each server is tried once in any case
    int64_t backoff_ms = 0;
    bool backoff_grows = true;
    /// Why the request should be sent again after this response; empty if it should not. Default: is_transient_status().
    std::function<std::string(const http::Response&)> delay_of{};

    /// For the test of a connection: one attempt of some seconds.
    void use_short_timeout();
  };

  /// Does not connect.
  HttpCaller(Config config, connect::Context& context);

  /// The response to the last attempt, whatever its status. Obeys Retry-After in seconds, for up to a minute. Errors:
  /// those of transport_error() and of OAuthTokens, and limit_exceeded for a response that is too large.
  Result<http::Response> send(http::ClientRequest request);
  /// Pauses after the failed attempt 0, 1, ..., and shows `why` in the status. Returns `why` if that was the last.
  Status wait_to_repeat(int64_t attempt, Error why, int64_t least_ms = 0);
  /// Gets a token if one is needed, and returns a text member of that answer. Errors: those of OAuthTokens.
  Result<std::string> log_in(std::string_view member = {});

 private:
  const Config config_;
  connect::Context& context_;
  const http::Client client_;
  std::optional<OAuthTokens> tokens_;
  size_t server_ = 0;
};

}  // namespace millrace::connectors
