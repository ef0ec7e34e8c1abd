// The services of one process. Start them after the broker and destroy them before it: while they stop, they
// still commit offsets and leave groups.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "platform/http/server_config.h"
#include "server/config/config.h"

namespace millrace::service {
class Service;
struct Faults;
}  // namespace millrace::service

namespace millrace::server {

class KnownClusters;
class Node;

/// What the process adds to the configuration of its services.
struct ServiceHost {
  TraceSink* sink = nullptr;
  /// A started node that outlives the services. Without one, they ask a broker to verify logins.
  Node* node = nullptr;
  std::string bootstrap{};  // the default; if empty, a listener of the configuration
  // These two apply to services without the key `listeners`.
  int port_offset = 0;
  bool any_port_if_taken = false;
  const service::Faults* faults = nullptr;  // of `millrace dev`
  /// If set, the services reject the brokers of a cluster that has replaced theirs. This function is then called on any
  /// thread, and the owner must call Services::restart_if_cluster_replaced().
  std::function<void()> on_cluster_replaced{};
};

class Services {
 public:
  struct Running {
    const ServiceRole* role;
    std::shared_ptr<service::Service> instance;
    std::string url;  // of the first listener, for a client on this machine
  };

  Services() = default;
  Services(const Services&) = delete;
  Services& operator=(const Services&) = delete;
  ~Services() { stop(); }

  /// Starts config.service_roles. Errors: invalid_config, already_exists (a port is taken).
  Status start(const ServerConfig& config, const ServiceHost& host);
  /// Discards all that the services have in memory. Takes the arguments of start(), and has its errors.
  Status restart_if_cluster_replaced(const ServerConfig& config, const ServiceHost& host);
  /// Stops the services in the reverse order.
  void stop();
  bool ready() const;
  const std::vector<Running>& running() const { return running_; }

 private:
  Status start_one(const ServiceRole& role, const ServerConfig& config, const ServiceHost& host, int port);

  std::shared_ptr<KnownClusters> clusters_;  // null without ServiceHost::on_cluster_replaced
  std::vector<Running> running_;
};

/// Checks the keys of config.service_roles, and starts nothing. Error: invalid_config.
Status check_services(const ServerConfig& config);
/// Where the service listens with `config`. Error: invalid_config.
Result<http::ServerConfig> service_listeners(const ServiceRole& role, const ServerConfig& config);

}  // namespace millrace::server
