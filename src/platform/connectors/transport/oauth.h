// Access tokens of OAuth 2 for the connectors that call an HTTP server. Used on one thread.
#pragma once

#include "platform/connect/api/plugin.h"

namespace millrace::connectors {

/// A JSON Web Token with which a client asks for an access token (RFC 7523). It is signed with RS256.
struct JwtAssertion {
  std::string key_pem;  ///< a private RSA key without a password
  std::string key_id{};
  http::Fields claims{};  ///< all but `iat` and `exp`

  /// Valid for three minutes from `wall_ms`. Error: invalid_config, for the key.
  Result<std::string> sign(int64_t wall_ms) const;
};

/// A request to a token endpoint (RFC 6749, section 3.2).
struct OAuthGrant {
  std::string token_url;
  http::Fields form{};  ///< parameters with an empty value are not sent
  http::Fields headers{};
  std::optional<JwtAssertion> assertion{};  ///< adds `grant_type` and `assertion` to the form
  std::string token_member = "access_token";
  std::string method = "POST";
  /// Optional: changes each request before it is sent, for a proof that can change or needs a request of its own.
  std::function<Status(http::ClientRequest&, const http::Client&, connect::RequestContext&)> complete{};
  std::string endpoint_name = "the token endpoint";  ///< for messages

  /// RFC 6749, section 4.4. The id and the secret are in the form, or with `as_basic_login` in a header.
  static OAuthGrant client_credentials(std::string token_url, const std::string& id,
                                       const std::string& secret, const std::string& scope,
                                       bool as_basic_login = false);
  /// From the JSON key of one of Google's service accounts. Error: invalid_config; it does not quote the key.
  static Result<OAuthGrant> service_account(std::string_view key_json, std::string scope);
};

/// Keeps one token, and gets a new one before it expires.
class OAuthTokens {
 public:
  /// Does not connect.
  OAuthTokens(OAuthGrant grant, connect::RequestContext& context)
      : grant_(std::move(grant)), context_(context) {}

  /// As `client.send()`, with the token as the header Authorization. After a 401 for an older token it sends the request
  /// once more, with a new one. Errors: those of token() and of the client; transport_error() takes both.
  Result<http::Response> send(const http::Client& client, http::ClientRequest request);
  /// Errors: unavailable(), permission_denied (the endpoint has refused the grant, or TLS has failed), invalid_config.
  Result<std::string> token(const http::Client& client);
  /// The next call gets a new token.
  void forget() { token_.clear(); }
  /// A text member of the endpoint's latest answer, such as Salesforce's `instance_url`; empty if there is none.
  std::string granted(std::string_view member) const;

 private:
  bool has_token() const { return !token_.empty() && context_.wall_ms() < renew_at_ms_; }

  OAuthGrant grant_;
  connect::RequestContext& context_;
  std::string token_;
  std::string answer_;
  int64_t renew_at_ms_ = 0;
};

/// The text of a file into which the platform writes a short-lived token. Error: unavailable().
Result<std::string> read_token_file(const std::string& path);

/// The value of the header Authorization for a basic login (RFC 7617).
std::string basic_login(const std::string& user, const std::string& password);

}  // namespace millrace::connectors
