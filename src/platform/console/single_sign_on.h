// Logs users in at an OpenID provider: the authorization code flow of OpenID Connect Core 1.0, with PKCE (RFC 7636).
//
// The provider's token becomes the credentials of a session, so the brokers decide what the user may do. The token stays
// in this process, and is renewed before it expires. A login that is under way has no state here: the browser keeps a
// random value in a cookie, from which state, nonce and code verifier are derived.
#pragma once

#include "platform/blocking/session.h"
#include "platform/console/console_config.h"
#include "platform/http/server.h"
#include "platform/http/sessions.h"
#include "platform/serde/json/document.h"

namespace millrace::console {

/// Thread-safe. All functions block on the provider.
class SingleSignOn {
 public:
  struct Parts {
    const ConsoleConfig& config;
    const blocking::Session& root;  ///< lends its clock and threads
    http::Sessions& sessions;
    http::Authenticator authenticator;
    std::function<void(const http::Credentials&)> on_renewed;
    Trace trace;
  };

  explicit SingleSignOn(Parts parts);
  ~SingleSignOn();

  /// Redirects to the provider. The query's `next` is the page to return to.
  http::Response begin(const http::Request& request);
  /// Handles the provider's redirect. Redirects to that page with a session, or to the login with `login_error`.
  http::Response finish(const http::Request& request);
  /// Revokes the tokens of a session that has ended (RFC 7009). Returns the URL at which the browser logs out of the
  /// provider, too; it is empty if there is none.
  std::string log_out(const http::Request& request, const http::Sessions::Entry& ended);

 private:
  /// The provider's metadata (OpenID Connect Discovery 1.0).
  struct Provider {
    std::string authorization, token, keys, revocation, end_session;
    bool takes_basic_login = true;
    int64_t fetched_ms = 0;
  };

  Result<Provider> provider();
  Result<serde::Json> call(http::ClientRequest request);
  /// As the client. Error invalid_argument: the provider has rejected the request.
  Result<serde::Json> post(const Provider& provider, const std::string& url, http::Fields form);
  Result<http::Sessions::Entry> redeem(const http::Request& request, std::string_view random);
  Status check_id_token(const Provider& provider, const std::string& token, std::string_view nonce);
  /// Puts the tokens of the provider's answer into `entry`, if the brokers accept them.
  Status take_tokens(const serde::Json& answer, http::Sessions::Entry& entry);
  Status renew(http::Sessions::Entry& entry);
  void keep_renewing();
  std::string console_url(const http::Request& request) const;

  const Parts parts_;
  const OidcConfig& config_;
  const http::Client http_;
  std::atomic<size_t> calls_{0};
  std::atomic<bool> stopping_{false};
  std::mutex mutex_;  // guards the next one
  std::optional<Provider> provider_;
  const std::unique_ptr<blocking::Wakeup> wakeup_;
  std::unique_ptr<blocking::Thread> renewer_;
};

}  // namespace millrace::console
