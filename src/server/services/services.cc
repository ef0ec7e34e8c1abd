#include "server/services/services.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/strings/text.h"
#include "platform/connect/config/listeners.h"
#include "platform/connectors/built_in.h"
#include "platform/console/service.h"
#include "platform/registry/service.h"
#include "platform/rest/service.h"
#include "platform/service/broker_authenticator.h"
#include "platform/service/service.h"
#include "platform/sql/service/service.h"
#include "server/node.h"
#include "server/services/known_clusters.h"

namespace millrace::server {
namespace {

/// In the order of kServiceRoles.
constexpr service::Factory kServiceFactories[] = {registry::make_service, rest::make_service,
                                                  connectors::make_service, sql::make_service,
                                                  console::make_service};
static_assert(std::size(kServiceFactories) == std::size(kServiceRoles));

Result<std::unique_ptr<service::Service>> create_service(const ServiceRole& role,
                                                         const service::Settings& settings) {
  return kServiceFactories[&role - kServiceRoles](settings);
}

Error service_error(const ServiceRole& role, const Error& error) {
  if (error.code != ErrorCode::address_in_use)
    return Error(error.code, fmt::format("{}: {}", role.name, error.message));
  return Error(error.code, fmt::format("listener of the {}: {}; choose another port with {}.listeners",
                                       role.title, error.message, role.name));
}

/// The advertised address of a client listener with `protocol`; inter.broker.listener.name is preferred.
std::optional<HostPort> own_listener(const ServerConfig& config, const Node* node,
                                     std::string_view protocol) {
  const std::string preferred = upper_case(config.value("inter.broker.listener.name").text.value_or(""));
  std::optional<HostPort> found;
  for (size_t i = 0; i < config.listeners.size(); ++i) {
    const Listener& listener = config.listeners[i];
    if (security_protocol_name(listener.protocol) != protocol || (found && listener.name != preferred))
      continue;
    found = listener.advertised;
    if (found->host.empty()) found->host = "localhost";
    // Without a node the address is only checked.
    if (found->port == 0) found->port = node == nullptr ? uint16_t{1} : node->bound()[i].second.port;
  }
  return found;
}

/// The configured keys, with defaults for the listener and the brokers.
Result<ServiceKeys> completed_keys(const ServiceRole& role, const ServerConfig& config,
                                   const ServiceHost& host, int port) {
  const auto given = config.services.find(role.name);
  ServiceKeys keys = given == config.services.end() ? ServiceKeys() : given->second;
  keys.emplace("listeners", fmt::format("http://localhost:{}", port));
  for (const service::Option& option : role.options) {
    if (!option.data_folder.empty() && config.is_node() && !config.log_dirs.empty())
      keys.emplace(option.name, fmt::format("{}/{}", config.log_dirs.front(), option.data_folder));
  }
  if (const auto secret = config.value("forwarded.address.secret").text; secret && !secret->empty())
    keys.emplace("forwarded.address.secret", *secret);
  if (!host.bootstrap.empty()) keys.emplace("bootstrap.servers", host.bootstrap);
  const std::string prefix(role.client_prefix);
  if (config.listeners.empty() || keys.contains("bootstrap.servers") ||
      keys.contains(prefix + "bootstrap.servers"))
    return keys;
  const auto named = keys.find(prefix + "security.protocol");
  const std::string protocol = named == keys.end() ? "PLAINTEXT" : upper_case(named->second);
  const std::optional<HostPort> own = own_listener(config, host.node, protocol);
  if (!own) {
    return Error(
        ErrorCode::invalid_config,
        fmt::format("this node has no {0} listener; set {1}.{2}security.protocol or {1}.bootstrap.servers",
                    protocol, role.name, prefix));
  }
  keys["bootstrap.servers"] = own->to_string();
  return keys;
}

http::ListenerUrl reachable_url(http::ListenerUrl url, const service::Settings& settings) {
  const std::string certified = settings.text("host.name", "localhost");
  if (is_wildcard(url.endpoint.host)) url.endpoint.host = url.tls ? certified : "localhost";
  return url;
}

}  // namespace

Status Services::start(const ServerConfig& config, const ServiceHost& host) {
  if (host.on_cluster_replaced) clusters_ = std::make_shared<KnownClusters>(host.on_cluster_replaced);
  for (const ServiceRole* role : config.service_roles) {
    Status started = start_one(*role, config, host, std::max(role->port + host.port_offset, 0));
    if (started.code() == ErrorCode::address_in_use && host.any_port_if_taken)
      started = start_one(*role, config, host, 0);
    if (!started.ok()) return service_error(*role, started.error());
  }
  return {};
}

Status Services::restart_if_cluster_replaced(const ServerConfig& config, const ServiceHost& host) {
  const std::string replacement = clusters_ ? clusters_->replacement() : "";
  if (replacement.empty()) return {};
  Trace(host.sink, "server", config.log_level)
      .warn(
          "{}, probably after a restore. The services restart, and continue with the state that the new "
          "cluster has",
          replacement);
  stop();
  return start(config, host);
}

Status Services::start_one(const ServiceRole& role, const ServerConfig& config, const ServiceHost& host,
                           int port) {
  TRY_ASSIGN(ServiceKeys keys, completed_keys(role, config, host, port));
  for (const service::Option& option : role.options) {
    for (const Running& earlier : running_) {
      if (option.url_of == earlier.role->name && !keys.contains(option.older_name))
        keys.emplace(option.name, earlier.url);
    }
  }
  client::ClusterCheck check_cluster;
  if (clusters_) check_cluster = std::bind_front(&KnownClusters::check, clusters_);
  const service::Settings settings(std::move(keys), std::move(check_cluster));
  TRY_ASSIGN(std::unique_ptr<service::Service> instance, create_service(role, settings));
  TRY_ASSIGN(http::ServerConfig listening, settings.http_server());

  const Trace trace(host.sink, std::string(role.name), config.log_level);
  http::ServerEnvironment environment;
  if (host.node != nullptr) {
    environment = host.node->http_environment();
  } else if (listening.needs_login()) {
    TRY_ASSIGN(client::ClientProperties brokers, settings.brokers_for_callers(role.client_prefix));
    environment.authenticator = service::broker_authenticator(std::move(brokers));
  }
  environment.trace = trace;
  if (host.faults != nullptr) instance->offer(*host.faults);
  TRY(instance->start(std::move(environment)));

  const std::vector<http::ListenerUrl> bound = instance->bound();
  running_.push_back({&role, std::move(instance), reachable_url(bound.front(), settings).to_string()});
  if (const std::vector<std::string> unread = settings.unread(); !unread.empty())
    trace.warn("keys without effect: {}", fmt::format("{}", fmt::join(unread, ", ")));
  listening.listeners = bound;
  for (const http::ListenerUrl& url : listening.exposed())
    trace.warn("{} is open to the network without authentication", url.to_string());
  for (const http::ListenerUrl& url : bound) trace.info("{} on {}", role.title, url.to_string());
  return {};
}

void Services::stop() {
  while (!running_.empty()) running_.pop_back();
}

bool Services::ready() const {
  return std::ranges::all_of(running_, [](const Running& r) { return r.instance->health().works(); });
}

Status check_services(const ServerConfig& config) {
  for (const ServiceRole* role : config.service_roles) {
    const Result<ServiceKeys> keys = completed_keys(*role, config, {}, role->port);
    if (!keys.ok()) return service_error(*role, keys.error());
    const auto created = create_service(*role, service::Settings(*keys));
    if (!created.ok()) return service_error(*role, created.error());
  }
  return {};
}

Result<http::ServerConfig> service_listeners(const ServiceRole& role, const ServerConfig& config) {
  TRY_ASSIGN(ServiceKeys keys, completed_keys(role, config, {}, role.port));
  const service::Settings settings(std::move(keys));
  return role.name == "connect" ? connect::read_listeners(settings) : settings.http_server();
}

}  // namespace millrace::server
