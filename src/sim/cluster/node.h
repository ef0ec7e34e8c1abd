// One node of a simulated cluster: a machine with a disk, clocks and a network host. The node's process is
// the production broker::BrokerServer, running on these simulated parts. All its event loops run in the
// simulation's single thread.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/monitoring/metrics.h"
#include "base/monitoring/trace.h"
#include "broker/broker_server.h"
#include "io/host.h"
#include "link/request_memory.h"
#include "sim/world/disk.h"
#include "sim/world/network.h"
#include "sim/world/scheduler.h"
#include "sim/world/write_path_knobs.h"

namespace millrace::sim {

/// The machine of a node, and the settings of its process.
struct NodePlan {
  BrokerId id;
  std::string host{};             // empty: SimNode::host_name()
  std::string advertised_host{};  // empty: `host`
  uint16_t client_port = 9092;
  uint16_t internal_port = 9093;
  std::vector<std::string> log_dirs{};  // empty: one for each device
  bool is_broker = true;
  bool is_controller = true;
  std::vector<io::Endpoint> bootstrap{};
  size_t data_loops = 1;
  size_t directories = 1;
  std::optional<std::string> rack{};
  uint64_t seed = 0;
  std::vector<ledger::NodeAddress> voters;
  std::shared_ptr<const meta::ConfigValues> settings;
  int64_t election_timeout_ms = 1000;
  size_t metadata_append_bytes = 1 << 20;
  broker::MetadataLogSizes metadata_log;
  int32_t segment_bytes = 1 << 20;
  WritePathKnobs write_path{};
  io::ObjectStore* object_store = nullptr;
  tier::Sizes tier_sizes{};
  size_t request_bytes_max = size_t{64} << 10;  // small, so that runs reach it
};

class SimNode final : private io::Host {
 public:
  enum class State : uint8_t { off, dead, starting, serving, leaving };
  static constexpr uint16_t kClientPort = 9092;
  static constexpr uint16_t kInternalPort = 9093;

  SimNode(Scheduler& scheduler, SimNetwork& network, NodePlan plan, TraceSink* sink, TraceLevel level);
  ~SimNode() override;
  SimNode(const SimNode&) = delete;
  SimNode& operator=(const SimNode&) = delete;

  /// Starts the process. The machine must be on and have no process.
  void start();
  /// As kill -9: files stay as they are.
  void kill();
  /// The machine loses power; changes that its disk has not synced may be lost.
  void power_off();
  void power_on();
  /// Begins a clean stop, which takes some time.
  void stop();
  /// As SIGTERM: the stop begins when the controller permits it (controlled.shutdown.wait.ms).
  void stop_when_safe();
  void pause();
  void resume();
  /// Call it between events. If the process has ended itself, or power has failed, cleans up and returns the
  /// reason, once. Empty: neither happened.
  std::string reap();
  /// Called whenever a process is about to end, while view() still works.
  std::function<void()> before_end;

  State state() const { return state_; }
  bool is_paused() const { return paused_; }
  bool runs() const {
    return state_ == State::starting || state_ == State::serving || state_ == State::leaving;
  }
  BrokerId id() const { return plan_.id; }
  /// Changes take effect at the next start.
  NodePlan& plan() { return plan_; }
  /// Call these two only while the process runs.
  broker::Broker& broker() { return process_->server->broker(); }
  const broker::View& view() { return *broker().loop_state(0).view; }
  SimDisk& disk() { return disk_; }
  const SimDisk& disk() const { return disk_; }
  /// The directory of the metadata log.
  std::string metadata_path() const;
  /// The control loop, and then the data loops.
  std::vector<NodeLoop*> all_loops();
  NodeClock& clock() { return clock_; }
  SimHost& host() { return *host_; }
  /// How many times the node's process has been started.
  uint64_t life() const { return life_; }
  /// When the running process was started, in microseconds of virtual time.
  int64_t started_us() const { return started_us_; }
  static std::string host_name(BrokerId id) { return "n" + std::to_string(id.v); }

 private:
  struct Process {
    MetricsRegistry metrics;
    std::unique_ptr<broker::BrokerServer> server;
  };
  // io::Host
  std::string hostname() const override { return plan_.host; }
  unsigned cores() const override { return static_cast<unsigned>(plan_.data_loops); }
  int64_t process_id() const override { return static_cast<int64_t>(life_); }
  uint64_t descriptor_limit() const override { return 20'000; }
  uint64_t resident_bytes() const override { return 0; }
  int64_t cpu_ns() const override { return 0; }

  broker::BrokerConfig config() const;
  void make_process();
  void listen();
  void on_ready(const Status& status);
  void on_left();
  void drop_process();

  Scheduler& scheduler_;
  NodePlan plan_;
  /// One per process, the newest last. Old ones are kept because requests can outlive a killed process: a
  /// waiting request and its partition refer to each other, so neither is freed.
  std::vector<std::unique_ptr<link::RequestMemory>> request_memories_;
  Trace trace_;
  NodeClock clock_;
  NodeRandom random_;
  NodeLoop control_;
  std::vector<std::unique_ptr<NodeLoop>> loops_;
  SimDisk disk_;
  SimHost* host_;
  std::unique_ptr<Process> process_;
  State state_ = State::dead;
  bool paused_ = false;
  bool over_ = false;    // the process has ended itself, see reap()
  std::string died_of_;  // why the process ended, unless it stopped cleanly
  uint64_t life_ = 0;
  int64_t started_us_ = 0;
  size_t next_loop_ = 0;
};

/// The metadata image of the running node that has applied the most entries; null if none runs. A node that
/// is starting may have an older image, in which it still has replicas that were moved away since.
std::shared_ptr<const meta::Image> newest_image(const std::vector<std::unique_ptr<SimNode>>& nodes);

}  // namespace millrace::sim
