// One running node: creates the objects from the configuration, starts and stops them. This is the only class
// that connects the modules `broker` and `net`. One process may hold several nodes. The code that real and
// simulated nodes share is in broker/broker_server.h.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/monitoring/metrics.h"
#include "base/monitoring/trace_levels.h"
#include "broker/broker_server.h"
#include "io/posix_clock.h"
#include "io/posix_disk.h"
#include "io/posix_host.h"
#include "io/posix_random.h"
#include "io/threaded_store.h"
#include "link/request_memory.h"
#include "net/asio_loop.h"
#include "net/tcp_network.h"
#include "platform/http/server.h"
#include "platform/http/server_metrics.h"
#include "server/config/config.h"
#include "server/logins/listener_networks.h"
#include "server/logins/node_logins.h"
#include "server/recent_log.h"

namespace millrace::server {

class SchemaFollower;

/// Settings for a node that shares its process with other nodes.
struct SharedProcess {
  size_t nodes = 1;  // number of nodes in this process; they share its file descriptors
  /// Whether the node uses a GatedNetwork, which set_reach() and kill() need to block its traffic.
  bool gated = false;
  Reach reach = Reach::everyone;  // initial value
  bool is_daemon = false;         // the node of `millrace serve`, whose data is meant to last
};

class Node {
 public:
  /// `on_storage_lost` is called once, on a loop, when every data directory has failed: the node can serve
  /// nothing until it is restarted with repaired directories. The callback may set a flag or wake a thread,
  /// but must not stop the node.
  Node(ServerConfig config, TraceSink* sink, std::function<void()> on_storage_lost = nullptr,
       SharedProcess shared_process = {});
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  /// Blocks until the node serves. `give_up` is called often; true cancels the start. Errors: those of
  /// broker::Broker::start; already_exists (a port is taken); cancelled (the node is then stopped).
  Status start(const std::function<bool()>& give_up = nullptr);
  /// Blocks until the cluster can do without this node (broker/cluster/safe_stop.h), or until `give_up`, which is
  /// called often, returns true. Returns at once unless controlled.shutdown.wait.ms is set. Call stop() afterwards.
  void await_safe_stop(const std::function<bool()>& give_up);
  /// Blocks until everything is closed. OK means a clean stop. Call it once, after start().
  Status stop();
  /// Reloads the certificates with the ssl.* keys of `config`. Blocks. Between start() and stop().
  Status reload_tls(const ServerConfig& config) { return networks_->reload(config); }

  // For a gated node only; from any thread, after start() has begun and before stop() has.
  /// As kill -9 would: from this call on the node sends nothing and changes nothing on disk. What it has
  /// written stays as it is, without a sync and without the clean-stop marker. Call stop() afterwards to free
  /// the resources; it then does not hand over leadership.
  void kill();
  void set_reach(Reach reach);
  /// Stops the loops between two events, as SIGSTOP would; connections stay open. Blocks until all loops have
  /// stopped.
  void pause();
  void resume();

  /// The metadata as this node's clients see them, and the leader of the metadata log. nullptr if the node
  /// does not answer within `timeout`; a paused node never does.
  std::shared_ptr<const broker::View> view(std::chrono::milliseconds timeout);
  /// The response of /health, also during start(). nullopt if the node does not answer within `timeout`.
  std::optional<http::Response> ask_health(std::chrono::milliseconds timeout);
  /// The control loop and the loops that serve clients.
  std::vector<io::Loop*> all_loops();

  /// Client listeners with the ports they are really bound to. After start().
  std::vector<std::pair<std::string, io::Endpoint>> bound() const;
  /// Address of metrics and health; nullopt if they are switched off. After start().
  std::optional<io::Endpoint> admin_at() const;
  /// For an HTTP server that stops before the node: the cluster's users, and a place in the node's /metrics.
  http::ServerEnvironment http_environment();
  const std::string& cluster_id() const { return server_->broker().cluster_id(); }

 private:
  void make_server();
  Status bind_listeners();
  Status wait_for_broker(const std::function<bool()>& give_up);
  Status listen_internal();
  Status listen_admin();
  http::Response metrics() const;
  Status run_start(const std::function<bool()>& give_up);
  void announce(int64_t begun_ns) const;
  void register_process_metrics();
  Result<broker::BrokerConfig> broker_config();
  meta::ConfigValues settings_in_force(const broker::BrokerConfig& config) const;
  void watch_certificates();

  // node_health.cc; on the control loop.
  struct Problem;
  /// The one list for /health, the metrics, `millrace cluster status` and the console. The worst come first.
  std::vector<Problem> problems() const;
  std::string problems_report() const;
  void register_problem_metrics();
  http::Response status_response(int code, std::string_view status, const std::string& reason,
                                 const std::vector<Problem>& found) const;
  http::Response health() const;
  http::Response readiness();

  struct Suspension;

  const ServerConfig config_;
  const SharedProcess shared_process_;
  const std::function<void()> on_storage_lost_;
  RecentLog recent_log_;
  TraceLevels trace_levels_;
  Trace trace_;
  io::PosixClock clock_;
  io::PosixRandom random_;
  io::PosixHost host_;
  link::RequestMemory request_memory_;
  MetricsRegistry metrics_;
  std::unique_ptr<io::PosixDisk> disk_;
  std::unique_ptr<net::LoopGroup> loops_;
  std::unique_ptr<net::LoopThread> control_;
  std::unique_ptr<net::TcpNetwork> network_;  // for a node without a controller listener
  std::unique_ptr<ListenerNetworks> networks_;
  NodeLogins logins_;
  std::unique_ptr<broker::BrokerServer> server_;  // listeners as in config_.listeners, then the internal ones
  std::unique_ptr<io::ThreadedStore> object_store_;  // null without remote.log.storage.url
  const std::shared_ptr<http::ServerMetrics> http_metrics_ = std::make_shared<http::ServerMetrics>();
  std::unique_ptr<http::Server> admin_;  // runs on the control loop, where gauges may be read
  std::atomic<bool> has_broker_{false};  // atomic: /health may read it while the broker is being created
  std::unique_ptr<SchemaFollower> schemas_;
  bool caught_up_ = false;  // /ready has answered 200; used on the control loop
  std::atomic<bool> wants_to_stop_{false};
  std::atomic<bool> ending_{false};
  std::atomic<bool> killed_{false};
  std::atomic<bool> storage_lost_{false};
  std::shared_ptr<Suspension> suspension_;  // while paused
};

}  // namespace millrace::server
