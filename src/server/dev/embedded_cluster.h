// Several brokers in one process, which form one cluster on loopback addresses. Each is a whole node with its
// own loops, disk and directory, and can be killed, stopped, paused, isolated and started again separately.
// `millrace dev` and the public header (include/millrace/cluster.h) are built on it.
//
//   DIRECTORY/broker-1 ...   the data of one broker each
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/monitoring/trace.h"
#include "base/result.h"
#include "server/config/config.h"
#include "server/dev/embedded_limits.h"
#include "server/dev/gated_network.h"
#include "server/node.h"

namespace millrace::server {

struct EmbeddedOptions {
  int brokers = 3;  // 1 to kEmbeddedBrokersMax; their ids are 1, 2, ...
  /// The client port of broker 1; broker 2 gets the next port, and so on. 0: any free ports.
  uint16_t port = 0;
  /// The port of broker 1 for metrics and health; the others get the next free ports. 0: none.
  uint16_t admin_port = 0;
  /// Created if it does not exist. Empty: a temporary directory, removed at the end.
  std::string directory;
  /// key=value for every broker; overrides the defaults of this cluster.
  std::vector<std::string> settings;
  std::vector<std::pair<std::string, std::string>> environment;
  TraceSink* sink = nullptr;
};

enum class BrokerState : uint8_t { stopped, starting, running, paused };
/// "stopped", "starting", "running", "paused".
std::string_view broker_state_name(BrokerState state);

struct BrokerReport {
  int id = 0;
  BrokerState state = BrokerState::stopped;
  Reach reach = Reach::everyone;
  HostPort address;
  std::string directory;
  bool controller = false;  // whether it leads the metadata log, according to the broker itself
  size_t leads = 0;         // number of partitions it leads, according to the broker itself
  size_t hosts = 0;         // number of replicas it hosts, according to the broker itself
  std::string error;        // why it stopped, if no command stopped it
};

class EmbeddedCluster {
 public:
  explicit EmbeddedCluster(EmbeddedOptions options);
  /// Calls close().
  ~EmbeddedCluster();
  EmbeddedCluster(const EmbeddedCluster&) = delete;
  EmbeddedCluster& operator=(const EmbeddedCluster&) = delete;

  /// Checks the options, creates the directory and chooses the ports. Optional: open() does this if prepare()
  /// was not called. Call it at most once, before open().
  Status prepare();
  /// Starts every broker; call it once. Blocks until all of them serve, one fails, or `give_up` (called
  /// often) returns true. Errors: those of Node::start, invalid_argument, timed_out, cancelled. After an
  /// error, call close().
  Status open(std::chrono::milliseconds timeout, const std::function<bool()>& give_up = nullptr);
  /// Stops all brokers cleanly, whatever their state, and removes a temporary directory.
  Status close();

  // Commands for one broker, from any thread; they run one after the other. Errors: invalid_argument (no such
  // broker, or the broker's state does not allow the command).
  /// Starts the broker and waits up to `timeout` until it serves; after timed_out the start continues. Does
  /// not wait if the broker cannot serve yet, because too few brokers run or because it is isolated.
  Status start(int broker, std::chrono::milliseconds timeout);
  /// Stops the broker at once, without any clean-up, as kill -9 would.
  Status kill(int broker);
  /// Stops the broker cleanly: the leadership of its partitions moves to other brokers first.
  Status stop(int broker);
  Status pause(int broker);
  Status resume(int broker);
  /// Stops all traffic between this broker and the others and, if `clients`, also between it and clients.
  /// Stays in force when the broker restarts.
  Status isolate(int broker, bool clients);
  Status heal(int broker);

  /// Waits until the cluster is ready. Only running brokers that are not isolated count. Ready means that
  /// these brokers see each other as live, lead all partitions, and have all their replicas in sync. Error:
  /// timed_out, saying what is missing.
  Status wait_until_ready(std::chrono::milliseconds timeout);

  int brokers() const { return static_cast<int>(slots_.size()); }
  const std::string& directory() const { return directory_; }
  bool temporary() const { return temporary_; }
  /// host:port of all brokers, separated by commas.
  std::string bootstrap_servers() const;
  /// The configuration of broker 1. After prepare().
  Result<ServerConfig> first_config() const { return config_of(*slots_.front()); }
  /// host:port for metrics and health, of the running brokers that have such a port.
  std::vector<std::string> admin_addresses();
  std::vector<BrokerReport> report();
  /// The partition's leader, according to the running brokers; nullopt: no leader, or no such partition.
  std::optional<int> leader(const std::string& topic, int partition);
  /// The broker that leads the metadata log.
  std::optional<int> controller();

 private:
  struct Slot;
  using View = std::shared_ptr<const broker::View>;

  Status choose_directory();
  Status choose_ports();
  Result<ServerConfig> config_of(const Slot& slot) const;
  Status launch(Slot& slot);
  Status wait_served(Slot& slot, std::chrono::steady_clock::time_point until,
                     const std::function<bool()>& give_up);
  Result<Slot*> find(int broker);
  bool has_quorum() const;
  /// Stops the slot's node and removes it from the slot; with `killing` as kill -9 would.
  Status take_down(Slot& slot, bool killing);
  /// The views of the brokers that run and are not isolated.
  std::vector<std::pair<int, View>> views();
  std::string missing();

  const EmbeddedOptions options_;
  std::string directory_;
  bool temporary_ = false;
  std::mutex mutex_;  // one command at a time
  std::vector<std::unique_ptr<Slot>> slots_;
};

}  // namespace millrace::server
