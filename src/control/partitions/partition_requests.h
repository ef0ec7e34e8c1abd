// Requests to the controller about partitions: from their leaders (ISR changes) and from operators
// (elections, reassignments).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/uuid.h"
#include "control/partitions/partition_index.h"
#include "control/requests.h"
#include "wire/election_type.h"

namespace millrace::control {

// --- the leader's ISR ---

struct IsrMember {
  BrokerId broker = kNoBroker;
  BrokerEpoch epoch{-1};  // -1 is allowed only for current members of the ISR
};

struct AlterPartitionItem {
  PartitionId partition;
  LeaderEpoch leader_epoch{-1};
  int32_t partition_epoch = -1;
  std::vector<IsrMember> isr;  // the complete new ISR, including the leader
  bool leader_recovering = false;
};

struct AlterPartitionTopic {
  Uuid id;
  std::vector<AlterPartitionItem> partitions;
};

struct AlterPartition {
  BrokerId broker = kNoBroker;
  BrokerEpoch broker_epoch{-1};
  std::vector<AlterPartitionTopic> topics;
};

/// The state of the partition after the request; after an error only `outcome` is valid.
struct AlteredPartition {
  PartitionKey partition;
  Outcome outcome;
  BrokerId leader = kNoBroker;
  LeaderEpoch leader_epoch{-1};
  int32_t partition_epoch = -1;
  std::vector<BrokerId> isr;
  bool leader_recovering = false;
};

struct AlterPartitionReply {
  Outcome outcome;  // stale_broker_epoch, broker_id_not_registered: no partition was processed
  std::vector<AlteredPartition> partitions;
};

// --- elections ---

struct NamedPartition {
  std::string topic;
  PartitionId partition;
};

using wire::ElectionType;

struct ElectLeaders {
  ElectionType type = ElectionType::preferred;
  std::optional<std::vector<NamedPartition>> partitions;  // absent: all that need an election
  bool may_wait = false;                                  // see ElectLeadersReply::waits
};

struct ElectedPartition {
  NamedPartition partition;
  Outcome outcome;
};

struct ElectLeadersReply {
  std::vector<ElectedPartition> partitions;
  /// Nothing was done, because a live replica has not reported its log yet: repeat the request soon. Without
  /// ElectLeaders::may_wait, only the partitions of that replica fail, with request_timed_out.
  bool waits = false;
};

// --- reassignments ---

struct Reassignment {
  NamedPartition partition;
  std::optional<std::vector<BrokerId>> replicas;  // absent: cancel the reassignment
};

struct AlterReassignments {
  std::vector<Reassignment> partitions;
  bool allow_replication_factor_change = true;
};

struct ReassignedPartition {
  NamedPartition partition;
  Outcome outcome;
};

struct AlterReassignmentsReply {
  Outcome outcome;  // of the request as a whole
  std::vector<ReassignedPartition> partitions;
};

}  // namespace millrace::control
