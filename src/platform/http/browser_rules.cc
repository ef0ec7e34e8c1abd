#include "platform/http/browser_rules.h"

#include <algorithm>

#include "base/strings/text.h"

namespace millrace::http {
namespace {

// Nobody can register a public name with these endings.
constexpr std::string_view kPrivateDomains[] = {".localhost", ".internal", ".svc", ".cluster.local"};

bool is_listed(const std::vector<std::string>& list, std::string_view name) {
  return std::ranges::any_of(list, [&](const std::string& item) { return item == "*" || item == name; });
}

}  // namespace

bool is_host_allowed(const ServerConfig& config, const Request& request) {
  // Under an attacker's name a browser neither accepts the certificate nor sends the user's password.
  if (request.tls || config.needs_login()) return true;
  std::string_view authority = request.header("host");
  const std::string host =
      lower_case(take_until(authority, ':'));  // of an IPv6 address: a part without a dot
  return !host.contains('.') || host.find_first_not_of("0123456789.") == std::string::npos ||
         is_listed(config.allowed_hosts, host) ||
         std::ranges::any_of(kPrivateDomains,
                             [&](std::string_view domain) { return host.ends_with(domain); }) ||
         std::ranges::any_of(config.listeners,
                             [&](const ListenerUrl& l) { return lower_case(l.endpoint.host) == host; });
}

bool is_origin_allowed(const ServerConfig& config, const Request& request) {
  const std::string_view origin = request.header("origin");
  const std::string_view site = request.header("sec-fetch-site");
  if (site == "same-origin") return true;  // also behind a proxy that changes Host
  // An image or a frame has no Origin, and a GET can have an effect, such as moving a consumer. Links work.
  if (origin.empty()) return !site.ends_with("-site") || request.header("sec-fetch-dest") == "document";
  if (origin == request.base_url() || std::ranges::count(config.cors_origins, origin) > 0) return true;
  // CORS does not apply to a WebSocket, so "*" would give any page the login that the browser remembers.
  return request.header("upgrade").empty() && is_listed(config.cors_origins, origin);
}

bool is_body_type_allowed(const Api& api, const Request& request) {
  if (request.method == "GET") return true;
  const bool browser =
      !request.header("origin").empty() || request.header("user-agent").starts_with("Mozilla/");
  if (api.any_body_type_from_programs && !browser) return true;
  const std::string type = request.media_type();
  return type == "application/json" || (type.starts_with("application/") && type.ends_with("+json")) ||
         std::ranges::count(api.other_body_types, type) > 0;
}

bool is_preflight(const Request& request) {
  return request.method == "OPTIONS" && !request.header("access-control-request-method").empty();
}

void add_cors_headers(const ServerConfig& config, const Request& request, Fields& headers) {
  if (config.cors_origins.empty()) return;
  headers.emplace_back("vary", "origin");
  const std::string_view origin = request.header("origin");
  if (origin.empty() || !is_listed(config.cors_origins, origin)) return;
  // Only an origin that is listed by name may use the login that the browser remembers.
  const bool named = std::ranges::count(config.cors_origins, origin) > 0;
  headers.emplace_back("access-control-allow-origin", named ? origin : "*");
  if (named) headers.emplace_back("access-control-allow-credentials", "true");
  if (!is_preflight(request)) return;
  headers.emplace_back("access-control-allow-methods", config.cors_methods);
  headers.emplace_back("access-control-allow-headers", config.cors_headers);
}

}  // namespace millrace::http
