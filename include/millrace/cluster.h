// A Kafka-compatible cluster inside your own test or program: real brokers on loopback ports, in this
// process, that can be killed, stopped, paused, cut off and started again while your clients use them.
//
//   millrace::Cluster cluster({.brokers = 3});
//   run_my_producer(cluster.bootstrap_servers());
//   cluster.kill(*cluster.leader("orders", 0));     // as kill -9 would
//   cluster.wait_until_ready(std::chrono::seconds(10));
//
// In CMake: find_package(Millrace) or add_subdirectory, then link millrace::cluster. C++20; this header needs
// nothing but the standard library.
//
// Defaults: topics are created on first use, with three replicas and min.insync.replicas=2 (fewer if there
// are fewer brokers); acks=all waits for fsync; groups have no initial rebalance delay. `settings` accepts
// every Kafka broker key that Millrace supports.
//
// The brokers run on their own threads, which receive no signals. Functions may be called from any thread;
// commands run one at a time. Errors are thrown as ClusterError.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#if defined(__GNUC__)
#define MILLRACE_API __attribute__((visibility("default")))
#else
#define MILLRACE_API
#endif

namespace millrace {

/// Thrown if a broker does not exist, is in the wrong state for the command, or a timeout expires. what()
/// gives the reason.
class MILLRACE_API ClusterError : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

struct ClusterOptions {
  int brokers = 3;  // 1 to 9; their ids are 1, 2, ...
  /// Broker 1 listens on `port`, broker 2 on `port` + 1, and so on. 0: free ports are chosen.
  uint16_t port = 0;
  /// The data directory; created if missing, and kept when the cluster is destroyed. If empty, a temporary
  /// directory is used and removed at the end.
  std::string directory = {};
  /// key=value for every broker, with Kafka's names: "log.segment.bytes=1048576".
  std::vector<std::string> settings = {};
  /// How long the constructor waits for the brokers to serve.
  std::chrono::milliseconds start_timeout = std::chrono::seconds(60);
  /// Called with each log line of the brokers, on their threads, one call at a time. If empty, nothing is
  /// logged.
  std::function<void(std::string_view line)> log = {};
};

class MILLRACE_API Cluster {
 public:
  /// Starts the brokers and waits until they serve requests. Throws ClusterError if a port is taken, a
  /// directory is in use or belongs to another cluster, a setting is invalid, or start_timeout expires.
  explicit Cluster(ClusterOptions options = {});
  /// Stops all brokers, whatever their state. Removes the data directory if it is temporary.
  ~Cluster();
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  /// The addresses of all brokers, running or not: "127.0.0.1:20123,127.0.0.1:21345,...". A broker keeps its
  /// port across restarts.
  std::string bootstrap_servers() const;
  int brokers() const;
  /// The data directory. Broker N uses the subdirectory broker-N.
  const std::string& directory() const;

  /// Ends a broker at once, as kill -9 would: connections break, written data is not synced, and the other
  /// brokers are not notified.
  void kill(int broker);
  /// Shuts a broker down cleanly, after moving its leaderships to other brokers.
  void stop(int broker);
  /// Restarts a killed or stopped broker with its existing data, and waits until it serves requests. Does not
  /// wait if the broker is isolated or no majority of the brokers is running.
  void start(int broker, std::chrono::milliseconds timeout = std::chrono::seconds(60));
  /// Freezes a broker, as SIGSTOP would: connections stay open, but nothing is read or answered.
  void pause(int broker);
  void resume(int broker);
  /// Blocks all traffic between this broker and the other brokers, and with `clients_too` also its clients.
  /// Open connections stay open but silent; new ones get no answer. The isolation survives kill() and
  /// start().
  void isolate(int broker, bool clients_too = false);
  /// Ends the broker's isolation. Data that was held back is delivered.
  void heal(int broker);

  /// Blocks until the cluster is ready. Only running brokers that are not isolated count. Ready means that
  /// these brokers list each other in their metadata, lead all partitions, and have all their replicas in
  /// sync.
  void wait_until_ready(std::chrono::milliseconds timeout);

  /// The broker that leads the partition; nullopt if the partition has no leader or does not exist.
  std::optional<int> leader(const std::string& topic, int partition) const;
  /// The broker that is the active controller.
  std::optional<int> controller() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace millrace
