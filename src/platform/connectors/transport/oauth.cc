#include "platform/connectors/transport/oauth.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include <nlohmann/json.hpp>

#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "io/local_file.h"
#include "platform/connectors/transport/http_caller.h"
#include "platform/serde/json/document.h"
#include "security/crypto.h"

namespace millrace::connectors {
namespace {

constexpr int64_t kAssertionSeconds = 180;  // the most that Salesforce accepts
constexpr int64_t kTokenSecondsMax = 86'400;

/// RSASSA-PKCS1-v1_5 with SHA-256. Empty if `key_pem` is not a private RSA key.
Bytes rsa_signature(const std::string& key_pem, std::string_view text) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> input(BIO_new_mem_buf(key_pem.c_str(), -1), BIO_free);
  // Without a callback, OpenSSL would ask for the password of an encrypted key on the terminal.
  const auto no_password = [](char*, int, int, void*) { return -1; };
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
      PEM_read_bio_PrivateKey(input.get(), nullptr, no_password, nullptr), EVP_PKEY_free);
  const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> digest(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  size_t size =
      key && EVP_PKEY_is_a(key.get(), "RSA") ? static_cast<size_t>(EVP_PKEY_get_size(key.get())) : 0;
  Bytes signature(size);
  const bool done =
      size > 0 && EVP_DigestSignInit(digest.get(), nullptr, EVP_sha256(), nullptr, key.get()) == 1 &&
      EVP_DigestSign(digest.get(), signature.data(), &size, as_bytes(text).data(), text.size()) == 1;
  ERR_clear_error();
  signature.resize(done ? size : 0);
  return signature;
}

/// RFC 6749, section 5.2. The rest of the answer is left out, because it could hold a token.
Error refused_grant(const OAuthGrant& grant, int status, const serde::Json& answer) {
  std::string message = fmt::format("{} did not return a token: HTTP {}", grant.endpoint_name, status);
  for (const char* member : {"error", "error_description"}) {
    if (const auto text = serde::string_member(answer, member)) message += ": " + bounded_text(*text);
  }
  // These can come with the status 400. The last two are Salesforce's.
  constexpr std::string_view kPassing[] = {"server_error", "temporarily_unavailable", "rate_limit_exceeded",
                                           "unknown_error"};
  // A metadata server answers so while it is being updated.
  const bool is_updating = grant.method == "GET" && (status == 404 || status == 410);
  const bool is_transient = is_updating || is_transient_status(status) ||
                            std::ranges::count(kPassing, serde::text_member(answer, "error")) > 0;
  return is_transient ? connect::unavailable(message) : Error(ErrorCode::permission_denied, message);
}

}  // namespace

Result<std::string> JwtAssertion::sign(int64_t wall_ms) const {
  const auto encoded = [](ByteView part) { return security::to_base64(part, security::Base64::url); };
  const std::string header = fmt::format(R"({{"alg":"RS256","typ":"JWT"{}}})",
                                         key_id.empty() ? "" : ",\"kid\":" + json_quoted(key_id));
  std::string payload =
      fmt::format(R"({{"iat":{},"exp":{})", wall_ms / 1000, wall_ms / 1000 + kAssertionSeconds);
  for (const auto& [name, value] : claims)
    payload += fmt::format(",{}:{}", json_quoted(name), json_quoted(value));
  payload += '}';
  const std::string text = encoded(as_bytes(header)) + "." + encoded(as_bytes(payload));
  const Bytes signature = rsa_signature(key_pem, text);
  if (signature.empty())
    return Error(ErrorCode::invalid_config, "expected a private RSA key as PEM text, without a password");
  return text + "." + encoded(signature);
}

