#include "platform/connectors/gcs/login.h"

#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "io/local_file.h"
#include "io/posix_host.h"
#include "platform/connectors/transport/http_caller.h"
#include "platform/http/syntax.h"
#include "platform/serde/json/document.h"

namespace millrace::connectors::gcs {
namespace {

constexpr const char* kStorageScope = "https://www.googleapis.com/auth/devstorage.read_write";
/// Of a token with which another one is requested.
constexpr const char* kPlatformScope = "https://www.googleapis.com/auth/cloud-platform";

Error bad_credentials(std::string message) {
  return Error(ErrorCode::invalid_config, std::move(message));
}

/// The token of the platform on which the process runs, such as that of a Kubernetes service account.
Result<std::string> subject_token(const serde::Json& source, const http::Client& client) {
  std::string text;
  if (const std::string file = serde::text_member(source, "file"); !file.empty()) {
    TRY_ASSIGN(text, read_token_file(file));
  } else {
    http::ClientRequest request{.url = serde::text_member(source, "url")};
    if (const serde::Json* headers = serde::find_member(source, "headers")) {
      for (const auto& header : headers->items())
        request.headers.emplace_back(header.key(), serde::text_member(*headers, header.key()));
    }
    // It is usually a metadata server, which no proxy can reach.
    const http::Client direct({.timeout_ms = 10'000, .body_bytes_max = 1 << 20});
    const Result<http::Response> response =
        (request.url.starts_with("https://") ? client : direct).send(request);
    if (!response) return transport_error(response.error(), "the credential_source");
    if (response->status != 200)
      return status_error(response->status,
                          fmt::format("the credential_source answers HTTP {}", response->status));
    text = trim(response->body);
  }
  const serde::Json* format = serde::find_member(source, "format");
  if (format == nullptr || serde::text_member(*format, "type") != "json") return text;
  return serde::text_member(serde::parse_json_or_null(text),
                            serde::text_member(*format, "subject_token_field_name"));
}

/// RFC 8693.
Result<OAuthGrant> external_account(const serde::Json& account) {
  const serde::Json* source = serde::find_member(account, "credential_source");
  if (source == nullptr || source->contains("environment_id") ||
      !(source->contains("file") || source->contains("url")))
    return bad_credentials("the credential_source of an external account must be a file or a URL");
  OAuthGrant grant{serde::text_member(account, "token_url"),
                   {{"grant_type", "urn:ietf:params:oauth:grant-type:token-exchange"},
                    {"audience", serde::text_member(account, "audience")},
                    {"scope", kPlatformScope},
                    {"requested_token_type", "urn:ietf:params:oauth:token-type:access_token"},
                    {"subject_token_type", serde::text_member(account, "subject_token_type")}}};
  grant.complete = [own = *source](http::ClientRequest& request, const http::Client& client,
                                   connect::RequestContext&) -> Status {
    TRY_ASSIGN(const std::string token, subject_token(own, client));
    request.body += "&subject_token=" + http::percent_encode(token);
    return {};
  };
  return grant;
}

/// The token of `caller` buys one of a service account.
OAuthGrant impersonation(OAuthGrant caller, std::string url) {
  OAuthGrant grant{.token_url = std::move(url), .token_member = "accessToken"};
  grant.complete = [own = std::move(caller)](http::ClientRequest& request, const http::Client& client,
                                             connect::RequestContext& context) -> Status {
    TRY_ASSIGN(const std::string token, OAuthTokens(own, context).token(client));
    request.headers.emplace_back("authorization", "Bearer " + token);
    request.content_type = "application/json";
    request.body = fmt::format(R"({{"scope":["{}"]}})", kStorageScope);
    return {};
  };
  return grant;
}

Result<OAuthGrant> direct_grant(const serde::Json& account, const char* scope) {
  const auto member = [&](const char* name) { return serde::text_member(account, name); };
  if (member("type") == "external_account") return external_account(account);
  if (member("type") != "authorized_user")
    return OAuthGrant::service_account(serde::dump_json(account), scope);
  return OAuthGrant{
      account.contains("token_uri") ? member("token_uri") : "https://oauth2.googleapis.com/token",
      {{"grant_type", "refresh_token"},
       {"client_id", member("client_id")},
       {"client_secret", member("client_secret")},
       {"refresh_token", member("refresh_token")}}};
}

OAuthGrant metadata_server(const std::string& host) {
  return {
      .token_url = fmt::format("http://{}/computeMetadata/v1/instance/service-accounts/default/token", host),
      .headers = {{"metadata-flavor", "Google"}},
      .method = "GET",
      .endpoint_name = "Google's metadata server (there is no file of credentials)"};
}

}  // namespace

Result<OAuthGrant> grant_of_json(std::string_view json, Author author) {
  const serde::Json account = serde::parse_json_or_null(json);
  const serde::Json* source = serde::find_member(account, "source_credentials");
  const serde::Json& caller = source != nullptr ? *source : account;
  if (author == Author::user_of_connector && serde::text_member(caller, "type") == "external_account")
    return bad_credentials("an external account must be the worker's own, in GOOGLE_APPLICATION_CREDENTIALS");
  const std::string url = serde::text_member(account, "service_account_impersonation_url");
  TRY_ASSIGN(OAuthGrant grant, direct_grant(caller, url.empty() ? kStorageScope : kPlatformScope));
  return url.empty() ? grant : impersonation(std::move(grant), url);
}

Result<std::optional<OAuthGrant>> default_grant(bool only_named) {
  const std::string named = io::environment_text("GOOGLE_APPLICATION_CREDENTIALS");
  std::string folder = io::environment_text("CLOUDSDK_CONFIG");
  if (folder.empty()) folder = io::environment_text("HOME") + "/.config/gcloud";
  const std::string path = named.empty() ? folder + "/application_default_credentials.json" : named;
  const Result<std::string> json = io::read_local_file(path);
  // The metadata server would be another identity.
  if (!json && !named.empty())
    return bad_credentials("GOOGLE_APPLICATION_CREDENTIALS: " + json.error().message);
  if (json && !(only_named && named.empty())) {
    Result<OAuthGrant> grant = grant_of_json(*json, Author::operator_of_process);
    if (!grant) return bad_credentials(fmt::format("{}: {}", path, grant.error().message));
    return std::optional(std::move(*grant));
  }
  const std::string host = io::environment_text("GCE_METADATA_HOST");
  if (host.empty() && only_named) return std::optional<OAuthGrant>();
  return std::optional(metadata_server(host.empty() ? "metadata.google.internal" : host));
}

}  // namespace millrace::connectors::gcs
