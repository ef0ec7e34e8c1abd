#include "platform/console/single_sign_on.h"

#include <fmt/core.h>

#include <nlohmann/json.hpp>

#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "io/posix_random.h"
#include "platform/blocking/without_exceptions.h"
#include "platform/console/upstream.h"
#include "security/crypto.h"
#include "security/sasl/jwt.h"

namespace millrace::console {
namespace {

constexpr int64_t kMetadataMs = 600'000;
constexpr int64_t kRenewalLookMs = 500;
constexpr int64_t kRenewalRetryMs = 5'000;
constexpr int64_t kLoginSeconds = 900;  // for the user at the provider
constexpr size_t kNextPageBytesMax = 2'000;

std::string url_base64(ByteView bytes) {
  return security::to_base64(bytes, security::Base64::url);
}

std::string hashed(std::string_view text) {
  return url_base64(security::digest(security::Hash::sha256, as_bytes(text)));
}

std::string derived(std::string_view purpose, std::string_view random) {
  return hashed(fmt::format("{} {}", purpose, random));
}

/// Each login has its own cookie, so that two tabs can log in at once.
std::string login_cookie(std::string_view state) {
  return "millrace_login_" + hashed(state).substr(0, 12);
}

std::string form_of(const http::Fields& fields) {
  std::string out;
  for (const auto& [name, value] : fields)
    out += fmt::format("{}{}={}", out.empty() ? "" : "&", http::percent_encode(name),
                       http::percent_encode(value));
  return out;
}

std::string with_parameters(const std::string& url, const http::Fields& parameters) {
  return url + (!url.contains('?') ? '?' : '&') + form_of(parameters);
}

http::Response redirect(std::string location) {
  return {.status = 303, .headers = {{"location", std::move(location)}}};
}

/// The page has a sentence for each word. The details go to the log, because a URL can be forged.
http::Response failed_login(const Trace& trace, const std::string& peer, const Error& why) {
  trace.warn("single sign-on from {} has failed: {}", peer, json_quoted(why.message));
  const ErrorCode code = why.code;
  return redirect(fmt::format("../?login_error={}", code == ErrorCode::not_found           ? "expired"
                                                    : code == ErrorCode::permission_denied ? "token"
                                                    : code == ErrorCode::invalid_argument  ? "rejected"
                                                                                           : "unavailable"));
}

}  // namespace

SingleSignOn::SingleSignOn(Parts parts)
    : parts_(std::move(parts)),
      config_(parts_.config.oidc),
      http_(config_.http),
      wakeup_(parts_.root.environment().new_wakeup()),
      renewer_(parts_.root.environment().start_thread("console-tokens", [this] { keep_renewing(); })) {}

SingleSignOn::~SingleSignOn() {
  stopping_ = true;
  wakeup_->notify();
  renewer_.reset();
}

http::Response SingleSignOn::begin(const http::Request& request) {
  const Result<Provider> at = provider();
  if (!at.ok()) return failed_login(parts_.trace, request.peer, at.error());
  Bytes bytes(32);
  io::PosixRandom().fill(bytes);
  const std::string random = url_base64(bytes), state = derived("state", random);
  http::Fields parameters = {{"response_type", "code"},
                             {"client_id", config_.client_id},
                             {"redirect_uri", console_url(request) + "/api/signed-in"},
                             {"state", state},
                             {"nonce", derived("nonce", random)},
                             {"code_challenge", hashed(derived("verifier", random))},
                             {"code_challenge_method", "S256"}};
  parameters.insert(parameters.end(), config_.parameters.begin(), config_.parameters.end());
  http::Response response = redirect(with_parameters(at->authorization, parameters));
  const std::string_view next = request.query("next").value_or("");
  // Lax, because the browser returns from another site.
  response.headers.emplace_back(
      "set-cookie", fmt::format("{}={}.{}; Max-Age={}; HttpOnly; SameSite=Lax{}", login_cookie(state), random,
                                url_base64(as_bytes(next.size() <= kNextPageBytesMax ? next : "")),
                                kLoginSeconds, console_url(request).starts_with("https:") ? "; Secure" : ""));
  return response;
}

http::Response SingleSignOn::finish(const http::Request& request) {
  const std::string_view state = request.query("state").value_or("");
  const std::vector<std::string_view> cookies = http::cookies_named(request, login_cookie(state));
  std::string_view rest = cookies.empty() ? "" : cookies.front();
  const std::string_view random = take_until(rest, '.');
  if (random.empty() || derived("state", random) != state)
    return failed_login(
        parts_.trace, request.peer,
        Error(ErrorCode::not_found, "this browser has not begun the login, or has taken too long"));
  Result<http::Sessions::Entry> entry = redeem(request, random);
  if (!entry.ok()) return failed_login(parts_.trace, request.peer, entry.error());
  parts_.trace.info("{} at {} has logged in by single sign-on", json_quoted(entry->credentials.user),
                    request.peer);

  // A relative URL that begins with "../" cannot lead to another site.
  const Bytes next = security::from_base64(rest, security::Base64::url).value_or(Bytes());
  const bool is_printable = std::ranges::all_of(next, [](uint8_t c) { return c > ' ' && c < 0x7f; });
  http::Response response = redirect("../" + std::string(is_printable ? as_text(next) : ""));
  response.headers.emplace_back("set-cookie", parts_.sessions.open(request, std::move(*entry)));
  response.headers.emplace_back("set-cookie", login_cookie(state) + "=; Max-Age=0");
  return response;
}

Result<http::Sessions::Entry> SingleSignOn::redeem(const http::Request& request, std::string_view random) {
  if (const auto error = request.query("error"))
    return Error(ErrorCode::invalid_argument,
                 fmt::format("the provider answers {}: {}", bounded_text(*error),
                             bounded_text(request.query("error_description").value_or(""))));
  if (request.query("iss").value_or(config_.issuer) != config_.issuer)  // RFC 9207
    return Error(ErrorCode::invalid_argument, "the answer comes from another provider");
  TRY_ASSIGN(const Provider at, provider());
  TRY_ASSIGN(const serde::Json answer, post(at, at.token,
                                            {{"grant_type", "authorization_code"},
                                             {"code", std::string(request.query("code").value_or(""))},
                                             {"redirect_uri", console_url(request) + "/api/signed-in"},
                                             {"code_verifier", derived("verifier", random)}}));
  TRY(check_id_token(at, serde::text_member(answer, "id_token"), derived("nonce", random)));
  http::Sessions::Entry entry{{.kind = http::Credentials::Kind::bearer, .realm = parts_.config.path}};
  TRY(take_tokens(answer, entry));
  return entry;
}

Status SingleSignOn::check_id_token(const Provider& provider, const std::string& token,
                                    std::string_view nonce) {
  TRY_ASSIGN(const serde::Json set, call({.url = provider.keys}));
  TRY_ASSIGN(const security::JwtKeys keys, security::JwtKeys::parse(serde::dump_json(set)));
  const auto verified = keys.verify(token, {config_.issuer, {config_.client_id}}, parts_.root.wall_ms());
  if (!verified.ok()) return Error(ErrorCode::invalid_argument, "ID token: " + verified.error().message);
  std::string_view rest = token;
  take_until(rest, '.');
  const Bytes claims = security::from_base64(take_until(rest, '.'), security::Base64::url).value_or(Bytes());
  if (serde::text_member(serde::parse_json_or_null(as_text(claims)), "nonce") == nonce) return {};
  return Error(ErrorCode::invalid_argument, "the ID token belongs to another login");
}

Status SingleSignOn::take_tokens(const serde::Json& answer, http::Sessions::Entry& entry) {
  // The provider may have made the old refresh token invalid, so the new one is kept whatever happens next.
  serde::Json state = serde::parse_json_or_null(entry.renewal.state);
  for (const char* kept : {"refresh_token", "id_token"}) {
    if (!serde::text_member(answer, kept).empty()) state[kept] = serde::text_member(answer, kept);
  }
  entry.renewal.state = serde::dump_json(state);
  http::Credentials credentials = entry.credentials;
  credentials.secret = serde::text_member(answer, config_.uses_id_token ? "id_token" : "access_token");
  const Result<http::Identity> identity = parts_.authenticator(credentials);
  if (!identity.ok())
    return Error(identity.code(), "the brokers have not accepted the token: " + identity.error().message);
  if (!credentials.user.empty() && credentials.user != identity->principal.name())
    return Error(ErrorCode::permission_denied, "the new token is that of another user");
  credentials.user = identity->principal.name();
  entry.credentials = std::move(credentials);
  constexpr int64_t kLifeMsMin = 2'000, kLifeMsMax = 86'400'000;
  const int64_t told_ms =
      1000 *
      std::clamp<int64_t>(serde::integer_member(answer, "expires_in").value_or(kLifeMsMax), 0, kLifeMsMax);
  const int64_t life_ms =
      std::clamp(std::min(told_ms, identity->expiry_ms - parts_.root.wall_ms()), kLifeMsMin, kLifeMsMax);
  entry.renewal.due_ms = state.contains("refresh_token") ? parts_.root.mono_ms() + life_ms / 2 : INT64_MAX;
  return {};
}

Status SingleSignOn::renew(http::Sessions::Entry& entry) {
  entry.renewal.due_ms = parts_.root.mono_ms() + kRenewalRetryMs;
  TRY_ASSIGN(const Provider at, provider());
  // Without the scopes, Entra ID rejects the renewal if the console and the brokers share an app registration.
  const auto scopes = std::ranges::find(config_.parameters, "scope", &http::Fields::value_type::first);
  TRY_ASSIGN(const serde::Json answer,
             post(at, at.token,
                  {{"grant_type", "refresh_token"},
                   *scopes,
                   {"refresh_token",
                    serde::text_member(serde::parse_json_or_null(entry.renewal.state), "refresh_token")}}));
  return take_tokens(answer, entry);
}

void SingleSignOn::keep_renewing() {
  for (; !stopping_; wakeup_->wait(kRenewalLookMs)) {
    for (http::Sessions::Entry& entry : parts_.sessions.due(parts_.config.path)) {
      if (stopping_) return;
      const Status renewed = blocking::without_exceptions([&] { return renew(entry); });
      if (!renewed.ok())
        parts_.trace.warn("the token of {} was not renewed: {}", json_quoted(entry.credentials.user),
                          json_quoted(renewed.error().message));
      // After another error the session lasts as long as its token.
      if (renewed.code() == ErrorCode::invalid_argument || renewed.code() == ErrorCode::permission_denied) {
        parts_.sessions.close(entry.credentials.session);
        continue;
      }
      parts_.sessions.renew(entry);
      parts_.on_renewed(entry.credentials);
    }
  }
}

std::string SingleSignOn::log_out(const http::Request& request, const http::Sessions::Entry& ended) {
  const serde::Json state = serde::parse_json_or_null(ended.renewal.state);
  const Result<Provider> at = state.is_null() ? ErrorCode::not_found : provider();
  if (!at.ok()) return "";
  // If this fails, the token is still forgotten, and nobody else has it.
  if (!at->revocation.empty() && state.contains("refresh_token"))
    (void)post(*at, at->revocation,
               {{"token", serde::text_member(state, "refresh_token")}, {"token_type_hint", "refresh_token"}});
  if (at->end_session.empty()) return "";
  return with_parameters(at->end_session, {{"client_id", config_.client_id},
                                           {"id_token_hint", serde::text_member(state, "id_token")},
                                           {"post_logout_redirect_uri", console_url(request) + '/'}});
}

Result<SingleSignOn::Provider> SingleSignOn::provider() {
  {
    const std::lock_guard lock(mutex_);
    if (provider_ && parts_.root.mono_ms() - provider_->fetched_ms < kMetadataMs) return *provider_;
  }
  const std::string base = config_.issuer.substr(0, config_.issuer.find_last_not_of('/') + 1);
  const Result<serde::Json> found = call({.url = base + "/.well-known/openid-configuration"});
  if (!found.ok()) return Error(ErrorCode::io_error, found.error().message);
  if (serde::text_member(*found, "issuer") != config_.issuer)
    return Error(ErrorCode::io_error, "the provider's issuer is " +
                                          bounded_text(serde::text_member(*found, "issuer")) +
                                          "; oidc.issuer.url must be exactly that");
  const auto endpoint = [&](std::string_view key) {
    return is_safe_for_tokens(serde::text_member(*found, key)) ? serde::text_member(*found, key) : "";
  };
  const serde::Json* methods = serde::find_member(*found, "token_endpoint_auth_methods_supported");
  const Provider read{
      endpoint("authorization_endpoint"),
      endpoint("token_endpoint"),
      endpoint("jwks_uri"),
      endpoint("revocation_endpoint"),
      endpoint("end_session_endpoint"),
      methods == nullptr || std::count(methods->begin(), methods->end(), "client_secret_basic") > 0,
      parts_.root.mono_ms()};
  if (read.authorization.empty() || read.token.empty() || read.keys.empty())
    return Error(ErrorCode::io_error, "the provider's metadata lack an endpoint with https");
  const std::lock_guard lock(mutex_);
  return *(provider_ = read);
}

Result<serde::Json> SingleSignOn::post(const Provider& provider, const std::string& url, http::Fields form) {
  http::ClientRequest request{
      .method = "POST", .url = url, .content_type = "application/x-www-form-urlencoded"};
  if (!config_.client_secret.empty() && provider.takes_basic_login) {
    // RFC 6749, 2.3.1
    request.headers =
        http::login_headers({http::Credentials::Kind::basic, http::percent_encode(config_.client_id),
                             http::percent_encode(config_.client_secret)});
  } else {
    form.emplace_back("client_id", config_.client_id);
    if (!config_.client_secret.empty()) form.emplace_back("client_secret", config_.client_secret);
  }
  request.body = form_of(form);
  return call(std::move(request));
}

Result<serde::Json> SingleSignOn::call(http::ClientRequest request) {
  // Anybody can begin a login, so a provider that hangs must not get all threads.
  const std::shared_ptr<void> finished(nullptr, [this](void*) { --calls_; });
  if (++calls_ > Upstream::kCallsMax)
    return Error(ErrorCode::io_error, "too many requests are waiting for the provider");
  request.cancelled = &stopping_;
  const Result<http::Response> response = http_.send(request);
  if (!response.ok()) return Error(ErrorCode::io_error, request.url + ": " + response.error().message);
  const serde::Json answer = serde::parse_json_or_null(response->body);
  if (response->status / 100 == 2) return answer;
  return Error(
      response->status == 400 || response->status == 401 ? ErrorCode::invalid_argument : ErrorCode::io_error,
      fmt::format("{} answers {} {}: {}", request.url, response->status,
                  bounded_text(serde::text_member(answer, "error")),
                  bounded_text(serde::text_member(answer, "error_description"))));
}

std::string SingleSignOn::console_url(const http::Request& request) const {
  return (config_.console_url.empty() ? request.base_url() + parts_.config.prefix : config_.console_url) +
         parts_.config.path;
}

}  // namespace millrace::console