OAuthGrant OAuthGrant::client_credentials(std::string token_url, const std::string& id,
                                          const std::string& secret, const std::string& scope,
                                          bool as_basic_login) {
  OAuthGrant grant{std::move(token_url), {{"grant_type", "client_credentials"}, {"scope", scope}}};
  if (as_basic_login) {
    // Section 2.3.1: both parts are encoded as in a form first.
    grant.headers.emplace_back("authorization",
                               basic_login(http::percent_encode(id), http::percent_encode(secret)));
  } else {
    grant.form.emplace_back("client_id", id);
    grant.form.emplace_back("client_secret", secret);
  }
  return grant;
}

Result<OAuthGrant> OAuthGrant::service_account(std::string_view key_json, std::string scope) {
  const serde::Json key = serde::parse_json_or_null(key_json);
  const auto member = [&](const char* name) { return serde::text_member(key, name); };
  OAuthGrant grant{member("token_uri")};
  if (member("type") != "service_account" || origin_of(grant.token_url).empty())
    return Error(ErrorCode::invalid_config, "expected the JSON key of a service account");
  grant.assertion = {
      member("private_key"),
      member("private_key_id"),
      {{"iss", member("client_email")}, {"aud", grant.token_url}, {"scope", std::move(scope)}}};
  TRY(grant.assertion->sign(0));
  return grant;
}

Result<http::Response> OAuthTokens::send(const http::Client& client, http::ClientRequest request) {
  std::string& authorization = request.headers.emplace_back("authorization", "").second;
  while (true) {
    const bool is_new = !has_token();
    TRY_ASSIGN(const std::string current, token(client));
    authorization = "Bearer " + current;
    Result<http::Response> response = client.send(request);
    if (!response || response->status != 401) return response;
    token_.clear();
    if (is_new) return response;
  }
}

Result<std::string> OAuthTokens::token(const http::Client& client) {
  if (has_token()) return token_;
  const int64_t now_ms = context_.wall_ms();
  http::ClientRequest request{.method = grant_.method,
                              .url = grant_.token_url,
                              .content_type = "application/x-www-form-urlencoded",
                              .headers = grant_.headers,
                              .cancelled = &context_.stopping()};
  http::Fields form = grant_.form;
  if (grant_.assertion) {
    form.emplace_back("grant_type", "urn:ietf:params:oauth:grant-type:jwt-bearer");
    TRY_ASSIGN(form.emplace_back("assertion", "").second, grant_.assertion->sign(now_ms));
  }
  for (const auto& [name, value] : form) {
    if (!value.empty())
      request.body +=
          fmt::format("{}{}={}", request.body.empty() ? "" : "&", name, http::percent_encode(value));
  }
  if (grant_.complete) TRY(grant_.complete(request, client, context_));
  const Result<http::Response> response = client.send(request);
  if (!response) return transport_error(response.error(), grant_.endpoint_name);
  const Result<serde::Json> answer = serde::parse_json(response->body, {.bytes_max = 1 << 20});
  if (!answer) return refused_grant(grant_, response->status, nullptr);
  token_ = response->status / 100 == 2 ? serde::text_member(*answer, grant_.token_member) : "";
  if (token_.empty()) return refused_grant(grant_, response->status, *answer);
  answer_ = response->body;
  // Some endpoints give the lifetime as text. Without one, a 401 shows that the token has expired.
  const int64_t seconds = serde::integer_member(*answer, "expires_in")
                              .value_or(parse_integer(granted("expires_in")).value_or(kTokenSecondsMax));
  renew_at_ms_ = now_ms + std::clamp<int64_t>(seconds, 0, kTokenSecondsMax) * 800;  // after four fifths
  return token_;
}

std::string OAuthTokens::granted(std::string_view member) const {
  return serde::text_member(serde::parse_json_or_null(answer_), member);
}

Result<std::string> read_token_file(const std::string& path) {
  const Result<std::string> text = io::read_local_file(path);
  if (!text) return connect::unavailable("the file with the token cannot be read: " + text.error().message);
  return std::string(trim(*text));
}

std::string basic_login(const std::string& user, const std::string& password) {
  return "Basic " + security::to_base64(as_bytes(user + ":" + password));
}

}  // namespace millrace::connectors
