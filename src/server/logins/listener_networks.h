// The network of each listener of a node, with or without TLS, and the reloading of its certificates. The
// network of a controller listener also connects to other nodes, with the same TLS settings.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/monitoring/metrics.h"
#include "net/tcp_network.h"
#include "server/config/config.h"
#include "server/dev/gated_network.h"

namespace millrace::server {

class ListenerNetworks {
 public:
  /// Keys that AlterConfigs has set for this node.
  using Altered = std::map<std::string, std::string, std::less<>>;

  /// With `gate`, each network is a GatedNetwork that starts with this reach.
  ListenerNetworks(const ServerConfig& config, net::LoopThread& control, const net::TcpOptions& options,
                   io::Disk& disk, Trace trace, std::optional<Reach> gate);
  ~ListenerNetworks();

  /// invalid_config if the certificates of a listener could not be loaded. No network may be used then.
  const Status& loaded() const { return loaded_; }
  io::Network& of(const Listener& listener);
  void for_each_gate(const std::function<void(GatedNetwork&)>& visit);

  /// From now on reloads changed certificates every second. `altered` is called on `loop`.
  void watch(io::Loop& loop, std::function<Altered()> altered);
  /// Reloads now and blocks until that is done. A listener with an error keeps its certificates.
  Status reload();
  /// The same, after taking the ssl.* keys of the existing listeners from `config`, except ssl.client.auth.
  Status reload(const ServerConfig& config);

  /// Failed reloads and certificates near their end, for /health. From any thread.
  std::vector<std::string> warnings(int64_t wall_ms) const;
  void register_metrics(MetricsRegistry& metrics) const;

 private:
  struct Entry;

  Status load(Entry& entry, bool connects);
  /// Reloads on a thread of the disk and calls `done` with the first error. On `loop_`.
  void refresh(std::function<void(const Status&)> done);
  void refresh_later();
  Status refresh_entry(Entry& entry, const security::TlsConfig& config);

  io::Disk& disk_;
  const Trace trace_;
  std::vector<Entry> entries_;
  Status loaded_;
  io::Loop* loop_ = nullptr;  // null until watch(), and without TLS
  std::function<Altered()> altered_;
  bool refreshing_ = false;   // on `loop_`
  mutable std::mutex mutex_;  // guards Entry::config and Entry::problem
};

}  // namespace millrace::server
