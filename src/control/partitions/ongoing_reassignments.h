// The reassignments that are under way, for ListPartitionReassignments.
#pragma once

#include <optional>
#include <vector>

#include "control/partitions/partition_index.h"
#include "control/partitions/partition_requests.h"

namespace millrace::control {

struct OngoingReassignment {
  NamedPartition partition;
  std::vector<BrokerId> replicas;
  std::vector<BrokerId> adding;
  std::vector<BrokerId> removing;
};

/// The ongoing reassignments of the partitions in `asked`, or all of them, by topic id. Partitions that do
/// not exist or are not being reassigned are left out, as in Kafka. Costs O(asked), or O(reassignments).
std::vector<OngoingReassignment> list_reassignments(const meta::Image& image, const PartitionIndex& index,
                                                    const std::optional<std::vector<NamedPartition>>& asked);

}  // namespace millrace::control
