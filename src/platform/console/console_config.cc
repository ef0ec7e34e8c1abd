#include "platform/console/console_config.h"

#include <fmt/format.h>

#include "base/strings/text.h"
#include "platform/console/options.h"
#include "platform/console/upstream.h"
#include "platform/http/syntax.h"
#include "platform/service/callers.h"
#include "platform/service/options.h"

namespace millrace::console {
namespace {

/// Also accepts the keys of Control Center, which have the name of a cluster in the middle: ksql.NAME.url.
std::string urls_of(const service::Options& options, std::string_view key, std::string_view named_end) {
  std::string urls = options.text(key);
  const std::string_view prefix = key.substr(0, key.find('.') + 1);
  for (const auto& [name, value] : options.settings().values()) {
    if (urls.empty() && name.starts_with(prefix) && name.ends_with(named_end) &&
        !name.ends_with(".advertised.url"))
      urls = options.settings().text(name);
  }
  return urls;
}

Status read_upstream(const service::Options& options, std::string_view named_end, ConsoleConfig& config,
                     UpstreamConfig& out) {
  const std::string urls = urls_of(options, out.key, named_end);
  for (std::string_view url : split_list(urls)) {
    if (url.ends_with('/')) url.remove_suffix(1);
    out.urls.push_back(fmt::format("{}{}", !url.contains("://") ? "http://" : "", url));
  }
  const std::string_view prefix = out.key.substr(0, out.key.rfind('.') + 1);
  TRY_ASSIGN(out.http, options.settings().http_client(prefix));
  out.http.timeout_ms = out.http.connect_timeout_ms = config.timeout_ms;
  if (options.flag("client.login.shared")) return {};
  if (out.http.credentials.has_secret())
    return Error(ErrorCode::invalid_config,
                 fmt::format("remove {}basic.auth.user.info, or set client.login.shared=true", prefix));
  TRY_ASSIGN(config.separate_logins,
             service::separates_logins(config.server, config.brokers, {{urls, out.http}}));
  return {};
}

Result<std::string> path_prefix_of(std::string_view text) {
  std::string prefix;
  while (!text.empty()) {
    const std::string_view segment = take_until(text, '/');
    if (!std::ranges::all_of(segment, [](char c) { return http::is_alphanumeric_or(c, "-_"); }))
      return Error(ErrorCode::invalid_config,
                   "path.prefix: only letters, digits, '-', '_' and '/' are allowed");
    if (!segment.empty()) prefix.append("/").append(segment);
  }
  return prefix;
}

Result<OidcConfig> oidc_config_of(const service::Options& options, const ConsoleConfig& config) {
  OidcConfig out{.issuer = options.text("oidc.issuer.url"),
                 .client_id = options.text("oidc.client.id"),
                 .client_secret = options.text("oidc.client.secret"),
                 .console_url = options.text("oidc.console.url"),
                 .parameters = {{"scope", options.text("oidc.scopes")}},
                 .uses_id_token = options.flag("oidc.use.id.token")};
  for (const auto& parameter : options.settings().with_prefix("oidc.parameters."))
    out.parameters.emplace_back(parameter);
  TRY_ASSIGN(out.http, options.settings().http_client("oidc."));
  out.http.timeout_ms = out.http.connect_timeout_ms = config.timeout_ms;
  out.http.body_bytes_max = 1 << 20;
  if (out.console_url.ends_with('/')) out.console_url.pop_back();
  if (out.issuer.empty()) return out;
  if (!is_safe_for_tokens(out.issuer))
    return Error(ErrorCode::invalid_config,
                 "oidc.issuer.url must begin with https://, unless it is on this machine");
  if (out.client_id.empty() || !config.server.bearer_login)
    return Error(ErrorCode::invalid_config,
                 "single sign-on needs oidc.client.id, and authentication.method=BEARER or BASIC,BEARER");
  return out;
}

Result<ConsoleConfig> config_of_cluster(const service::Settings& settings) {
  TRY_ASSIGN(const service::Options options, service::Options::read(kOptions, settings));
  ConsoleConfig out;
  TRY_ASSIGN(out.server, settings.http_server());
  TRY_ASSIGN(out.brokers, options.flag("client.login.shared") ? settings.brokers("client.")
                                                              : settings.brokers_for_callers("client."));
  if (out.brokers.client_id.empty()) out.brokers.client_id = "millrace-console";
  out.timeout_ms = options.number("client.request.timeout.ms");
  out.logins_max = static_cast<size_t>(options.number("client.logins.max"));
  TRY(read_upstream(options, ".registry.url", out, out.registry));
  TRY(read_upstream(options, ".cluster", out, out.connect));
  TRY(read_upstream(options, ".url", out, out.sql));
  out.read_only = options.flag("read.only");
  TRY_ASSIGN(out.masks, search::Masks::read(settings.with_prefix("mask.")));
  TRY_ASSIGN(out.prefix, path_prefix_of(options.text("path.prefix")));
  out.name = options.text("cluster.name");
  TRY_ASSIGN(out.oidc, oidc_config_of(options, out));
  out.lag_growth_ms = options.number("lag.growth.ms");
  out.session_idle_ms = options.number("session.idle.ms");
  out.session_total_ms = options.number("session.max.ms");
  out.scan_bytes_max = options.number("scan.max.bytes");
  out.scan_ms_max = options.number("scan.max.ms");
  out.streams_max = static_cast<size_t>(options.number("streams.max"));
  return out;
}

/// A further cluster inherits all keys but the addresses and logins of the first one.
Result<ConsoleConfig> config_of_further_cluster(const service::Settings& settings, const std::string& name) {
  constexpr std::string_view kOfOneCluster[] = {"bootstrap.", "client.", "schema.registry.",
                                                "connect.",   "ksql.",   "forwarded."};
  constexpr std::string_view kInherited[] = {"read.only", "mask.", "oidc.", "lag.", "scan.", "streams."};
  const auto is_among = [](const std::string& key, std::span<const std::string_view> prefixes) {
    return std::ranges::any_of(prefixes, [&](std::string_view prefix) { return key.starts_with(prefix); });
  };
  const auto invalid = [&](std::string_view why) {
    return Error(ErrorCode::invalid_config, fmt::format("clusters.{}: {}", name, why));
  };
  if (name.empty() || !std::ranges::all_of(name, [](char c) { return http::is_alphanumeric_or(c, "-_"); }))
    return invalid("a name can have only letters, digits, '-' and '_'");
  service::Settings::Values keys = settings.with_prefix("clusters." + name + '.');
  for (const auto& [key, value] : keys) {
    if (!is_among(key, kOfOneCluster) && !is_among(key, kInherited))
      return invalid(key + " cannot be set for one cluster");
  }
  if (!keys.contains("bootstrap.servers") && !keys.contains("client.bootstrap.servers"))
    return invalid("bootstrap.servers is missing");
  // What belongs to one provider, or to one client of it, must not reach another.
  const bool has_provider = keys.contains("oidc.issuer.url"), has_client = keys.contains("oidc.client.id");
  for (const auto& [key, value] : settings.values()) {
    if (key.starts_with("oidc.") && key != "oidc.console.url" && has_provider) continue;
    if (key == "oidc.client.secret" && has_client) continue;
    if (!is_among(key, kOfOneCluster) && !key.starts_with("clusters.")) keys.emplace(key, value);
  }
  const service::Settings own(std::move(keys), settings.cluster_check());
  Result<ConsoleConfig> config = config_of_cluster(own);
  if (!config.ok() && !own.values().contains("client.security.protocol") &&
      settings.find("client.security.protocol"))
    return invalid(
        fmt::format("{} (it does not inherit the keys client.*: set clusters.{}.client.security.protocol)",
                    config.error().message, name));
  if (!config.ok()) return invalid(config.error().message);
  for (const std::string& key : own.unread()) {
    if (settings.values().contains(fmt::format("clusters.{}.{}", name, key)))
      return invalid("there is no key " + key);
  }
  config->name = name;
  config->path = "/clusters/" + name;
  return config;
}

}  // namespace

bool is_safe_for_tokens(std::string_view url) {
  if (url.starts_with("https://")) return true;
  if (!take_prefix(url, "http://")) return false;
  std::string_view authority = take_until(url, '/');
  const std::string_view host = take_until(authority, ':');
  return (host == "localhost" || host == "127.0.0.1") &&
         (authority.empty() || parse_integer<uint16_t>(authority));
}

Result<std::vector<ConsoleConfig>> console_configs_of(const service::Settings& settings) {
  std::vector<ConsoleConfig> all;
  TRY_ASSIGN(all.emplace_back(), config_of_cluster(settings));
  std::set<std::string> names;
  for (const auto& [key, value] : settings.with_prefix("clusters."))
    names.insert(key.substr(0, key.find('.')));
  for (const std::string& name : names) {
    TRY_ASSIGN(all.emplace_back(), config_of_further_cluster(settings, name));
    all.front().server.realm_forwarding_secrets[all.back().path] = all.back().server.forwarding_secret;
  }
  http::Limits& limits = all.front().server.limits;
  // Streams and services that hang hold threads. The pages of the brokers keep those of http.threads.
  const size_t for_brokers = std::exchange(limits.threads, 0);
  for (const ConsoleConfig& config : all)
    limits.threads += for_brokers + config.streams_max + 4 * Upstream::kCallsMax;
  // The URL that continues a search has a position for each partition.
  if (!settings.find("max.request.header.size")) limits.header_bytes_max = 128 << 10;
  return all;
}

}  // namespace millrace::console
