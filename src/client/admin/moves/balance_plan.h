// Plans the next few moves of the continuous balancer. A pure function.
//
// It cannot oscillate, because each move lowers one of these numbers and raises none before it: the replicas on lost
// brokers, the bytes above the disk limit, the racks that partitions lack, the sum of the squared numbers of replicas
// of the brokers, and the same sum for preferred leaders. The moves of plan_rebalance() help only as a whole.
#pragma once

#include <set>

#include "client/admin/moves/placement_plan.h"
#include "client/topic_partition.h"

namespace millrace::client {

/// A broker takes a replica only if it stays this many percentage points below the disk limit.
inline constexpr int32_t kDiskMarginPercent = 10;

struct DiskUse {
  int64_t used_bytes = 0;
  int64_t total_bytes = 0;
  /// What each of the broker's directories can take below the margin. The broker chooses the directory of a replica.
  int64_t directory_room_bytes = INT64_MAX;

  bool exceeds(int32_t percent, int64_t more_bytes = 0) const;
};

struct BalanceInput {
  Layout layout;
  std::set<int32_t> lost;                   // while there is one, only its replicas are moved
  std::map<int32_t, DiskUse> disks;         // of the brokers that may take replicas
  std::map<TopicPartition, int64_t> bytes;  // a partition that is not listed is not moved
  int32_t disk_limit_percent = 80;
  size_t moves_max = 20;
};

enum class BalanceGoal : uint8_t { lost_broker, disk_use, racks, replicas, leaders };

struct BalanceMove {
  PartitionMove move;
  BalanceGoal goal = BalanceGoal::replicas;
  int32_t relieved = -1;  // the broker that gives up a replica or a leadership
};

/// At most one move for each partition.
std::vector<BalanceMove> plan_balance(const BalanceInput& input);

}  // namespace millrace::client
