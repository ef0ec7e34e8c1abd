#include "platform/http/server_config.h"

#include <fmt/core.h>

#include "base/strings/text.h"
#include "platform/http/syntax.h"
#include "security/ip_address.h"

namespace millrace::http {
namespace {

Error bad_setting(std::string_view key, std::string_view why) {
  return Error(ErrorCode::invalid_config, fmt::format("{}: {}", key, why));
}

Result<ListenerUrl> parse_listener_url(std::string_view text) {
  const std::string url = lower_case(text);
  std::string_view rest = url;
  if (rest.ends_with('/')) rest.remove_suffix(1);
  const bool tls = take_prefix(rest, "https://");
  const bool known = tls || take_prefix(rest, "http://");
  const size_t colon = rest.rfind(':');
  const uint64_t port = parse_integer<uint64_t>(rest.substr(colon + 1)).value_or(UINT64_MAX);
  if (!known || colon == std::string_view::npos || port > UINT16_MAX)
    return bad_setting("listeners", url + " is not http://HOST:PORT or https://HOST:PORT");
  std::string_view host = rest.substr(0, colon);
  if (host.ends_with(']') && take_prefix(host, "[")) host.remove_suffix(1);
  return ListenerUrl{tls, {std::string(host), static_cast<uint16_t>(port)}};
}

template <class T>
Status read_limit(const Lookup& value_of, std::string_view key, T& limit) {
  const auto text = value_of(key);
  if (!text) return {};
  const uint64_t value = parse_integer<uint64_t>(trim(*text)).value_or(0);
  if (value == 0 || value > INT32_MAX) return bad_setting(key, "must be a number from 1 to 2147483647");
  limit = static_cast<T>(value);
  return {};
}

Status read_limits(const Lookup& value_of, Limits& limits) {
  TRY(read_limit(value_of, "max.request.header.size", limits.header_bytes_max));
  TRY(read_limit(value_of, "http.body.max.bytes", limits.body_bytes_max));
  TRY(read_limit(value_of, "http.memory.max.bytes", limits.memory_bytes_max));
  TRY(read_limit(value_of, "http.max.connections", limits.connections_max));
  TRY(read_limit(value_of, "http.threads", limits.threads));
  TRY(read_limit(value_of, "request.queue.capacity", limits.queued_max));
  TRY(read_limit(value_of, "http.request.timeout.ms", limits.request_ms));
  TRY(read_limit(value_of, "http.handler.timeout.ms", limits.handler_ms));
  TRY(read_limit(value_of, "idle.timeout.ms", limits.idle_ms));
  return read_limit(value_of, "shutdown.graceful.ms", limits.stop_ms);
}

Status read_switch(const Lookup& value_of, std::string_view key, bool& on) {
  const std::string text = lower_case(trim(value_of(key).value_or(on ? "true" : "false")));
  if (text != "true" && text != "false") return bad_setting(key, "must be true or false");
  on = text == "true";
  return {};
}

std::vector<std::string> lower_case_list(const Lookup& value_of, std::string_view key) {
  const std::string text = lower_case(value_of(key).value_or(""));
  const std::vector<std::string_view> items = split_list(text);
  return {items.begin(), items.end()};
}

/// Confluent's services spell ssl.client.auth in two more ways.
Result<security::TlsConfig> read_server_tls(const Lookup& value_of) {
  return security::tls_config_of([&](std::string_view key) -> std::optional<std::string> {
    if (key != "ssl.client.auth") return value_of(key);
    const std::string mode =
        lower_case(value_of("ssl.client.authentication").value_or(value_of(key).value_or("none")));
    return mode == "true" ? "required" : mode == "false" ? "none" : mode;
  });
}

}  // namespace

std::vector<ListenerUrl> ServerConfig::exposed() const {
  std::vector<ListenerUrl> found;
  for (const ListenerUrl& listener : listeners) {
    const std::string address = security::canonical_address(listener.endpoint.host).value_or("");
    const bool loopback =
        listener.endpoint.host == "localhost" || address == "::1" || address.starts_with("127.");
    const bool certified = listener.tls && tls.client_auth == security::ClientAuth::required;
    if (!loopback && !certified && !needs_login()) found.push_back(listener);
  }
  return found;
}

Result<ServerConfig> server_config_of(const Lookup& value_of, std::string_view default_listeners,
                                      bool allow_exposed) {
  ServerConfig config;
  const std::string urls = value_of("listeners").value_or(std::string(default_listeners));
  for (const std::string_view url : split_list(urls)) {
    TRY_ASSIGN(config.listeners.emplace_back(), parse_listener_url(url));
  }
  if (config.listeners.empty()) return bad_setting("listeners", "is empty");
  if (std::ranges::any_of(config.listeners, &ListenerUrl::tls)) {
    TRY_ASSIGN(config.tls, read_server_tls(value_of));
  }
  for (const std::string& method : lower_case_list(value_of, "authentication.method")) {
    if (method != "basic" && method != "bearer" && method != "none")
      return bad_setting("authentication.method", "must be NONE, BASIC, BEARER or BASIC,BEARER");
    config.basic_login |= method == "basic";
    config.bearer_login |= method == "bearer";
  }
  config.forwarding_secret = value_of("forwarded.address.secret").value_or("");
  config.allowed_hosts = lower_case_list(value_of, "http.allowed.hosts");
  if (const auto own = value_of("host.name")) config.allowed_hosts.push_back(lower_case(*own));
  config.cors_origins = lower_case_list(value_of, "access.control.allow.origin");
  config.cors_methods = value_of("access.control.allow.methods").value_or(config.cors_methods);
  config.cors_headers = value_of("access.control.allow.headers").value_or(config.cors_headers);
  TRY(read_switch(value_of, "compression.enable", config.compression));
  TRY(read_switch(value_of, "http.access.log", config.access_log));
  TRY(read_limits(value_of, config.limits));
  if (const auto exposed = config.exposed(); !exposed.empty() && !allow_exposed) {
    return bad_setting("listeners",
                       exposed.front().to_string() +
                           " has no authentication. Set authentication.method or ssl.client.auth=required, "
                           "or bind it to localhost. To accept the risk, set allow.unauthenticated=true");
  }
  return config;
}

}  // namespace millrace::http
