// Logging in and out, and what the page needs to know about this console.
#include "millrace/version.h"
#include "platform/console/api/call.h"

namespace millrace::console {
namespace {

/// Without a login in the URL. Null if there is no such service.
Json public_url(const UpstreamConfig& service) {
  if (service.urls.empty()) return {};
  std::string url = service.urls.front();
  if (const size_t at = url.rfind('@'), host = url.find("//") + 2; at != url.npos && at >= host)
    url.erase(host, at + 1 - host);
  return url;
}

/// With the path of each, relative to this one's pages. Empty if there is only one.
Json clusters_of(const Console& console) {
  Json out = Json::array();
  for (const ConsoleConfig& cluster : console.site.clusters) {
    out.push_back({{"name", cluster.name},
                   {"href", (console.config.path.empty() ? "." : "../..") + cluster.path + '/'},
                   {"current", &cluster == &console.config}});
  }
  return out.size() > 1 ? out : Json::array();
}

http::Response describe_session(const Console& console, const http::Request& request) {
  const ConsoleConfig& config = console.config;
  return json_answer({{"version", kVersion},
                      {"user", request.principal.anonymous() ? Json() : Json(request.principal.name())},
                      {"read_only", config.read_only},
                      {"clusters", clusters_of(console)},
                      {"faults", console.faults.apply != nullptr},
                      {"registry", public_url(config.registry)},
                      {"connect", public_url(config.connect)},
                      {"sql", public_url(config.sql)}});
}

http::Response with_cookie(http::Response response, std::string cookie) {
  response.headers.emplace_back("set-cookie", std::move(cookie));
  return response;
}

}  // namespace

void add_session_routes(Routes& routes) {
  Console& console = routes.console;
  const auto how_to_log_in = [&console](const http::Request& request) {
    const http::ServerConfig& server = console.config.server;
    const bool certified = request.credentials.kind == http::Credentials::Kind::certificate;
    return json_answer({{"needed", server.needs_login() && !certified &&
                                       !console.site.sessions->find(request, console.config.path)},
                        {"clusters", clusters_of(console)},
                        {"single_sign_on", console.single_sign_on.has_value()},
                        {"password", server.basic_login},
                        {"token", server.bearer_login}});
  };
  const auto log_in = [&console](const http::Request& request) {
    // A cookie must not buy a new cookie: the total limit of a session would never be reached.
    if (!request.credentials.has_secret() || request.header("authorization").empty())
      return http::error_response(400, 400, "A login needs a password or a token.");
    return with_cookie(describe_session(console, request),
                       console.site.sessions->open(request, {request.credentials}));
  };
  const auto log_out = [&console](const http::Request& request) {
    http::Sessions& sessions = *console.site.sessions;
    const http::Credentials login = sessions.find(request, console.config.path).value_or(http::Credentials());
    const std::optional<http::Sessions::Entry> ended = sessions.entry(login.session);
    sessions.close(login.session);
    if (ended) console.surveyor.forget(login);
    const std::string next =
        ended && console.single_sign_on ? console.single_sign_on->log_out(request, *ended) : "";
    return with_cookie(json_answer({{"next", next}}), sessions.removal(request));
  };
  routes.add({.method = "GET",
              .path = "/login",
              .summary = "Whether and how to log in",
              .immediate = how_to_log_in,
              .open = true});
  routes.add({.method = "POST",
              .path = "/session",
              .summary = "Turn the Authorization header into a cookie",
              .immediate = log_in});
  routes.add({"GET", "/session", "The user and the services",
              [&console](const http::Request& request) { return describe_session(console, request); }});
  // Open, because a logout must work while no broker can check the login.
  routes.add(
      {.method = "DELETE", .path = "/session", .summary = "Log out", .blocking = log_out, .open = true});
  routes.add({.method = "POST",
              .path = "/attempts/{id}/stop",
              .summary = "Stop a script or a replay",
              .immediate = [&console](const http::Request& request) {
                console.attempts.stop(request, request.param("id"), console.root.mono_ms());
                return json_answer();
              }});
  if (!console.single_sign_on) return;
  SingleSignOn* const single_sign_on = &*console.single_sign_on;
  routes.add({.method = "GET",
              .path = "/sign-in",
              .summary = "Go to the OpenID provider",
              .blocking = std::bind_front(&SingleSignOn::begin, single_sign_on),
              .open = true});
  routes.add({.method = "GET",
              .path = "/signed-in",
              .summary = "Return from the OpenID provider",
              .blocking = std::bind_front(&SingleSignOn::finish, single_sign_on),
              .open = true});
}

}  // namespace millrace::console
