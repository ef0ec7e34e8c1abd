// Plans where replicas go when a broker is drained or the load is balanced. A pure function of the brokers
// and the present placement: the same layout gives the same plan. If a plan is carried out in part, planning
// again gives the remaining moves.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/result.h"

namespace millrace::client {

struct PlacementBroker {
  std::string rack;   // empty: none
  bool alive = true;  // can be given replicas
};

struct PlacedPartition {
  std::string topic;
  int32_t partition = 0;
  std::vector<int32_t> replicas;  // the first is the preferred leader; during a move: the new replicas
  bool operator==(const PlacedPartition&) const = default;
};

struct Layout {
  std::map<int32_t, PlacementBroker> brokers;
  std::vector<PlacedPartition> partitions;
};

struct PartitionMove {
  std::string topic;
  int32_t partition = 0;
  std::vector<int32_t> from;
  std::vector<int32_t> to;

  /// The number of replicas to copy: brokers in `to` that are not in `from`.
  size_t copies() const;
};

/// The number of replicas on a broker, and of partitions for which it is the preferred leader.
struct BrokerLoad {
  int64_t replicas = 0;
  int64_t preferred = 0;
};

/// The load of every broker, including brokers that appear only in replica lists.
std::map<int32_t, BrokerLoad> loads_of(const Layout& layout);
/// The layout after `plan` is carried out.
Layout after(Layout layout, const std::vector<PartitionMove>& plan);

/// Moves every replica away from `broker`: if possible to a rack that the partition does not use yet, then
/// to the broker with the fewest replicas. Error: invalid_replication_factor, if all other living brokers
/// already have a replica of some partition.
Result<std::vector<PartitionMove>> plan_drain(const Layout& layout, int32_t broker);

/// Plans the fewest moves that balance the live brokers: their numbers of replicas, and of preferred leaders,
/// then differ by at most one. First, a partition's replicas that needlessly share a rack are separated. No
/// move makes a partition's spread over the racks worse, so racks of unequal size may leave some imbalance.
/// Replicas on brokers that are not alive are not moved.
std::vector<PartitionMove> plan_rebalance(const Layout& layout);

}  // namespace millrace::client
