// A simulated cluster of many brokers in three zones, with the settings of the Helm chart, and its administrator. The
// first three brokers are the voters. Each call runs the simulation until it is done, and throws
// std::runtime_error if it fails.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client/admin/moves/placement_plan.h"
#include "client/client.h"
#include "sim/cluster/node.h"

namespace millrace::sim {

class LargeCluster final : private TraceSink {
 public:
  using PartitionCheck = std::function<bool(const meta::Partition&)>;

  /// `cpu_ns`: see Scheduler::cpu_ns. `verbose`: prints the warnings of the brokers.
  LargeCluster(uint64_t seed, std::function<int64_t()> cpu_ns, bool verbose);
  ~LargeCluster() override;

  void add_brokers(size_t count);
  /// Creates topics with three replicas, of at most 100 partitions each.
  void create_partitions(size_t count);
  /// Writes one record to every partition, with acks=all.
  void write_everywhere();
  /// Checks that every replica ends after the last acknowledged record of its partition.
  void check_replicas();
  void elect_preferred_leaders();
  client::Layout layout() const;
  void move(std::span<const client::PartitionMove> moves);

  void pass(int64_t seconds);
  void await(std::string_view what, const std::function<bool()>& is_done);
  /// Waits until `check` holds for all partitions, and all running brokers know it.
  void await_partitions(std::string_view what, const PartitionCheck& check);
  void await_health();

  const std::vector<std::unique_ptr<SimNode>>& nodes() const { return nodes_; }
  SimNode& controller() const;
  SimNetwork& network() { return network_; }
  int64_t now_us() const { return scheduler_.now_us(); }
  /// How often a controller has fenced a broker because its heartbeats were missing.
  int64_t expired_sessions() const { return expired_sessions_; }

 private:
  void write(TraceLevel level, std::string_view component, std::string_view message) override;
  template <class Request>
  typename Request::Response call(client::Target target, Request request, int16_t version_max = INT16_MAX);
  void for_each_partition(
      const std::function<void(const meta::Topic&, int32_t, const meta::Partition&)>& visit) const;

  const uint64_t seed_;
  const bool verbose_;
  Scheduler scheduler_;
  SimNetwork network_{scheduler_, Dice(seed_, "network")};
  NodeClock clock_{scheduler_};
  NodeLoop loop_{scheduler_};
  SimHost& host_ = network_.add_host("admin", loop_);
  std::vector<std::unique_ptr<SimNode>> nodes_;
  int64_t records_ = 0;  // of each partition
  int64_t expired_sessions_ = 0;
};

}  // namespace millrace::sim
