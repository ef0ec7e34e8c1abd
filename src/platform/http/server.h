// An HTTP server: HTTP/1.1 and HTTP/2 on each port, with or without TLS. One thread serves all connections.
#pragma once

#include <memory>
#include <vector>

#include "base/monitoring/trace.h"
#include "base/time.h"
#include "platform/http/routes.h"
#include "platform/http/server_config.h"

namespace millrace::net {
class LoopThread;
}

namespace millrace::http {

struct Identity {
  security::Principal principal{};
  int64_t expiry_ms = kNoDeadline;  // of the credentials; wall clock
};

/// Verifies basic or bearer credentials. Runs on threads of the server and may block; a success is remembered
/// for some seconds. The error permission_denied becomes 401, cluster_authorization_failed 403, and any other 503.
using Authenticator = std::function<Result<Identity>(const Credentials&)>;

/// Metrics have the names of topics, users, connectors and queries. So in this realm an Authenticator also demands the
/// right with which a client reads a broker's metrics: DescribeConfigs on the cluster.
inline constexpr std::string_view kMetricsRealm = "/metrics";

class ServerMetrics;

/// What the process gives to a server.
struct ServerEnvironment {
  Trace trace{};
  Authenticator authenticator{};  // required if ServerConfig::needs_login()
  /// Shared by the servers of a process. If null, the server has its own and serves them as /metrics.
  std::shared_ptr<ServerMetrics> metrics{};
  /// A loop that runs until the server has stopped. If null, the server starts its own thread.
  net::LoopThread* loop = nullptr;
  size_t connections_max = SIZE_MAX;  // the descriptors that the process can spare
};

class Server {
 public:
  /// Handlers may run before this returns. Errors: invalid_config, and those of io::Network::listen().
  static Result<std::unique_ptr<Server>> start(ServerConfig config, Api api, ServerEnvironment environment);
  /// Calls stop().
  virtual ~Server() = default;

  /// The listeners, with the ports that were chosen for port 0.
  virtual const std::vector<ListenerUrl>& bound() const = 0;
  /// Stops accepting, gives running requests Limits::stop_ms, closes the connections and waits for blocking
  /// handlers. No handler or callback runs afterwards. Must not be called by one.
  virtual void stop() = 0;
};

}  // namespace millrace::http
