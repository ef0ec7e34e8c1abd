#include "platform/connectors/azure/login.h"

#include <re2/re2.h>

#include "base/strings/text.h"
#include "io/posix_host.h"
#include "platform/http/syntax.h"
#include "security/crypto.h"

namespace millrace::connectors::azure {
namespace {

using connect::wrong_setting;

constexpr std::string_view kPublicDomain = "core.windows.net";
constexpr const char* kStorageResource = "https://storage.azure.com/";

s3::Setting variable(const char* name) {
  return {name, io::environment_text(name)};
}

bool has_login(const Address& address) {
  return !address.key.value.empty() || !address.signature.value.empty() || !address.token.empty() ||
         !address.application.secret.value.empty();
}

/// "NAME=VALUE;...", by the names in lower case.
std::map<std::string, std::string> parts_of(std::string_view connection_string) {
  std::map<std::string, std::string> parts;
  while (!connection_string.empty()) {
    std::string_view part = take_until(connection_string, ';');
    const std::string name = lower_case(trim(take_until(part, '=')));
    parts[name] = trim(part);
  }
  return parts;
}

Status apply_connection_string(const s3::Setting& text, Address& address) {
  std::map<std::string, std::string> parts = parts_of(text.value);
  address.key = {text.key, parts["accountkey"]};
  address.signature = {text.key, parts["sharedaccesssignature"]};
  if (!has_login(address)) return wrong_setting(text.key, "expected AccountKey or SharedAccessSignature");
  const std::string& account = parts["accountname"];
  if (!account.empty() && !address.account.value.empty() && account != address.account.value)
    return wrong_setting(text.key, "it is for another account than " + address.account.value);
  if (!account.empty()) address.account = {text.key, account};
  if (!address.url.value.empty()) return {};
  address.url = {text.key, parts["blobendpoint"]};
  if (address.url.value.empty() && !parts["endpointsuffix"].empty())
    address.url.value =
        fmt::format("{}://{}.blob.{}", parts["defaultendpointsprotocol"] == "http" ? "http" : "https",
                    account, parts["endpointsuffix"]);
  return {};
}

/// A key or a signature of the process belongs to one account.
Status apply_own_secrets(Address& address) {
  const s3::Setting text = variable("AZURE_STORAGE_CONNECTION_STRING"),
                    account = variable("AZURE_STORAGE_ACCOUNT");
  const auto is_wanted = [&](const std::string& own) {
    return own.empty() || address.account.value.empty() || own == address.account.value;
  };
  if (!text.value.empty() && is_wanted(parts_of(text.value)["accountname"]))
    return apply_connection_string(text, address);
  if (!is_wanted(account.value)) return {};
  if (address.account.value.empty()) address.account.value = account.value;
  if (s3::Setting key = variable("AZURE_STORAGE_KEY"); !key.value.empty()) {
    address.key = std::move(key);
  } else {
    address.signature = variable("AZURE_STORAGE_SAS_TOKEN");
  }
  return {};
}

std::string without_last_slash(std::string url, std::string_view otherwise) {
  if (url.ends_with('/')) url.pop_back();
  return url.empty() ? std::string(otherwise) : url;
}

/// With the application's secret, or else with the federated token in `token_file`.
Result<OAuthGrant> application_grant(const Address::Application& application, const std::string& token_file) {
  for (const s3::Setting* part : {&application.tenant, &application.id}) {
    if (!RE2::FullMatch(part->value, R"(\w[\w.-]*)"))
      return wrong_setting(part->key, "expected an id of Microsoft Entra ID");
  }
  OAuthGrant grant = OAuthGrant::client_credentials(
      fmt::format("{}/{}/oauth2/v2.0/token",
                  without_last_slash(io::environment_text("AZURE_AUTHORITY_HOST"),
                                     "https://login.microsoftonline.com"),
                  application.tenant.value),
      application.id.value, application.secret.value, fmt::format("{}.default", kStorageResource));
  if (!application.secret.value.empty()) return grant;
  grant.form.emplace_back("client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer");
  grant.complete = [token_file](http::ClientRequest& request, const http::Client&,
                                connect::RequestContext&) -> Status {
    TRY_ASSIGN(const std::string token, read_token_file(token_file));
    request.body += "&client_assertion=" + http::percent_encode(token);
    return {};
  };
  return grant;
}

/// App Service and Container Apps have an endpoint of their own; virtual machines have the instance metadata service.
OAuthGrant managed_identity() {
  OAuthGrant grant{.token_url = io::environment_text("IDENTITY_ENDPOINT"),
                   .method = "GET",
                   .endpoint_name = "Azure's managed identity (no other login is set)"};
  if (const std::string proof = io::environment_text("IDENTITY_HEADER");
      !grant.token_url.empty() && !proof.empty()) {
    grant.token_url += "?api-version=2019-08-01";
    grant.headers = {{"x-identity-header", proof}};
  } else {
    grant.token_url = without_last_slash(io::environment_text("AZURE_POD_IDENTITY_AUTHORITY_HOST"),
                                         "http://169.254.169.254") +
                      "/metadata/identity/oauth2/token?api-version=2018-02-01";
    grant.headers = {{"metadata", "true"}};
  }
  grant.token_url += "&resource=" + http::percent_encode(kStorageResource);
  if (const std::string id = io::environment_text("AZURE_CLIENT_ID"); !id.empty())
    grant.token_url += "&client_id=" + http::percent_encode(id);
  return grant;
}

Result<OAuthGrant> own_grant() {
  const Address::Application own{variable("AZURE_TENANT_ID"), variable("AZURE_CLIENT_ID"),
                                 variable("AZURE_CLIENT_SECRET")};
  const std::string token_file = io::environment_text("AZURE_FEDERATED_TOKEN_FILE");
  if (own.secret.value.empty() && token_file.empty()) return managed_identity();
  return application_grant(own, token_file);
}

/// Whether only Microsoft, or a server that the process has chosen, sees what is sent to the account's address.
bool is_trusted_url(const std::string& url) {
  return url.empty() || url == io::environment_text("AZURE_STORAGE_SERVICE_ENDPOINT") ||
         RE2::FullMatch(
             url, R"(https://[a-z0-9]+\.blob\.core\.(windows\.net|usgovcloudapi\.net|chinacloudapi\.cn)/?)");
}

Result<s3::Endpoint> endpoint_of(const Address& address) {
  s3::Setting url = address.url.value.empty() ? variable("AZURE_STORAGE_SERVICE_ENDPOINT") : address.url;
  // It becomes part of a host name, so it must not be able to change the domain.
  if ((url.value.empty() || !address.key.value.empty()) &&
      !RE2::FullMatch(address.account.value, "[a-z0-9]{3,24}"))
    return wrong_setting(address.account.key, "expected the name of a storage account");
  if (!RE2::FullMatch(address.container.value, "[a-z0-9][a-z0-9-]{2,62}"))
    return wrong_setting(address.container.key,
                         "expected the name of a container, of 3 to 63 small letters, digits and '-'");
  if (url.value.empty()) url.value = fmt::format("https://{}.blob.{}", address.account.value, kPublicDomain);
  TRY_ASSIGN(s3::Endpoint endpoint, s3::parse_endpoint(url));
  endpoint.path += "/" + address.container.value;
  return endpoint;
}

}  // namespace

Result<Login> Login::of(Address address) {
  const bool has_text = !address.connection_string.value.empty();
  if (int{has_text} + int{!address.key.value.empty()} + int{!address.signature.value.empty()} +
          int{!address.application.secret.value.empty()} >
      1)
    return wrong_setting(address.key.key,
                         "set only one of a key, a signature, a connection string and a client secret");
  if (has_text) TRY(apply_connection_string(address.connection_string, address));
  const bool uses_own = !has_login(address);
  const bool has_trusted_url = is_trusted_url(address.url.value);
  const std::string_view key_setting = address.key.key;
  if (uses_own) TRY(apply_own_secrets(address));
  Login login{.account = address.account.value, .token = address.token};
  TRY_ASSIGN(login.endpoint, endpoint_of(address));
  if (uses_own && !address.is_from_operator &&
      (!has_trusted_url || s3::proxy_could_read(login.endpoint, address.link.http)))
    return wrong_setting(key_setting,
                         "a login is required. The worker's own applies only to Azure's addresses and to its "
                         "AZURE_STORAGE_SERVICE_ENDPOINT, and only if no proxy could read it");

  if (!address.key.value.empty()) {
    login.key = security::from_base64(address.key.value).value_or(Bytes());
    if (login.key.empty()) return wrong_setting(address.key.key, "expected the account's key, in base64");
  } else if (std::string_view signature = address.signature.value; !signature.empty()) {
    take_prefix(signature, "?");
    login.signature = signature;
    if (!RE2::FullMatch(login.signature, R"((?:[\w.~%:,+/=-]+&)*sig=[\w.~%:,+/=&-]+)"))
      return wrong_setting(address.signature.key,
                           "expected a shared access signature, such as sv=...&sig=...");
  } else if (login.token.empty()) {
    TRY_ASSIGN(login.grant, uses_own ? own_grant() : application_grant(address.application, ""));
  }
  return login;
}

std::optional<Location> Location::parse(const std::string& text) {
  Location found;
  if (!RE2::FullMatch(text,
                      R"((?s)(?:abfs|wasb)s?://([^@/]+)@(([a-z0-9]+)\.(?:dfs|blob)\.[\w.-]+)(?:/(.*))?)",
                      &found.container, &found.host, &found.account, &found.path))
    return std::nullopt;
  return found;
}

std::string Location::url() const {
  const std::string domain = host.substr(host.find('.', account.size() + 1) + 1);
  return domain == kPublicDomain ? "" : fmt::format("https://{}.blob.{}", account, domain);
}

}  // namespace millrace::connectors::azure
